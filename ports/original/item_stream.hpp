// A stream of calls, as the C# client keeps them open: each item is a call. Answers have the item's number, and come in any
// order.
//
// Takes no more items while the caller has not read the answers to items_max of them, or answers of bytes_max in total; pending
// answers are assumed to be as large as the last ones. Further items wait in the connection, where the server counts their
// memory.
//
// When its connection drains, it answers the items that it has taken, and then ends. The others were not applied.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "ports/original/backend.hpp"
#include "ports/original/calls.hpp"
#include "ports/rpc_exchange.hpp"

namespace kahuna::ports::original {

class item_stream : public std::enable_shared_from_this<item_stream> {
 public:
  static constexpr std::size_t items_max = 256;
  static constexpr std::size_t bytes_max = 8 << 20;

  // `make_backend`: called for each item.
  item_stream(std::shared_ptr<rpc_exchange> with, const stream& of, backend_maker make_backend)
      : with_(std::move(with)), of_(of), make_backend_(std::move(make_backend)) {}

  void start();

 private:
  void listen();
  void take(const std::string& item);
  void answer(std::string item);
  void was_read(std::size_t bytes);
  // Whether the limits, divided by `parts`, are reached.
  bool is_full(std::size_t parts) const;
  void pause_if_full();
  void finish();
  void end_if_done();

  const std::shared_ptr<rpc_exchange> with_;
  const stream& of_;
  const backend_maker make_backend_;
  std::size_t awaited_ = 0;  // items not answered yet
  std::size_t unread_ = 0;   // answers that the caller has not read
  std::size_t unread_bytes_ = 0;
  std::size_t expected_bytes_ = 128 << 10;  // of the next answer
  bool is_paused_ = false;
  bool has_input_ended_ = false;
  bool is_finishing_ = false;
};

}  // namespace kahuna::ports::original
