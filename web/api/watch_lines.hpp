// Writes the lines of a watch's answer, in order. Only on the server's thread.
//
// A worker converts a long batch to JSON, so that it does not delay other callers. Later batches wait until the caller has
// taken that one, so a stream holds the text of at most one long batch.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "web/api/answers.hpp"

namespace kahuna::web::api {

class watch_lines : public std::enable_shared_from_this<watch_lines> {
 public:
  struct line {
    std::optional<cli::outcome> what{};
    std::optional<std::string> lock{};           // the subject of `what`
    json::value fields = json::value::object();  // follow those of `what`
  };

  explicit watch_lines(call_pointer call);

  // The approximate length of the lines that report these changes.
  static std::size_t text_bytes_of(const std::vector<kv::key_change>& changes);

  // `taken` is as in exchange::write().
  void write(std::vector<line> lines, std::size_t text_bytes, std::function<void()> taken = {});
  void write(line one, std::function<void()> taken = {});
  // Ends the answer after all lines.
  void end();
  // The caller has hung up. Releases the callbacks, which may own this object.
  void drop();

  bool has_begun() const { return has_begun_; }

 private:
  struct batch {
    std::vector<line> lines;
    std::size_t text_bytes = 0;
    std::function<void()> taken;
  };

  void write_waiting();
  void write_long(batch next);

  const call_pointer call_;
  const bool is_events_;  // server-sent events, instead of one object on each line
  std::deque<batch> waiting_;
  memory_claim held_;
  bool has_begun_ = false;
  bool is_busy_ = false;  // with a long batch
  bool is_ending_ = false;
};

}  // namespace kahuna::web::api
