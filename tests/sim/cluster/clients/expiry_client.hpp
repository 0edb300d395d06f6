// A simulated client that extends a key just before it expires, and reads it meanwhile. A key that was seen gone must stay
// gone.
#pragma once

#include <string>

#include "tests/sim/cluster/clients/client.hpp"

namespace kahuna::testing {

class expiry_client final : public client {
 public:
  using client::client;
  void begin_work() override;

 private:
  void read(int times, bool was_gone);
  void end_part();

  std::string key_;
  int keys_made_ = 0;
  int open_parts_ = 0;
};

}  // namespace kahuna::testing
