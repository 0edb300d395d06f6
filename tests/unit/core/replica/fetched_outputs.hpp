// Does the work of the reading threads for a log's driver.
#pragma once

#include "core/replica/logs/log_driver.hpp"

namespace kahuna::testing {

// Runs the fetches among these outputs, and returns the outputs that follow from their ends.
inline replica::driver_outputs after_fetches(replica::log_driver& driver, const replica::driver_outputs& outputs, instant now) {
  for (const auto& [partition, order] : outputs.fetches) {
    for (const auto& one : order.fetches) one();
    driver.on_fetched(partition, order.number, {}, now);
  }
  return driver.take_ready();
}

}  // namespace kahuna::testing
