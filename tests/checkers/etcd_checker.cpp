#include "tests/checkers/etcd_checker.hpp"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include "core/etcd/errors.hpp"
#include "core/etcd/range.hpp"
#include "tests/support/etcd_evaluation.hpp"

namespace kahuna::testing {

namespace {

constexpr etcd::page_limits no_limits{SIZE_MAX, SIZE_MAX, SIZE_MAX};

constexpr std::int64_t us_per_second = 1'000'000;

std::string words_of_events(const etcd::event& event) {
  const auto& kv = *event.kv;
  return (event.type == etcd::event_type::put ? "put " + kv.key + "=" + kv.value : "deletion of " + kv.key) +
         (event.prev_kv ? " (was " + event.prev_kv->value + ")" : "");
}

std::string words_of_events(const std::vector<etcd::event>& events) {
  std::string all;
  for (const auto& event : events) all += (all.empty() ? "" : ", ") + words_of_events(event);
  return all;
}

}  // namespace

class etcd_checker::known_state final : public etcd::key_state {
 public:
  explicit known_state(const keys& all) : all_(all) {}

  result<std::optional<etcd::key_value>> find(std::string_view key) const override {
    const auto found = all_.find(key);
    return found != all_.end() ? std::optional(found->second) : std::nullopt;
  }
  using key_state::walk;
  std::optional<error> walk(std::string_view first, std::string_view end, const visitor& visit, std::string*) const override {
    for (auto i = all_.lower_bound(first); i != all_.end() && (end.empty() || i->first < end); ++i)
      if (!visit(etcd::key_value(i->second))) break;
    return std::nullopt;
  }

 private:
  const keys& all_;
};

// The key space that a request finds at a revision.
class etcd_checker::known_space final : public etcd::key_space {
 public:
  known_space(etcd_checker& all, std::int64_t revision) : all_(all), revision_(revision), newest_(all.at(revision).after) {}

  std::int64_t revision() const override { return revision_; }
  std::int64_t compacted() const override { return -1; }
  const etcd::key_state& newest() const override { return newest_; }
  result<std::unique_ptr<etcd::key_state>> at(std::int64_t revision) const override {
    return std::unique_ptr<etcd::key_state>(new known_state(all_.at(revision).after));
  }
  bool has_lease(std::int64_t) const override { return true; }

 private:
  etcd_checker& all_;
  const std::int64_t revision_;
  const known_state newest_;
};

void etcd_checker::note(const std::string& what) {
  if (wrong_.empty()) wrong_ = "etcd: " + what;
}

// --- the series of revisions --------------------------------------------------------------------------------------

void etcd_checker::take_recorded(const kv::etcd_response& told, std::int64_t now) {
  if (told.compacted != 0)
    return note("revision " + std::to_string(recorded() + 1) + " is gone, and compaction was asked for less");
  auto message = protobuf::decode<etcd::watch_response>(told.message.view());
  if (!message) return note("the events after revision " + std::to_string(recorded()) + " can't be read");
  for (auto& event : message->events) take_event(std::move(event), now);
  if (told.revision > recorded()) note("revision " + std::to_string(recorded() + 1) + " has no event");
}

void etcd_checker::take_event(etcd::event event, std::int64_t now) {
  const auto revision = event.kv->mod_revision;
  if (revision == recorded() + 1) {
    auto next = revision_record{now, {}, revisions_.back().after, {}};
    revisions_.push_back(std::move(next));
  } else if (revision != recorded() || revision == 1) {
    return note("an event of revision " + std::to_string(revision) + " follows revision " + std::to_string(recorded()));
  }
  auto& record = revisions_.back();
  const auto& before = at(revision - 1).after;
  const auto& kv = *event.kv;
  const auto what = "revision " + std::to_string(revision) + ", " + words_of_events(event) + ", ";

  const auto previous = before.find(kv.key);
  const bool is_new = event.type == etcd::event_type::put && kv.create_revision == revision;
  const auto expected = previous == before.end() || is_new ? std::nullopt : std::optional(previous->second);
  if (event.prev_kv != expected) note(what + "replaces " + (expected ? expected->value : "nothing"));

  const auto present = record.after.find(kv.key);
  if (event.type == etcd::event_type::deleted) {
    if (present == record.after.end()) return note(what + "finds no key");
    record.after.erase(present);
  } else {
    const bool is_there = present != record.after.end();
    if (kv.create_revision != (is_there ? present->second.create_revision : revision) ||
        kv.version != (is_there ? present->second.version + 1 : 1))
      note(what + "counts version " + std::to_string(kv.version) + " since revision " + std::to_string(kv.create_revision));
    record.after[kv.key] = kv;
  }
  record.events.push_back(std::move(event));
}

// --- leases -------------------------------------------------------------------------------------------------------

bool etcd_checker::is_too_early(const lease_record& lease, std::int64_t now) const {
  return !lease.is_unwanted && now < lease.renewed + lease.ttl_us * (100 - slack_percent_) / 100;
}

void etcd_checker::take_gone(std::int64_t id, std::int64_t now) {
  auto& lease = leases_[id];
  if (is_too_early(lease, now))
    note("lease " + std::to_string(id) + " is gone at " + std::to_string(now) + ", though it was renewed for " +
         std::to_string(lease.ttl_us) + " at " + std::to_string(lease.renewed));
  if (lease.gone_at == 0) lease.gone_at = now;
}

void etcd_checker::take_lease_answer(const etcd_call& call) {
  const auto* told = call.response ? std::get_if<kv::etcd_response>(&*call.response) : nullptr;
  if (told == nullptr) return;
  const auto renewed = [&](std::int64_t id, std::int64_t ttl) {
    leases_[id].renewed = call.began;
    leases_[id].ttl_us = ttl * us_per_second;
  };
  const auto* write = std::get_if<kv::etcd_write_request>(&call.op);
  if (write != nullptr && write->method == kv::etcd_method::lease_grant) {
    const auto granted = protobuf::decode<etcd::lease_grant_response>(told->message.view());
    if (granted) renewed(granted->id, granted->ttl);
  }
  const auto* read = std::get_if<kv::etcd_read_request>(&call.op);
  if (read != nullptr && read->method == kv::etcd_method::lease_keep_alive) {
    const auto kept = protobuf::decode<etcd::lease_keep_alive_response>(told->message.view());
    if (kept && kept->ttl == 0) return take_gone(kept->id, call.ended);
    if (!kept) return note("the renewal of " + call.who + " has no answer");
    if (leases_[kept->id].gone_at != 0) note("lease " + std::to_string(kept->id) + " lives again after its end");
    renewed(kept->id, kept->ttl);
  }
}

// Its keys are deleted together, and nothing else is.
bool etcd_checker::is_end_of_lease(std::int64_t revision) {
  const auto& record = at(revision);
  const auto& before = at(revision - 1).after;
  const auto& first = *record.events.front().kv;
  const auto held = before.find(first.key);
  if (held == before.end() || held->second.lease == 0) return false;
  const auto id = held->second.lease;
  for (const auto& event : record.events) {
    const auto known = before.find(event.kv->key);
    if (event.type != etcd::event_type::deleted || known == before.end() || known->second.lease != id) return false;
  }
  const auto is_left = [&](const auto& one) { return one.second.lease == id; };
  if (std::any_of(record.after.begin(), record.after.end(), is_left)) return false;
  auto& lease = leases_[id];
  if (lease.ended_by != 0) note("lease " + std::to_string(id) + " ends again with revision " + std::to_string(revision));
  lease.ended_by = revision;
  if (is_too_early(lease, record.heard))
    note("lease " + std::to_string(id) + " ends with revision " + std::to_string(revision) + " before its time");
  return true;
}

// --- answers ------------------------------------------------------------------------------------------------------

void etcd_checker::take_call(etcd_call call) {
  take_lease_answer(call);
  if (const auto* write = std::get_if<kv::etcd_write_request>(&call.op);
      write != nullptr && write->method == kv::etcd_method::compact) {
    const auto asked = protobuf::decode<etcd::compaction_request>(write->message.view());
    compaction_asked_ = std::max(compaction_asked_, asked->revision);
    if (call.response && std::holds_alternative<kv::etcd_response>(*call.response))
      compactions_.emplace(asked->revision, call.ended);
  }
  calls_.push_back(std::move(call));
}

bool etcd_checker::makes(const kv::etcd_write_request& asked, std::int64_t revision, std::string& answer) {
  auto made = etcd::evaluate(asked.method, asked.message.view(), known_space(*this, revision - 1));
  const auto& events = at(revision).events;
  if (!made || made->changes.size() != events.size()) return false;
  for (std::size_t i = 0; i < events.size(); ++i) {
    const auto& change = made->changes[i];
    const bool is_put = events[i].type == etcd::event_type::put;
    if (change.key != events[i].kv->key || change.put.has_value() != is_put || (is_put && *change.put != *events[i].kv))
      return false;
  }
  answer = std::move(made->answer);
  return true;
}

void etcd_checker::judge_write(const etcd_call& call, const kv::etcd_write_request& asked, const kv::etcd_response& told) {
  const bool is_of_keys = asked.method == kv::etcd_method::put || asked.method == kv::etcd_method::delete_range ||
                          asked.method == kv::etcd_method::txn;
  bool is_new = false;
  if (is_of_keys) {
    const auto unchanged = etcd::evaluate(asked.method, asked.message.view(), known_space(*this, told.revision));
    is_new = !unchanged || !unchanged->changes.empty() || unchanged->answer != told.message.view();
    std::string answer;
    if (is_new && (told.revision == 1 || !makes(asked, told.revision, answer)))
      return note(call.who + " is told that its request made revision " + std::to_string(told.revision) + ", which is " +
                  words_of_events(at(told.revision).events));
    if (is_new && answer != told.message.view())
      return note(call.who + " gets the answer of another state than that before revision " + std::to_string(told.revision));
    if (is_new) {
      auto& owner = at(told.revision).owner;
      if (!owner.empty()) note("revision " + std::to_string(told.revision) + " is told to " + owner + " and " + call.who);
      owner = call.who;
    }
  }
  seen_.push_back({call.who, call.began, call.ended, told.revision, is_new});
}

void etcd_checker::judge_read(const etcd_call& call, const kv::etcd_read_request& asked, const kv::etcd_response& told) {
  seen_.push_back({call.who, call.began, call.ended, told.revision, false});
  std::string expected;
  if (asked.method == kv::etcd_method::txn) {
    const auto made = etcd::evaluate(asked.method, asked.message.view(), known_space(*this, told.revision));
    if (made) expected = made->answer;
  } else if (asked.method == kv::etcd_method::range) {
    const auto range = protobuf::decode<etcd::range_request>(asked.message.view());
    const auto revision = range->revision > 0 ? range->revision : told.revision;
    for (const auto& [compacted, answered] : compactions_)
      if (range->revision > 0 && compacted > range->revision && answered < call.began)
        note(call.who + " reads revision " + std::to_string(range->revision) + ", though " + std::to_string(compacted) +
             " was compacted");
    const auto made = etcd::evaluate_range(*range, known_state(at(revision).after), {}, no_limits, 0, nullptr);
    if (made) expected = protobuf::encode(made->answer);
  } else {
    return;
  }
  if (expected != told.message.view())
    note(call.who + " reads what was never there at revision " + std::to_string(told.revision));
}

void etcd_checker::judge_watch(const etcd_call& call, const kv::etcd_watch_request& asked, const kv::etcd_response& told) {
  if (asked.from == 0) return seen_.push_back({call.who, call.began, call.ended, told.revision, false});
  const auto watched = call.who + ", which watches from revision " + std::to_string(asked.from) + ", ";
  if (told.compacted != 0) {
    // No run is long enough for events to be removed, so a watch that waits goes on.
    if (asked.wait_ms != 0 || told.compacted <= asked.from || told.compacted > compaction_asked_)
      note(watched + "is told that " + std::to_string(told.compacted) + " was compacted");
    return;
  }
  if (told.revision < asked.from - 1) return note(watched + "is told of nothing after " + std::to_string(told.revision));
  const auto range = etcd::range_of(asked.first, asked.range_end);
  std::string expected;
  protobuf::writer to(expected);
  for (auto revision = std::max<std::int64_t>(asked.from, 2); revision <= told.revision; ++revision)
    for (auto event : at(revision).events) {
      const bool is_delete = event.type == etcd::event_type::deleted;
      if (!range.contains(event.kv->key) || (is_delete ? asked.without_deletes : asked.without_puts)) continue;
      if (!asked.with_previous) event.prev_kv.reset();
      to(11, "events", std::optional(std::move(event)));
    }
  if (expected != told.message.view())
    note(watched + "is told something else than happened up to " + std::to_string(told.revision));
}

void etcd_checker::judge_refusal(const etcd_call& call, const error& why) {
  const auto what = etcd::failure_of(why);
  if (what == etcd::failure::compacted) {
    const auto* read = std::get_if<kv::etcd_read_request>(&call.op);
    const auto range = read != nullptr ? protobuf::decode<etcd::range_request>(read->message.view()) : std::nullopt;
    if (range && range->revision >= compaction_asked_)
      note(call.who + " is refused revision " + std::to_string(range->revision) + ", which nothing compacted");
  }
  const auto* write = std::get_if<kv::etcd_write_request>(&call.op);
  if (what != etcd::failure::lease_not_found || write == nullptr || write->method != kv::etcd_method::put) return;
  const auto put = protobuf::decode<etcd::put_request>(write->message.view());
  take_gone(put->lease, call.ended);
}

void etcd_checker::judge(const etcd_call& call) {
  if (!call.response) {
    if (std::holds_alternative<kv::etcd_write_request>(call.op)) unanswered_.push_back(call);
    return;
  }
  if (const auto* why = std::get_if<error>(&*call.response)) return judge_refusal(call, *why);
  const auto* told = std::get_if<kv::etcd_response>(&*call.response);
  if (told == nullptr || told->revision < 1 || told->revision > recorded())
    return note(call.who + " is told revision " + std::to_string(told != nullptr ? told->revision : 0) + " of " +
                std::to_string(recorded()));
  if (const auto* write = std::get_if<kv::etcd_write_request>(&call.op)) judge_write(call, *write, *told);
  if (const auto* read = std::get_if<kv::etcd_read_request>(&call.op)) judge_read(call, *read, *told);
  if (const auto* watch = std::get_if<kv::etcd_watch_request>(&call.op)) judge_watch(call, *watch, *told);
}

// --- everything together ------------------------------------------------------------------------------------------

// No answer claims it: it was made by a request without an answer, or by the end of a lease.
void etcd_checker::explain(std::int64_t revision) {
  std::string answer;
  const auto maker = std::find_if(unanswered_.begin(), unanswered_.end(), [&](const etcd_call& call) {
    return call.began <= at(revision).heard && makes(std::get<kv::etcd_write_request>(call.op), revision, answer);
  });
  if (maker == unanswered_.end()) {
    if (!is_end_of_lease(revision))
      note("revision " + std::to_string(revision) + " was asked for by no request: " + words_of_events(at(revision).events));
    return;
  }
  at(revision).owner = maker->who;
  // Values are unique: a request with one can't make another revision.
  const auto is_put = [](const etcd::event& event) { return event.type == etcd::event_type::put; };
  if (std::any_of(at(revision).events.begin(), at(revision).events.end(), is_put)) unanswered_.erase(maker);
}

void etcd_checker::judge_order() {
  auto by_begin = seen_, by_end = seen_;
  std::sort(by_begin.begin(), by_begin.end(), [](const auto& a, const auto& b) { return a.began < b.began; });
  std::sort(by_end.begin(), by_end.end(), [](const auto& a, const auto& b) { return a.ended < b.ended; });
  const seen_revision* highest = nullptr;
  auto next = by_end.begin();
  for (const auto& one : by_begin) {
    for (; next != by_end.end() && next->ended < one.began; ++next)
      if (highest == nullptr || next->revision > highest->revision) highest = &*next;
    if (highest != nullptr && one.revision < highest->revision + (one.is_new ? 1 : 0))
      return note(one.who + " is told revision " + std::to_string(one.revision) + " after " + highest->who + " had heard of " +
                  std::to_string(highest->revision));
  }
}

std::string etcd_checker::check(bool is_quiet) {
  // What is wrong with the series itself makes everything else wrong too.
  if (!wrong_.empty()) return wrong_;
  for (const auto& call : calls_) judge(call);
  for (std::int64_t revision = 2; revision <= recorded() && wrong_.empty(); ++revision)
    if (at(revision).owner.empty()) explain(revision);
  for (std::int64_t revision = 2; revision <= recorded(); ++revision)
    for (const auto& event : at(revision).events) {
      if (event.kv->lease == 0) continue;
      const auto ended_by = leases_[event.kv->lease].ended_by;
      if (ended_by != 0 && ended_by < revision)
        note("lease " + std::to_string(event.kv->lease) + " gets key " + event.kv->key + " after its end");
    }
  judge_order();
  if (is_quiet)
    for (const auto& [key, found] : revisions_.back().after)
      if (found.lease != 0)
        note("key " + key + " is left of lease " + std::to_string(found.lease) + ", which no client renews");
  return wrong_;
}

}  // namespace kahuna::testing
