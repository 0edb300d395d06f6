// Makes the pieces of a streamed answer, and writes them in order. Only on the server's thread.
//
// A worker makes a long piece, so that it does not delay other callers. Later pieces wait until the caller has taken that one,
// so a stream holds the text of at most one long piece.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "core/base/memory_claim.hpp"
#include "ports/exchange.hpp"
#include "ports/executor.hpp"

namespace kahuna::ports::common {

class stream_writer : public std::enable_shared_from_this<stream_writer> {
 public:
  struct piece {
    std::function<std::string()> make;  // pure
    std::size_t bytes = 0;              // about those of the text
    std::function<void()> taken{};      // as in exchange::write(); dropped by end()
    std::size_t held_bytes = 0;         // that `make` holds, unless they are counted elsewhere
  };

  stream_writer(std::shared_ptr<exchange> with, executor& thread, std::shared_ptr<memory_budget> memory);

  // Both require that the answer has begun.
  void write(piece next);
  void end();  // after all pieces
  // The caller has hung up. Releases the callbacks, which may own this object.
  void drop();

  // Whether the pieces wait for a worker, and nothing was written for this long.
  bool is_held_up_for(executor::clock::duration silence) const;
  // Writes at once, before the pieces that wait.
  void write_ahead(std::string text) { put(std::move(text), {}); }

 private:
  enum class phase : std::uint8_t { free, making, sending };

  void write_waiting();
  void write_long(piece next);
  void put(std::string text, std::function<void()> taken);

  const std::shared_ptr<exchange> with_;
  executor& thread_;
  memory_claim waiting_claim_, text_claim_;
  std::deque<piece> waiting_;
  executor::clock::time_point written_at_;
  phase phase_ = phase::free;  // of a long piece
  bool is_ending_ = false;
};

}  // namespace kahuna::ports::common
