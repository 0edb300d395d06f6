#include "core/script/statements.hpp"

#include <algorithm>
#include <limits>
#include <string>
#include <type_traits>
#include <utility>

#include "core/api/validation.hpp"
#include "core/base/check.hpp"
#include "core/base/overloaded.hpp"
#include "core/base/text/units.hpp"
#include "core/routing/hash_slices.hpp"
#include "core/script/conversions.hpp"

namespace kahuna::script {

namespace {

// About the time that the driver needs for an operation, and for each key of a page.
constexpr std::uint64_t operation_steps = 20;
constexpr std::uint64_t listed_key_steps = 4;

}  // namespace

void statements::begin(opcode code, std::size_t name, const value& operand) {
  code_ = code;
  name_ = name;
  keeps_lifetime_ = false;
  const auto& key = program_.names[name].name;
  const auto space = program_.names[name].space;
  meter_.count_steps(operation_steps + key.size() / bytes_per_step);
  request_memory_.emplace(meter_, key.size());
  if (code == opcode::begin_get)
    request_ = kv::get_request{.key = key, .space = space, .as_of = program_.snapshot};
  else if (code == opcode::begin_exists)
    request_ = kv::exists_request{.key = key, .space = space, .as_of = program_.snapshot};
  else if (code == opcode::begin_bucket)
    request_ = kv::get_by_bucket_request{.bucket = key, .space = space, .as_of = program_.snapshot};
  else if (code == opcode::begin_set)
    request_ = kv::set_request{.key = key, .value = kept_bytes_for("SET", operand), .space = space};
  else if (code == opcode::begin_delete)
    request_ = kv::delete_request{.key = key, .space = space};
  else if (code == opcode::begin_extend)
    request_ =
        kv::extend_request{.key = key, .space = space, .expires = std::chrono::milliseconds(expiry_for("EXTEND", operand))};
  else if (code == opcode::begin_add)
    request_ = kv::add_request{.key = key, .space = space, .amount = integer_for(meter_, "ADD", operand)};
  else
    request_ =
        kv::require_request{kv::lock_key(key), timestamp{static_cast<std::uint64_t>(integer_for(meter_, "REQUIRE", operand))}};
}

std::int64_t statements::expiry_for(std::string_view user, const value& given) {
  constexpr std::size_t time_bytes_max = 40;
  const bool may_have_unit = given.is(script_type::string) && given.as_string().size() <= time_bytes_max;
  const auto with_unit = may_have_unit ? parse_duration_ms(given.as_string()) : std::nullopt;
  const auto ms = with_unit ? *with_unit : integer_for(meter_, user, given);
  const auto now_ms = static_cast<std::int64_t>(unix_ms(clock_));
  // A string is a parameter, whose number a program has computed.
  if (!given.is(script_type::string) && ms > now_ms - now_ms / 4 && ms < now_ms + now_ms / 4)
    doubts_.note(std::string(user) + " takes a time from now, but " + std::to_string(ms) +
                 " looks like a Unix time; subtract current_time() from it");
  return ms;
}

shared_bytes statements::kept_bytes_for(std::string_view user, const value& given) {
  check_text(doubts_, user, given);
  if (given.is(script_type::string) && given.source() == nullptr) request_memory_->grow(given.as_string().size());
  return bytes_for(meter_, user, given);
}

void statements::add_option(opcode code, const value& operand) {
  if (code == opcode::at_revision) {
    // Also for EXISTS, whose request has no revision.
    const auto& named = program_.names[name_];
    request_ = kv::get_request{.key = named.name, .space = named.space, .at_revision = integer_for(meter_, "AT", operand)};
    return;
  }
  if (code == opcode::as_of) {
    const auto number = integer_for(meter_, "AS OF", operand);
    if (number <= 0) refuse("AS OF", "a Unix time in milliseconds or a commit timestamp", operand);
    std::visit(
        [&](auto& read) {
          if constexpr (requires { read.as_of; }) read.as_of = kv::moment_of(static_cast<std::uint64_t>(number));
        },
        request_);
    return;
  }
  if (code_ == opcode::begin_bucket) return add_bucket_option(code, operand);
  auto& set = std::get<kv::set_request>(request_);
  if (code == opcode::keep_lifetime) keeps_lifetime_ = true;
  if (code == opcode::if_absent) set.if_absent = true;
  if (code == opcode::if_present) set.if_present = true;
  if (code == opcode::if_value) set.if_value = kept_bytes_for("CMP", operand);
  if (code == opcode::if_revision) set.if_revision = integer_for(meter_, "CMPREV", operand);
  if (code == opcode::expire) set.expires = std::chrono::milliseconds(expiry_for("EX", operand));
}

void statements::add_bucket_option(opcode code, const value& operand) {
  auto& list = std::get<kv::get_by_bucket_request>(request_);
  if (code == opcode::reverse) {
    list.is_reversed = true;
  } else if (code == opcode::limit) {
    const auto limit = integer_for(meter_, "LIMIT", operand);
    if (limit < 1) refuse("LIMIT", "a number of 1 or more", operand);
    // One more than an array may have is enough to be refused.
    list.limit = static_cast<std::uint32_t>(std::min<std::int64_t>(limit, kv::script_array_elements_max + 1));
  } else {
    const auto bound = string_for(code == opcode::after ? "AFTER" : "BEFORE", operand);
    if (code == opcode::before && bound.empty()) refuse("BEFORE", "a string that is not empty", operand);
    meter_.count_work_on(bound.size());
    request_memory_->grow(bound.size());
    (code == opcode::after ? list.after : list.before) = bound;
  }
}

void statements::ask() {
  std::visit(
      []<class Request>(Request& built) {
        // The compiler has checked the name of a lock, and a SET is still an ordinary one.
        if constexpr (!std::is_same_v<Request, kv::require_request> && !std::is_same_v<Request, kv::set_keeping_lifetime>) {
          kv::operation op(std::move(built));
          // The driver knows how long a value may be.
          if (const auto wrong = kv::validate(op, {.value_bytes_max = std::numeric_limits<std::size_t>::max()}))
            fail(wrong->message);
          built = std::move(std::get<Request>(op));
        }
      },
      request_);
  if (keeps_lifetime_) request_ = kv::set_keeping_lifetime{std::get<kv::set_request>(std::move(request_))};
  is_asked_ = true;
  if (code_ != opcode::begin_bucket) return;

  bucket_.emplace(meter_, 0);
  written_in_bucket_.clear();
  if (!is_current() || is_written_.none()) return;
  const auto& bucket = program_.names[name_];
  for (std::size_t i = 0; i < program_.names.size(); ++i) {
    const auto& key = program_.names[i];
    if (!is_written_[i] || key.space != bucket.space) continue;
    meter_.count_steps(1 + key.name.size() / bytes_per_step);
    if (routing::bucket_of(key.name) == bucket.name) written_in_bucket_.push_back(key.name);
  }
  std::ranges::sort(written_in_bucket_);
}

std::optional<statement_result> statements::take(answer answered) {
  KAHUNA_CHECK(is_asked_);
  if (auto* refused = std::get_if<error>(&answered)) fail(std::move(refused->message));
  // Both variants list the operations in the same order.
  KAHUNA_CHECK(keeps_lifetime_ ? std::holds_alternative<kv::set_response>(answered) : answered.index() == request_.index() + 1,
               answered.index(), request_.index());
  if (const auto* sum = std::get_if<kv::add_response>(&answered); sum != nullptr && !sum->is_added)
    fail("integer overflow: the result of ADD has more than 64 bits; use a larger unit");
  using taken = std::optional<statement_result>;
  auto result =
      std::visit(overloaded{[](error&) -> taken { return std::nullopt; },
                            [&](kv::get_response& r) -> taken {
                              return take_read(r.is_found, {{}, std::move(r.value), r.revision, r.expires_at_ms, r.modified});
                            },
                            [&](kv::exists_response& r) -> taken {
                              return take_read(r.is_found, {{}, {}, r.revision, r.expires_at_ms, r.modified});
                            },
                            [](kv::lock_response&) -> taken { return statement_result{}; },
                            [&](kv::list_response& r) -> taken { return take_page(std::move(r)); },
                            [&](auto& write) -> taken { return take_write(write.is_done(), write.revision, write.modified); }},
                 answered);
  if (result) {
    is_asked_ = false;
    request_ = {};
    request_memory_.reset();
  }
  return result;
}

bool statements::was_refused(question about) const {
  const auto index = static_cast<std::size_t>(about);
  constexpr std::string_view needs[] = {"NOT FOUND asks about the last read", "NOT SET asks about the last write",
                                        "NOT DELETED asks about the last DELETE", "NOT EXTENDED asks about the last EXTEND"};
  if (!refusals_[index]) fail(std::string(needs[index]) + ", but there has been none; put it after that statement");
  return *refusals_[index];
}

// History does not have the script's own writes.
bool statements::is_current() const {
  return std::visit(
      [](const auto& asked) {
        if constexpr (requires { asked.at_revision; })
          if (asked.at_revision) return false;
        if constexpr (requires { asked.as_of; }) return asked.as_of == timestamp{};
        return true;
      },
      request_);
}

statement_result statements::take_read(bool is_found, kv::listed_key item) {
  refusals_[static_cast<std::size_t>(question::found)] = !is_found;
  const bool is_get = code_ == opcode::begin_get;
  if (!is_get) item.value = {};
  meter_.count_work_on(item.value.size());
  item.key = program_.names[name_].name;
  if (!is_found) item.revision = kv::no_revision;
  const bool is_null = !is_found && (is_get || !doubts_.is_strict);
  const auto type = is_null ? script_type::null : is_get ? script_type::string : script_type::boolean;
  const auto status = !is_found ? kv::script_status::not_found : is_get ? kv::script_status::found : kv::script_status::exists;
  return {value::of_key(meter_, type, {std::move(item), is_written_[name_] && is_current(), !is_get}), status};
}

statement_result statements::take_write(bool is_done, std::int64_t revision, timestamp modified) {
  refusals_[static_cast<std::size_t>(question::set)] = !is_done;
  auto status = is_done ? kv::script_status::set : kv::script_status::not_set;
  if (code_ != opcode::begin_set && code_ != opcode::begin_add) {
    const bool is_delete = code_ == opcode::begin_delete;
    refusals_[static_cast<std::size_t>(is_delete ? question::deleted : question::extended)] = !is_done;
    status = !is_done ? kv::script_status::not_found : is_delete ? kv::script_status::deleted : kv::script_status::extended;
  }
  if (is_done) is_written_[name_] = true;
  kv::listed_key item{.key = program_.names[name_].name, .revision = revision, .modified = modified};
  return {value::of_key(meter_, script_type::null, {std::move(item), is_written_[name_]}), status};
}

std::optional<statement_result> statements::take_page(kv::list_response page) {
  for (auto& item : page.items) {
    meter_.count_steps(listed_key_steps + (item.key.size() + item.value.size()) / bytes_per_step);
    const bool is_written = std::ranges::binary_search(written_in_bucket_, std::string_view(item.key));
    bucket_->append(value::of_key(meter_, script_type::string, {std::move(item), is_written}));
  }
  auto& next = std::get<kv::get_by_bucket_request>(request_);
  if (!page.continue_after.empty() && (next.limit == 0 || page.items.size() < next.limit)) {
    meter_.count_steps(operation_steps);
    kv::start_of(next) = std::move(page.continue_after);
    // A partition keeps no view of ephemeral keys after a page that has reached its limit before the script's own deletions.
    if (next.limit == 0 || next.space != kv::durability::ephemeral) next.view = page.view;
    if (next.limit != 0) next.limit -= static_cast<std::uint32_t>(page.items.size());
    return std::nullopt;
  }
  auto values = bucket_->finish();
  const bool is_empty = values.as_array().empty();
  refusals_[static_cast<std::size_t>(question::found)] = is_empty;
  return statement_result{std::move(values), is_empty ? kv::script_status::not_found : kv::script_status::found};
}

}  // namespace kahuna::script
