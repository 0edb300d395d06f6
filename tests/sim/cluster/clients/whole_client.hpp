// Transactions in one request, on the lists of append_client: lists of operations, scripts, and Redis's commands.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/sim/cluster/clients/client.hpp"

namespace kahuna::testing {

class whole_client final : public client {
 public:
  whole_client(exchange& board, std::uint64_t id, history& h) : client(board, id), history_(h) {}
  void begin_work() override;

 private:
  kv::run_and_commit_step draw_operations();
  kv::script_step draw_script();
  kv::redis_step draw_commands();
  void read_alone();
  void take(const outcome& o);
  void take_read(std::size_t place, std::string_view text);

  history& history_;
  append_transaction work_;
  std::vector<std::string> keys_;            // each is read first, in this order
  std::map<std::string, std::string> seen_;  // the text of each list, when it was last read
  std::uint64_t next_transaction_ = 1;
};

}  // namespace kahuna::testing
