// The original's sequences. Each is a bucket of persistent keys, so that one script changes it in one partition:
//
//   __sequences/NAME/state      TAKEN CAPACITY INITIAL INCREMENT MAX CREATED_MS RANDOM
//   __sequences/NAME/key-ID     COUNT REVISION, and then the state after that allocation; ID is an idempotency key in base64url
//
// The state counts the values that were taken instead of holding the last one, so that the script's arithmetic can't overflow.
// MAX is `-` if there is none. RANDOM tells a sequence from an earlier one of its name, whose idempotency keys may still exist.
//
// The original keeps idempotency keys in the sequence's record. Here each allocation would then copy them all into the history.
#include <algorithm>
#include <charconv>
#include <cstdint>
#include <limits>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/text/ascii.hpp"
#include "messages/json/bytes.hpp"
#include "ports/original/outcomes.hpp"
#include "ports/original/services.hpp"

namespace kahuna::ports::original {

namespace {

constexpr std::size_t sequence_name_bytes_max = 1024;  // also of an idempotency key
constexpr std::int64_t integer_max = std::numeric_limits<std::int64_t>::max();
constexpr std::int64_t reserved_count_max = std::numeric_limits<std::int32_t>::max();

// The script that allocates is made of these parts. It returns an allocation, or the number of a sequence_outcome.
constexpr std::string_view read_state = R"(
LET state = GET @state
IF is_null(state) THEN RETURN 1 END
LET numbers = split(state, ' ')
LET taken = to_int(numbers[0])
LET definition = substring(state, len(numbers[0]))
)";
constexpr std::string_view repeat_allocation = R"(
LET earlier = GET @allocation
IF !is_null(earlier) && ends_with(earlier, definition) THEN RETURN earlier END
)";
constexpr std::string_view allocate = R"(
IF to_int(@amount) > numbers[1] - taken THEN RETURN 4 END
LET changed = concat(to_str(taken + @amount), definition)
SET @state changed
LET allocation = concat(concat(@amount, ' '), concat(concat(to_str(rev(state) + 1), ' '), changed))
)";
constexpr std::string_view keep_allocation = "SET @allocation allocation EX 600000\n";
constexpr std::string_view return_allocation = "RETURN allocation";

struct sequence_state {
  std::int64_t taken = 0;
  std::int64_t capacity = 0;
  std::int64_t initial = 0;
  std::int64_t increment = 0;
  std::optional<std::int64_t> max{};
  stamp created{};

  // The distance from `initial` may exceed 63 bits.
  std::int64_t value_after(std::int64_t values) const {
    return static_cast<std::int64_t>(static_cast<std::uint64_t>(initial) +
                                     static_cast<std::uint64_t>(increment) * static_cast<std::uint64_t>(values));
  }
};

std::string write_state(const sequence_state& state) {
  std::ostringstream out;
  out << state.taken << ' ' << state.capacity << ' ' << state.initial << ' ' << state.increment << ' '
      << (state.max ? std::to_string(*state.max) : "-") << ' ' << state.created.ms << ' ' << state.created.counter;
  return out.str();
}

std::optional<sequence_state> read_state_from(std::istream& in) {
  sequence_state state;
  std::string max;
  in >> state.taken >> state.capacity >> state.initial >> state.increment >> max >> state.created.ms;
  if (!in || state.taken < 0) return std::nullopt;
  if (max != "-" && std::from_chars(max.data(), max.data() + max.size(), state.max.emplace()).ec != std::errc())
    return std::nullopt;
  return state;
}

// As the original does with names and idempotency keys.
std::string trimmed(const text& name) { return std::string(stripped(name.value, " \t\r\n")); }

std::string key_of_sequence(const std::string& name, const std::string& part = "state") {
  return "__sequences/" + name + '/' + part;
}

template <class Answer>
bool is_name_refused(const std::string& name, const answered<Answer>& done) {
  if (!name.empty() && name.size() <= sequence_name_bytes_max) return false;
  done(refused<Answer>(sequence_outcome::invalid, "name: expected 1 to 1024 bytes"));
  return true;
}

template <class Answer>
Answer damaged(const std::string& name) {
  return refused<Answer>(sequence_outcome::failed,
                         "the key " + key_of_sequence(name) + " holds no sequence; delete the sequence, and create it again");
}

sequence_answer sequence_told(sequence_outcome type, std::int64_t revision) { return {{type}, {}, revision}; }

allocation_answer allocated(const std::string& name, std::int64_t count, const kv::script_response& told) {
  if (!told.is_done() || told.result.empty()) return damaged<allocation_answer>(name);
  allocation_answer answer;
  if (told.result.front().type == kv::script_type::integer) {
    answer.type = static_cast<sequence_outcome>(told.result.front().number);
    return answer;
  }
  std::istringstream in(told.result.front().text.str());
  auto& allocation = answer.allocation.emplace();
  in >> allocation.count >> allocation.revision;
  const auto state = read_state_from(in);
  if (!state) return damaged<allocation_answer>(name);
  if (allocation.count != count)
    return refused<allocation_answer>(sequence_outcome::invalid, "idempotencyKey was used with another count; give a new key");
  answer.type = sequence_outcome::done;
  allocation.name = {name};
  allocation.first = state->value_after(state->taken - count + 1);
  allocation.last = state->value_after(state->taken);
  return answer;
}

}  // namespace

void serve_create_sequence(const backend_pointer& cluster, create_sequence_request asked, answered<sequence_answer> done) {
  const auto name = trimmed(asked.name);
  if (is_name_refused(name, done)) return;
  sequence_state state{
      .initial = asked.initial, .increment = asked.increment.value_or(0), .max = asked.max, .created = draw_stamp()};
  const auto last = asked.max.value_or(integer_max);
  if (state.increment <= 0) return done(refused<sequence_answer>(sequence_outcome::invalid, "increment: expected 1 or more"));
  if (last < state.initial)
    return done(refused<sequence_answer>(sequence_outcome::invalid, "maxValue: expected initialValue or more"));
  const auto distance = static_cast<std::uint64_t>(last) - static_cast<std::uint64_t>(state.initial);
  state.capacity =
      static_cast<std::int64_t>(std::min<std::uint64_t>(distance / static_cast<std::uint64_t>(state.increment), integer_max));
  ask(cluster, kv::set_request{.key = key_of_sequence(name), .value = write_state(state), .if_absent = true}, done,
      [done](const kv::set_response& told) {
        done(told.is_set ? sequence_told(sequence_outcome::done, told.revision)
                         : sequence_told(sequence_outcome::exists, kv::no_revision));
      });
}

void serve_get_sequence(const backend_pointer& cluster, sequence_request asked, answered<sequence_answer> done) {
  const auto name = trimmed(asked.name);
  if (is_name_refused(name, done)) return;
  ask(cluster, kv::get_request{.key = key_of_sequence(name)}, done, [name, done](const kv::get_response& told) {
    if (!told.is_found) return done(sequence_told(sequence_outcome::not_found, kv::no_revision));
    std::istringstream in(told.value.str());
    const auto state = read_state_from(in);
    if (!state) return done(damaged<sequence_answer>(name));
    auto answer = sequence_told(sequence_outcome::done, told.revision);
    answer.sequence = {.name = {name},
                       .current = state->value_after(state->taken),
                       .initial = state->initial,
                       .increment = state->increment,
                       .max = state->max,
                       .revision = told.revision,
                       .created = state->created,
                       .updated = stamp_of(told.modified)};
    done(std::move(answer));
  });
}

void serve_delete_sequence(const backend_pointer& cluster, sequence_request asked, answered<sequence_answer> done) {
  const auto name = trimmed(asked.name);
  if (is_name_refused(name, done)) return;
  ask(cluster, kv::delete_request{.key = key_of_sequence(name)}, done, [done](const kv::delete_response& told) {
    done(sequence_told(told.is_deleted ? sequence_outcome::done : sequence_outcome::not_found, told.revision));
  });
}

void serve_next_value(const backend_pointer& cluster, next_value_request asked, answered<allocation_answer> done) {
  serve_reserve(cluster, {std::move(asked.name), 1, std::move(asked.idempotency_key)}, std::move(done));
}

void serve_reserve(const backend_pointer& cluster, reserve_request asked, answered<allocation_answer> done) {
  const auto name = trimmed(asked.name);
  const auto id = trimmed(asked.idempotency_key);
  if (is_name_refused(name, done)) return;
  if (asked.count <= 0 || asked.count > reserved_count_max)
    return done(refused<allocation_answer>(sequence_outcome::invalid, "count: expected 1 to 2147483647"));
  if (id.size() > sequence_name_bytes_max)
    return done(refused<allocation_answer>(sequence_outcome::invalid, "idempotencyKey: expected at most 1024 bytes"));
  if (name.contains('\0'))
    return done(refused<allocation_answer>(sequence_outcome::invalid, "name contains a NUL byte; leave it out"));
  kv::script_step script{.parameters = {{"state", key_of_sequence(name)}, {"amount", std::to_string(asked.count)}}};
  std::string source(read_state);
  if (id.empty()) {
    source.append(allocate);
  } else {
    source.append(repeat_allocation).append(allocate).append(keep_allocation);
    script.parameters.push_back({"allocation", key_of_sequence(name, "key-" + json::to_base64url(id))});
  }
  script.text = std::move(source.append(return_allocation));
  cluster->run_script(std::move(script),
                      [name, count = asked.count, done = std::move(done)](const result<kv::script_response>& told) {
                        done(told ? allocated(name, count, *told) : refused<allocation_answer>(told.error()));
                      });
}

}  // namespace kahuna::ports::original
