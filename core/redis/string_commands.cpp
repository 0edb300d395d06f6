#include <limits>
#include <optional>
#include <utility>

#include "core/redis/invocation.hpp"
#include "core/redis/storage.hpp"
#include "core/redis/words.hpp"

namespace kahuna::redis {

namespace {

reply string_of(const slot& key) {
  if (!key.is_live) return {};
  if (is_hash(key.value)) refuse(wrong_type);
  return bulk(string_in(key.value));
}

void overwrite(const invocation& call, slot& key, const shared_bytes& text) {
  call.store(key, stored_string(text));
  call.set_expiry(key, 0);
}

// IFEQ or IFNE. An absent key equals no value.
struct value_condition {
  bool holds_for(const slot& key) const { return (key.is_live && string_of(key).text == value) == is_equal; }

  bool is_equal = true;
  shared_bytes value{};
};

std::optional<value_condition> condition_at(const invocation& call, std::size_t place) {
  const auto& word = call.words[place];
  if (!is_comparison(word) || place + 1 == call.words.size()) return std::nullopt;
  return value_condition{is_word(word, "ifeq"), call.words[place + 1]};
}

// The options of SET and GETEX. Each may be repeated, but must not contradict another.
struct string_options {
  bool if_absent = false;
  bool if_present = false;
  bool returns_value = false;
  bool is_untimed = false;  // KEEPTTL of SET, or PERSIST of GETEX
  const time_unit* unit = nullptr;
  std::size_t time_place = 0;
  std::optional<value_condition> condition;
};

const time_unit* unit_named(const shared_bytes& word) {
  if (is_word(word, "ex")) return &in_seconds;
  if (is_word(word, "px")) return &in_milliseconds;
  if (is_word(word, "exat")) return &at_second;
  return is_word(word, "pxat") ? &at_millisecond : nullptr;
}

string_options read_options(const invocation& call, bool is_set) {
  string_options options;
  for (std::size_t place = is_set ? 3 : 2; place < call.words.size(); ++place) {
    const auto& word = call.words[place];
    if (is_set && is_word(word, "nx")) {
      options.if_absent = true;
    } else if (is_set && is_word(word, "xx")) {
      options.if_present = true;
    } else if (is_set && is_word(word, "get")) {
      options.returns_value = true;
    } else if (auto condition = is_set ? condition_at(call, place) : std::nullopt) {
      if (options.condition && options.condition->is_equal != condition->is_equal) refuse(syntax_error);
      options.condition = std::move(condition);
      ++place;
    } else if (is_word(word, is_set ? "keepttl" : "persist")) {
      options.is_untimed = true;
    } else {
      const auto* before = std::exchange(options.unit, unit_named(word));
      options.time_place = ++place;
      if (options.unit == nullptr || (before != nullptr && before != options.unit) || place == call.words.size())
        refuse(syntax_error);
    }
  }
  const int conditions = options.if_absent + options.if_present + options.condition.has_value();
  if (conditions > 1 || (options.is_untimed && options.unit != nullptr)) refuse(syntax_error);
  return options;
}

reply run_set(invocation& call) {
  const auto options = read_options(call, true);
  const auto at_ms = options.unit != nullptr ? call.time_at(options.time_place, *options.unit, true) : 0;
  auto& key = call.key();
  auto before = options.returns_value ? string_of(key) : reply{};
  if (key.is_live ? options.if_absent : options.if_present) return before;
  if (options.condition && !options.condition->holds_for(key)) return before;
  call.store(key, stored_string(call.words[2]));
  if (options.unit != nullptr)
    call.expire(key, at_ms);
  else if (!options.is_untimed)
    call.set_expiry(key, 0);
  return options.returns_value ? before : ok();
}

template <const time_unit& Unit>
reply run_setex(invocation& call) {
  const auto at_ms = call.time_at(2, Unit, true);
  auto& key = call.key();
  call.store(key, stored_string(call.words[3]));
  call.expire(key, at_ms);
  return ok();
}

reply run_setnx(invocation& call) {
  auto& key = call.key();
  if (key.is_live) return integer(0);
  overwrite(call, key, call.words[2]);
  return integer(1);
}

reply run_getdel(invocation& call) {
  auto& key = call.key();
  auto found = string_of(key);
  call.erase(key);
  return found;
}

reply run_delifeq(invocation& call) {
  auto& key = call.key();
  return integer(value_condition{true, call.words[2]}.holds_for(key) && call.erase(key));
}

reply run_delex(invocation& call) {
  call.require_arity(call.words.size() == 2 || call.words.size() == 4);
  auto& key = call.key();
  if (call.words.size() == 2 || !key.is_live) return integer(call.erase(key));
  if (is_hash(key.value)) refuse("ERR Key should be of string type if conditions are specified");
  const auto condition = condition_at(call, 2);
  if (!condition) refuse("ERR Invalid condition. Use IFEQ or IFNE");
  return integer(condition->holds_for(key) && call.erase(key));
}

reply run_getex(invocation& call) {
  const auto options = read_options(call, false);
  auto& key = call.key();
  auto found = string_of(key);
  if (key.is_live && options.unit != nullptr) call.expire(key, call.time_at(options.time_place, *options.unit, true));
  if (options.is_untimed && key.expires_at_ms != 0) call.set_expiry(key, 0);
  return found;
}

reply run_strlen(invocation& call) { return integer(std::ssize(string_of(call.key()).text.view())); }

reply run_mget(invocation& call) {
  reply all{reply_kind::array};
  for (std::size_t place = 1; place < call.words.size(); ++place) {
    const auto& key = call.key(place);
    all.items.push_back(is_hash(key.value) ? reply{} : string_of(key));
  }
  return all;
}

reply run_mset(invocation& call) {
  call.require_arity(call.words.size() % 2 == 1);
  for (std::size_t place = 2; place < call.words.size(); place += 2) call.check_size(stored_string(call.words[place]).size());
  for (std::size_t place = 1; place < call.words.size(); place += 2) overwrite(call, call.key(place), call.words[place + 1]);
  return ok();
}

template <int Sign>
reply run_increment(invocation& call) {
  const auto amount = call.words.size() == 3 ? call.integer_at(2) : 1;
  if (Sign < 0 && amount == std::numeric_limits<std::int64_t>::min()) refuse("ERR decrement would overflow");
  auto& key = call.key();
  const auto before = key.is_live ? integer_in(string_of(key).text.view()) : 0;
  if (!before) refuse(not_an_integer);
  const auto sum = sum_of(*before, Sign * amount);
  call.store(key, std::to_string(sum));
  return integer(sum);
}

constexpr command_row string_rows[] = {
    {"get", 2, key_layout::first, key_use::read, [](invocation& call) { return string_of(call.key()); }},
    {"set", -3, key_layout::first, key_use::write, run_set, key_need::name},
    {"setex", 4, key_layout::first, key_use::write, run_setex<in_seconds>, key_need::name},
    {"psetex", 4, key_layout::first, key_use::write, run_setex<in_milliseconds>, key_need::name},
    {"setnx", 3, key_layout::first, key_use::write, run_setnx, key_need::name},
    {"getdel", 2, key_layout::first, key_use::both, run_getdel},
    {"delifeq", 3, key_layout::first, key_use::both, run_delifeq},
    {"delex", -2, key_layout::first, key_use::both, run_delex},
    {"strlen", 2, key_layout::first, key_use::read, run_strlen},
    {"getex", -2, key_layout::first, key_use::both, run_getex},
    {"mget", -2, key_layout::all, key_use::read, run_mget},
    {"mset", -3, key_layout::pairs, key_use::write, run_mset, key_need::name},
    {"incr", 2, key_layout::first, key_use::both, run_increment<1>},
    {"incrby", 3, key_layout::first, key_use::both, run_increment<1>},
    {"decr", 2, key_layout::first, key_use::both, run_increment<-1>},
    {"decrby", 3, key_layout::first, key_use::both, run_increment<-1>},
};

}  // namespace

std::span<const command_row> string_commands() { return string_rows; }

}  // namespace kahuna::redis
