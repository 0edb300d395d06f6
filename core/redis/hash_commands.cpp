#include <algorithm>
#include <iterator>
#include <map>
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
  explicit open_hash(invocation& call) : call_(call), key_(call.key()), stored_(key_.value) {
    if (!key_.is_live) return;
    if (!is_hash(stored_)) refuse(wrong_type);
    call.steps += stored_.size() / bytes_per_step;
    auto found = hash_in(stored_);
    if (!found) refuse("WRONGTYPE the value begins like a hash, but is not one; delete the key");
    fields_ = std::move(*found);
    call.steps += fields_.size();
  }

  reply get(const shared_bytes& name) const {
    const auto found = std::ranges::lower_bound(fields_, name.view(), {}, &hash_fields::value_type::first);
    return found != fields_.end() && found->first == name.view() ? bulk(stored_.share(found->second)) : reply{};
  }

  reply get_all() const {
    reply all{reply_kind::map};
    all.items.reserve(2 * fields_.size());
    for (const auto& [name, value] : fields_)
      for (const auto bytes : {name, value}) all.items.push_back(bulk(stored_.share(bytes)));
    return all;
  }

  // Returns the number of new fields.
  std::int64_t set(const std::map<std::string_view, std::string_view>& given) const {
    hash_fields all;
    std::set_union(given.begin(), given.end(), fields_.begin(), fields_.end(), std::back_inserter(all),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
    if (all.size() > hash_fields_max)
      refuse("ERR a hash has at most " + std::to_string(hash_fields_max) + " fields; use several keys");
    call_.store(key_, stored_hash(all));
    return std::ssize(all) - std::ssize(fields_);
  }

  // Returns the number of removed fields.
  std::int64_t remove(const std::set<std::string_view>& names) {
    const auto count = std::erase_if(fields_, [&](const auto& field) { return names.contains(field.first); });
    if (fields_.empty())
      call_.erase(key_);
    else if (count != 0)
      call_.store(key_, stored_hash(fields_));
    return static_cast<std::int64_t>(count);
  }

 private:
  static constexpr std::size_t bytes_per_step = 64;

  invocation& call_;
  slot& key_;
  const shared_bytes stored_;  // owns the bytes of the fields
  hash_fields fields_;
};

reply run_hset(invocation& call) {
  call.require_arity(call.words.size() % 2 == 0);
  std::map<std::string_view, std::string_view> given;
  for (std::size_t place = 2; place < call.words.size(); place += 2)
    given[call.words[place].view()] = call.words[place + 1].view();
  return integer(open_hash(call).set(given));
}

reply run_hmset(invocation& call) {
  run_hset(call);
  return ok();
}

reply run_hmget(invocation& call) {
  const open_hash hash(call);
  reply all{reply_kind::array};
  for (const auto& name : call.words.subspan(2)) all.items.push_back(hash.get(name));
  return all;
}

reply run_hexists(invocation& call) { return integer(open_hash(call).get(call.words[2]).kind != reply_kind::null); }

reply run_hdel(invocation& call) {
  std::set<std::string_view> names;
  for (const auto& name : call.words.subspan(2)) names.insert(name.view());
  return integer(open_hash(call).remove(names));
}

reply run_hincrby(invocation& call) {
  const auto amount = call.integer_at(3);
  const open_hash hash(call);
  const auto found = hash.get(call.words[2]);
  const auto before = found.kind != reply_kind::null ? integer_in(found.text.view()) : 0;
  if (!before) refuse("ERR hash value is not an integer");
  const auto sum = sum_of(*before, amount);
  const auto text = std::to_string(sum);
  hash.set({{call.words[2].view(), text}});
  return integer(sum);
}

// A write tells which fields exist, which is a part of the value. So it needs both rights.
constexpr command_row hash_rows[] = {
    {"hset", -4, key_layout::first, key_use::both, run_hset},
    {"hmset", -4, key_layout::first, key_use::both, run_hmset},
    {"hget", 3, key_layout::first, key_use::read, [](invocation& call) { return open_hash(call).get(call.words[2]); }},
    {"hmget", -3, key_layout::first, key_use::read, run_hmget},
    {"hgetall", 2, key_layout::first, key_use::read, [](invocation& call) { return open_hash(call).get_all(); }},
    {"hexists", 3, key_layout::first, key_use::read, run_hexists},
    {"hdel", -3, key_layout::first, key_use::both, run_hdel},
    {"hincrby", 4, key_layout::first, key_use::both, run_hincrby},
};

}  // namespace

std::span<const command_row> hash_commands() { return hash_rows; }

}  // namespace kahuna::redis
