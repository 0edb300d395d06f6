#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "core/redis/invocation.hpp"
#include "core/redis/storage.hpp"
#include "core/redis/words.hpp"

namespace kahuna::redis {

namespace {

// The hash of the command's key. An absent key is an empty hash.
class open_hash {
 public:
  explicit open_hash(invocation& call) : call_(call), key_(call.key()), hash_(key_.is_live ? key_.hash : nullptr) {
    if (hash_ != nullptr) return;
    const auto stored = key_.is_live ? key_.value : stored_hash({});
    if (!is_hash(stored)) refuse(wrong_type);
    auto fields = hash_in(stored);
    if (!fields) refuse("WRONGTYPE the value begins like a hash, but is not one; delete the key");
    hash_ = std::make_shared<hash_value>(stored, std::move(*fields));
    call.count_all_of(*hash_);
    if (key_.is_live) call.keep_parsed(key_, hash_);
  }

  std::int64_t size() const { return static_cast<std::int64_t>(hash_->size()); }

  reply get(const shared_bytes& name) const {
    const auto found = hash_->find(name.view());
    return found ? bulk(*found) : reply{};
  }

  const hash_fields& fields() const {
    call_.count_all_of(*hash_);
    return hash_->fields();
  }
  // Takes a name or a value of fields().
  reply bulk_of(std::string_view bytes) const { return bulk(hash_->stored().share(bytes)); }

  // Returns the number of new fields.
  std::int64_t set(const std::map<std::string_view, shared_bytes>& given) const {
    std::size_t added = 0, bytes = hash_->stored_bytes();
    for (const auto& [name, value] : given) {
      const auto before = hash_->find(name);
      added += !before;
      bytes = bytes - field_bytes(name, before) + field_bytes(name, value);
    }
    if (hash_->size() + added > hash_fields_max)
      refuse("ERR a hash has at most " + std::to_string(hash_fields_max) + " fields; use several keys");
    call_.check_size(bytes, "the whole hash");
    for (const auto& [name, value] : given) hash_->put(name, value);
    call_.store(key_, hash_);
    call_.steps += steps_of_change * given.size();
    return static_cast<std::int64_t>(added);
  }

  // Returns the number of removed fields.
  std::int64_t remove(std::set<std::string_view> names) const {
    std::erase_if(names, [&](std::string_view name) { return !hash_->find(name); });
    if (names.size() == hash_->size()) {
      call_.erase(key_);
    } else if (!names.empty()) {
      for (const auto name : names) hash_->put(name, std::nullopt);
      call_.store(key_, hash_);
      call_.steps += steps_of_change * names.size();
    }
    return std::ssize(names);
  }

 private:
  static constexpr std::size_t steps_of_change = 10;

  invocation& call_;
  slot& key_;
  std::shared_ptr<hash_value> hash_;
};

reply run_hset(invocation& call) {
  call.require_arity(call.words.size() % 2 == 0);
  std::map<std::string_view, shared_bytes> given;
  for (std::size_t place = 2; place < call.words.size(); place += 2) given[call.words[place].view()] = call.words[place + 1];
  return integer(open_hash(call).set(given));
}

reply run_hmset(invocation& call) {
  run_hset(call);
  return ok();
}

reply run_hsetnx(invocation& call) {
  const open_hash hash(call);
  return integer(hash.get(call.words[2]).kind == reply_kind::null ? hash.set({{call.words[2].view(), call.words[3]}}) : 0);
}

reply run_hmget(invocation& call) {
  const open_hash hash(call);
  reply all{reply_kind::array};
  for (const auto& name : call.words.subspan(2)) all.items.push_back(hash.get(name));
  return all;
}

template <bool HasNames, bool HasValues>
reply run_hash_list(invocation& call) {
  const open_hash hash(call);
  reply all{HasNames && HasValues ? reply_kind::map : reply_kind::array};
  for (const auto& [name, value] : hash.fields()) {
    if (HasNames) all.items.push_back(hash.bulk_of(name));
    if (HasValues) all.items.push_back(hash.bulk_of(value));
  }
  return all;
}

// Returns the pattern of HSCAN's options. COUNT is only checked.
std::string_view hscan_pattern(const invocation& call) {
  std::string_view pattern = "*";
  for (std::size_t place = 3; place < call.words.size(); place += 2) {
    if (place + 1 == call.words.size()) refuse(syntax_error);
    if (is_word(call.words[place], "match"))
      pattern = call.words[place + 1].view();
    else if (!is_word(call.words[place], "count") || call.integer_at(place + 1) < 1)
      refuse(syntax_error);
  }
  return pattern;
}

// The first call returns all fields, as Redis does for a small hash.
reply run_hscan(invocation& call) {
  constexpr std::size_t comparisons_per_step = 16;
  if (!integer_in(call.words[2].view())) refuse("ERR invalid cursor");
  const open_hash hash(call);
  // Redis does not read the options for an absent key.
  const auto pattern = hash.size() != 0 ? hscan_pattern(call) : "*";
  const auto& fields = hash.fields();
  // Matching cannot be interrupted. Only the part after a star is compared more than once with a name.
  const auto repeated = pattern.size() - std::min(pattern.find('*'), pattern.size());
  std::size_t comparisons = 0;
  for (const auto& field : fields) comparisons += pattern.size() + repeated * field.first.size();
  if (comparisons / comparisons_per_step > kv::script_steps_max)
    refuse("ERR the pattern is too long for a hash with so many bytes of names; use a shorter one, or HGETALL");
  call.steps += comparisons / comparisons_per_step;
  reply found{reply_kind::array};
  for (const auto& [name, value] : fields)
    if (pattern == "*" || matches(pattern, name))
      for (const auto bytes : {name, value}) found.items.push_back(hash.bulk_of(bytes));
  return {.kind = reply_kind::array, .items = {bulk("0"), std::move(found)}};
}

reply run_hexists(invocation& call) { return integer(open_hash(call).get(call.words[2]).kind != reply_kind::null); }

reply run_hdel(invocation& call) {
  std::set<std::string_view> names;
  for (const auto& name : call.words.subspan(2)) names.insert(name.view());
  return integer(open_hash(call).remove(std::move(names)));
}

reply run_hincrby(invocation& call) {
  const auto amount = call.integer_at(3);
  const open_hash hash(call);
  const auto found = hash.get(call.words[2]);
  const auto before = found.kind != reply_kind::null ? integer_in(found.text.view()) : 0;
  if (!before) refuse("ERR hash value is not an integer");
  const auto sum = sum_of(*before, amount);
  hash.set({{call.words[2].view(), shared_bytes(std::to_string(sum))}});
  return integer(sum);
}

// A write tells which fields exist, which is a part of the value. So it needs both rights.
constexpr command_row hash_rows[] = {
    {"hset", -4, key_layout::first, key_use::both, run_hset},
    {"hmset", -4, key_layout::first, key_use::both, run_hmset},
    {"hsetnx", 4, key_layout::first, key_use::both, run_hsetnx},
    {"hget", 3, key_layout::first, key_use::read, [](invocation& call) { return open_hash(call).get(call.words[2]); }},
    {"hmget", -3, key_layout::first, key_use::read, run_hmget},
    {"hgetall", 2, key_layout::first, key_use::read, run_hash_list<true, true>},
    {"hkeys", 2, key_layout::first, key_use::read, run_hash_list<true, false>},
    {"hvals", 2, key_layout::first, key_use::read, run_hash_list<false, true>},
    {"hscan", -3, key_layout::first, key_use::read, run_hscan},
    {"hlen", 2, key_layout::first, key_use::read, [](invocation& call) { return integer(open_hash(call).size()); }},
    {"hexists", 3, key_layout::first, key_use::read, run_hexists},
    {"hdel", -3, key_layout::first, key_use::both, run_hdel},
    {"hincrby", 4, key_layout::first, key_use::both, run_hincrby},
};

}  // namespace

std::span<const command_row> hash_commands() { return hash_rows; }

}  // namespace kahuna::redis
