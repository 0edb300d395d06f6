// A request and the way to answer it. Belongs to the server's thread (executor.hpp).
//
// Invariants:
// - It is answered once: by answer(), or by begin(), any number of write(), and end(). Later calls do nothing.
// - The last owner's destructor ends it: an unanswered one gets 500; after begin() without end() the connection closes, so that
//   the caller notices the missing rest.
// - After the caller hangs up, calls do nothing.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "ports/request.hpp"
#include "ports/served_call.hpp"

namespace kahuna::ports {

class exchange {
 public:
  explicit exchange(request asked) : asked_(std::move(asked)) {}
  exchange(const exchange&) = delete;
  exchange& operator=(const exchange&) = delete;
  virtual ~exchange();

  const request& asked() const { return asked_; }
  // Leaves asked().body empty.
  std::string take_body() { return std::exchange(asked_.body, {}); }

  call_record& record() { return record_; }
  // Whether the connection has closed before the answer has ended.
  virtual bool is_gone() const { return false; }

  // `head` describes the body, such as by Content-Type. The server adds Content-Length, Date and the connection's fields, and
  // leaves out the body for HEAD.
  virtual void answer(int status, fields head, std::string body) = 0;

  // The same for a long body, whose parts need not be joined.
  virtual void answer_in_parts(int status, fields head, std::vector<std::string> body);

  // Begins an answer of unknown length. Each piece is sent at once.
  virtual void begin(int status, fields head) = 0;
  // `taken` runs after write() returns, when there is room for the next piece; it is dropped if the caller hangs up. If each
  // piece waits for it, slow readers cost no memory.
  virtual void write(std::string piece, std::function<void()> taken = {}) = 0;
  virtual void end() = 0;
  // Ends the answer as the destructor does. The callback of when_left() then runs, as if the caller had hung up.
  virtual void cut_off() = 0;

  // `left` runs once if the caller hangs up before the answer ends, but never within this call. Closing only the sending half
  // counts, since servers cannot tell the difference; an answer is still sent then. `left` is dropped when the answer ends, so
  // it may own the exchange.
  virtual void when_left(std::function<void()> left) = 0;

 private:
  request asked_;
  call_record record_;
};

}  // namespace kahuna::ports
