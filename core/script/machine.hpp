// Runs one script. Pure: whoever drives it answers its operations, and decides when it continues.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <variant>

#include "core/api/key_operation.hpp"
#include "core/api/script_operation.hpp"
#include "core/api/transaction_operation.hpp"
#include "core/base/errc.hpp"

namespace kahuna::script {

// Each has passed kv::validate(), except for the size of values, and names a key, bucket or lock of kv::names_in().
using request = std::variant<kv::get_request, kv::exists_request, kv::set_request, kv::delete_request, kv::extend_request,
                             kv::get_by_bucket_request, kv::add_request, kv::require_request, kv::set_keeping_lifetime>;
// A list_response is one page. The machine asks for the next one itself. An error makes the script fail.
using answer = std::variant<error, kv::get_response, kv::exists_response, kv::set_response, kv::delete_response,
                            kv::extend_response, kv::list_response, kv::add_response, kv::lock_response>;

class machine {
 public:
  // Compiles the script. If it is invalid, has_ended() is true at once.
  explicit machine(const kv::script_step& step);
  machine(machine&&) noexcept;
  machine& operator=(machine&&) noexcept;
  ~machine();

  // The reading of the clock that `hlc` and `current_time` return. To be called before run().
  void set_clock(timestamp now);

  // Runs until the script ends, needs an operation, or has used up `steps`, which it lowers. Returns that operation, which is
  // valid until take(); otherwise nullptr.
  const request* run(std::uint64_t& steps);
  // The answer to the operation that run() has returned.
  void take(answer answered);

  bool has_ended() const;
  // Requires has_ended(). The outcome `committed` asks the driver to commit, and to fill in the commit timestamp.
  kv::script_response take_response();

  // The memory of the program and of all values.
  std::size_t kept_bytes() const;

 private:
  struct state;
  std::unique_ptr<state> state_;
};

}  // namespace kahuna::script
