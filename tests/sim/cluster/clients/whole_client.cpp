#include "tests/sim/cluster/clients/whole_client.hpp"

#include <algorithm>
#include <utility>

#include "core/redis/evaluation.hpp"

namespace kahuna::testing {

namespace {

constexpr std::uint32_t whole_timeout_ms = 2'500;

}  // namespace

void whole_client::begin_work() {
  is_idle_ = false;
  auto& w = board_.w;
  work_ = {};
  work_.began = w.now();
  if (!keys_.empty() && w.percent(w.options.follower_percent / 2)) return read_alone();
  keys_.clear();
  // Keys of one bucket are in one log, whichever that is.
  const bool is_one_bucket = w.dice.chance(1, 2);
  auto bucket = w.dice.below(append_client::buckets);
  for (auto count = w.dice.between(1, 3); count > 0; --count) {
    if (!is_one_bucket) bucket = w.dice.below(append_client::buckets);
    // The two buckets of database 3 are in different partitions, unlike those of database 0.
    const auto key =
        (w.options.has_redis ? "redis3:" : "") +
        append_client::key_name(static_cast<int>(bucket), static_cast<int>(w.dice.below(append_client::keys_per_bucket)));
    if (std::ranges::find(keys_, key) == keys_.end()) keys_.push_back(key);
  }
  if (w.dice.chance(3, 4))
    for (const auto& key : keys_)
      if (w.dice.chance(2, 3)) work_.appends[key] = {static_cast<std::uint64_t>(history_.next_value())};

  kv::transaction_request request;
  auto& header = request.transaction;
  header.id = {std::max(clock_.last(), timestamp_at(wall_ms() - 10'000)), id_, next_transaction_++};
  header.anchor =
      routing::partition_of_key(routing::hash_slices{static_cast<std::uint32_t>(w.options.partitions)}, keys_.front());
  header.locking = w.dice.chance(1, 5) ? kv::locking_mode::optimistic : kv::locking_mode::pessimistic;
  header.timeout_ms = w.dice.chance(1, 8) ? 100 : whole_timeout_ms;
  if (w.options.has_redis && w.dice.chance(2, 3))
    request.step = draw_commands();
  else
    request.step = w.dice.chance(1, 3) ? kv::transaction_step(draw_operations()) : draw_script();
  ask(std::move(request), std::int64_t{whole_timeout_ms} * 1'000, [this](const outcome& o) {
    take(o);
    rest();
  });
}

// A plain read of a key of the last transaction, whose participant may not know the outcome yet.
void whole_client::read_alone() {
  keys_ = {keys_.back()};
  work_.note = "a plain read";
  ask(kv::get_request{.key = keys_.front()}, std::int64_t{whole_timeout_ms} * 1'000, [this](const outcome& o) {
    if (const auto* got = o.response ? std::get_if<kv::get_response>(&*o.response) : nullptr) {
      take_read(0, got->value.view());
      work_.ended = board_.w.now();
      work_.ended_as = append_transaction::outcome::committed;
      history_.add(std::move(work_));
    }
    rest();
  });
}

// Appends to each list if it is still as it was last seen.
kv::run_and_commit_step whole_client::draw_operations() {
  work_.note = "operations in one request";
  kv::run_and_commit_step step;
  for (const auto& key : keys_) step.operations.emplace_back(kv::get_request{.key = key});
  for (const auto& [key, values] : work_.appends) {
    const auto& before = seen_[key];
    kv::set_request set{.key = key, .value = before + (before.empty() ? "" : " ") + std::to_string(values.front())};
    set.if_absent = before.empty();
    if (!before.empty()) set.if_value = shared_bytes(before);
    step.operations.emplace_back(std::move(set));
  }
  return step;
}

kv::script_step whole_client::draw_script() {
  auto& dice = board_.w.dice;
  std::string text;
  std::string lists;
  for (std::size_t i = 0; i < keys_.size(); ++i) {
    const auto name = "v" + std::to_string(i);
    const auto key = " `" + keys_[i] + "` ";
    text += "LET " + name + " = GET" + key;
    lists += (i == 0 ? "" : ", ") + name;
    const auto appended = work_.appends.find(keys_[i]);
    if (appended == work_.appends.end()) continue;
    const auto value = std::to_string(appended->second.front());
    text += "IF NOT FOUND THEN SET" + key + value + " ELSE SET" + key + "concat(" + name + ", ' " + value + "') END ";
  }
  // These make it take locks.
  if (dice.chance(1, 10)) text += std::string("LET all = GET BY BUCKET t0 ") + (dice.chance(1, 2) ? "REVERSE LIMIT 1 " : "");
  if (dice.chance(1, 20)) text += "FOR i IN 1..6000 DO LET last = i END ";
  text += "RETURN [" + lists + "]";
  // Whether it commits depends on what it reads, so two attempts may differ.
  if (dice.chance(1, 4)) {
    text.erase(text.rfind("RETURN"));
    text = "BEGIN " + text + "LET result = [" + lists + "] IF rev(v0) / 2 * 2 == rev(v0) THEN COMMIT ELSE ROLLBACK END END";
  }
  work_.note = text;
  return {.text = text};
}

// As MULTI would queue them, or as a pipeline. The reads come first, so a pipeline that ends early has made no append.
kv::redis_step whole_client::draw_commands() {
  work_.note = "Redis's commands";
  const auto name_of = [](const std::string& key) { return key.substr(key.find(':') + 1); };
  std::string append = "local list = redis.call('GET', KEYS[1]) ";
  if (board_.w.dice.chance(1, 10)) append += "for i = 1, 15000 do end ";
  append += "return redis.call('SET', KEYS[1], list and list .. ' ' .. ARGV[1] or ARGV[1])";
  kv::redis_step step{.is_pipeline = board_.w.dice.chance(1, 2)};
  for (const auto& key : keys_) step.commands.push_back({3, {"GET", name_of(key)}});
  for (const auto& [key, values] : work_.appends)
    step.commands.push_back({3, {"EVAL", append, "1", name_of(key), std::to_string(values.front())}});
  step.keys = redis::keys_of(step);
  return step;
}

void whole_client::take_read(std::size_t place, std::string_view text) {
  seen_[keys_.at(place)] = text;
  work_.reads[keys_.at(place)] = append_client::parse(text);
}

void whole_client::take(const outcome& o) {
  using ending = append_transaction::outcome;
  work_.ended = board_.w.now();
  const auto* failure = o.response ? std::get_if<error>(&*o.response) : nullptr;
  if (failure != nullptr && failure->code != errc::aborted) throw violation(work_.note + " is answered: " + failure->message);
  if (!o.response || failure != nullptr) {
    work_.ended_as = o.may_be_applied ? ending::unknown : ending::aborted;
    return history_.add(std::move(work_));
  }
  bool has_appended = !kv::is_refusal(*o.response);
  if (const auto* all = std::get_if<kv::run_and_commit_response>(&*o.response)) {
    for (std::size_t i = 0; i < keys_.size(); ++i) take_read(i, std::get<kv::get_response>(all->answers.at(i)).value.view());
  } else if (const auto* redis = std::get_if<kv::redis_response>(&*o.response)) {
    has_appended = redis->replies.size() == keys_.size() + work_.appends.size();
    for (std::size_t i = 0; i < std::min(keys_.size(), redis->replies.size()); ++i) {
      auto text = redis->replies.at(i).view();
      text.remove_prefix(text.find('\n') + 1);
      take_read(i, text.substr(0, text.find('\r')));
    }
  } else {
    const auto& ran = std::get<kv::script_response>(*o.response);
    if (ran.result.size() != keys_.size() + 1) throw violation(work_.note + " has no result: " + ran.message);
    for (std::size_t i = 0; i < keys_.size(); ++i) take_read(i, ran.result[i + 1].text.view());
  }
  board_.w.note(static_cast<std::uint64_t>(work_.ended));
  // What a refused transaction has read is as certain as what a committed one has.
  if (!has_appended) {
    auto writes = work_;
    writes.ended_as = ending::aborted;
    history_.add(std::move(writes));
    work_.appends.clear();
  }
  work_.ended_as = ending::committed;
  history_.add(std::move(work_));
}

}  // namespace kahuna::testing
