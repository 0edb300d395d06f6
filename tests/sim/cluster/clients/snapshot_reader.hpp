// Reads all lists of append_client as programs do by default: by a scan of their prefix, or as several keys. What it sees must
// be one moment of a serial order.
#pragma once

#include <cstdint>
#include <memory>

#include "client/prefix_reading.hpp"
#include "tests/sim/cluster/clients/client.hpp"

namespace kahuna::testing {

class snapshot_reader final : public client {
 public:
  snapshot_reader(exchange& board, std::uint64_t id, history& h) : client(board, id), history_(h) {}
  void begin_work() override;

 private:
  kahuna::client::client_channel channel();
  void scan();
  void get_all(timestamp moment);
  void end_work(bool is_whole);

  history& history_;
  append_transaction work_;
  std::shared_ptr<kahuna::client::prefix_reading> reading_;
};

}  // namespace kahuna::testing
