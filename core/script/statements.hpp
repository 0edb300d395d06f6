// The statements of one script on keys: builds the request of each, and turns its answer into a value.
#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

#include "core/script/machine.hpp"
#include "core/script/program.hpp"

namespace kahuna::script {

struct statement_result {
  value content;
  kv::script_status status = kv::script_status::value;
};

class statements {
 public:
  // All must outlive it.
  statements(meter& counted, doubts& noted, const program& compiled, const timestamp& clock)
      : meter_(counted), doubts_(noted), program_(compiled), clock_(clock) {}

  // `code` is one of begin_get to begin_require; `operand` is what it has popped, or null.
  void begin(opcode code, std::size_t name, const value& operand);
  // `code` is one of if_absent to limit.
  void add_option(opcode code, const value& operand);
  // Checks the request, which is complete.
  void ask();

  // nullptr unless an answer is due.
  const request* asked() const { return is_asked_ ? &request_ : nullptr; }
  // Returns nullopt if the next page of a bucket is asked for.
  std::optional<statement_result> take(answer answered);

  bool was_refused(question about) const;

 private:
  shared_bytes kept_bytes_for(std::string_view user, const value& given);
  std::int64_t expiry_for(std::string_view user, const value& given);
  void add_bucket_option(opcode code, const value& operand);
  bool is_current() const;
  statement_result take_read(bool is_found, kv::listed_key item);
  statement_result take_write(bool is_done, std::int64_t revision, timestamp modified);
  std::optional<statement_result> take_page(kv::list_response page);

  meter& meter_;
  doubts& doubts_;
  const program& program_;
  const timestamp& clock_;

  opcode code_ = opcode::begin_get;
  std::size_t name_ = 0;
  request request_;
  std::optional<claim> request_memory_;
  bool keeps_lifetime_ = false;
  bool is_asked_ = false;
  std::optional<array_builder> bucket_;

  std::bitset<kv::script_names_max> is_written_;
  std::vector<std::string_view> written_in_bucket_;  // sorted; of the bucket that is being read
  std::array<std::optional<bool>, 4> refusals_;      // by `question`
};

}  // namespace kahuna::script
