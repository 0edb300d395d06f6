#include "core/etcd/state_machine.hpp"

#include <algorithm>
#include <utility>

#include "core/base/memory_claim.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/etcd/checks.hpp"
#include "core/etcd/errors.hpp"
#include "core/kv/coordination/watch_table.hpp"

namespace kahuna::etcd {

namespace {

constexpr std::size_t waiting_events_max = 131'072;

const error forgotten{errc::timeout, "the request was applied before, and its answer is forgotten"};
const error under_way_yet{errc::unavailable, "a revision that the request reads is being written; retry"};

// The state as of an applied revision. Nothing is stored for revision 1, at which a space begins.
result<std::unique_ptr<key_state>> state_at(std::int64_t revision, const kv::partition_store& store) {
  if (revision <= 1) return std::unique_ptr<key_state>(new stored_state(store, timestamp{}));
  const auto stamp = change_log(store).stamp_of(revision);
  if (!stamp) return stamp.error();
  if (!*stamp) return forgotten;
  return std::unique_ptr<key_state>(new stored_state(store, **stamp));
}

// A watch that is ahead of this replica may have come from a newer leader, so the answer needs a confirmed leadership.
void tell_progress(host& to, std::uint64_t origin, const kv::etcd_watch_request& asked, kv::etcd_response told, instant now) {
  if (asked.from > told.revision + 1) return to.answer_when_certain(0, origin, kv::operation_response(std::move(told)), now);
  to.reply_now(origin, std::move(told));
}

}  // namespace

// The keys as a write or a read finds them.
class state_machine::space_view final : public key_space {
 public:
  space_view(state_machine& side, bool is_write) : side_(side), is_write_(is_write) {}

  std::int64_t revision() const override { return is_write_ ? side_.revision_ : side_.applied_revision_; }
  std::int64_t compacted() const override { return (is_write_ ? side_.compacted_ : side_.applied_compacted_).revision; }
  const key_state& newest() const override {
    if (is_write_) return side_.newest_;
    return side_.applied_;
  }
  result<std::unique_ptr<key_state>> at(std::int64_t revision) const override {
    if (revision <= side_.applied_revision_) return state_at(revision, side_.store_);
    side_.is_to_wait_ = true;
    return under_way_yet;
  }
  bool has_lease(std::int64_t id) const override { return side_.leases_.contains(id); }
  std::size_t changed_bytes_max() const override { return side_.revision_bytes_max(); }

 private:
  state_machine& side_;
  const bool is_write_;
};

// The keys as a repeated write found them the first time. Its checks have passed then.
class state_machine::past_view final : public key_space {
 public:
  past_view(const kv::partition_store& store, std::int64_t revision, timestamp visible)
      : store_(store), revision_(revision), newest_(store, visible) {}

  std::int64_t revision() const override { return revision_; }
  std::int64_t compacted() const override { return -1; }
  const key_state& newest() const override { return newest_; }
  result<std::unique_ptr<key_state>> at(std::int64_t revision) const override { return state_at(revision, store_); }
  bool has_lease(std::int64_t) const override { return true; }
  std::size_t changed_bytes_max() const override { return SIZE_MAX; }

 private:
  const kv::partition_store& store_;
  const std::int64_t revision_;
  const stored_state newest_;
};

// A read's state changes when earlier proposals are applied, and its evaluation then begins again.
template <class Space, class... Arguments>
result<evaluation> state_machine::evaluate_slice(kv::etcd_method method, std::string_view message, Arguments&&... of_space) {
  if (evaluation_ == nullptr || evaluation_->revision != evaluation_->space->revision() ||
      evaluation_->compacted != evaluation_->space->compacted()) {
    std::unique_ptr<key_space> space = std::make_unique<Space>(std::forward<Arguments>(of_space)...);
    const auto& seen = *space;
    evaluation_.reset(new unfinished_evaluation{std::move(space), seen.revision(), seen.compacted(), {method, message, seen}});
  }
  auto made = evaluation_->work.go_on(host_.view().slice_keys);
  is_unfinished_ = !made;
  if (!made) return under_way_yet;
  evaluation_.reset();
  return std::move(*made);
}

bool state_machine::continues_later(const kv::partition_request& request) {
  if (!std::exchange(is_unfinished_, false)) return false;
  KAHUNA_SOMETIMES("etcd.evaluated_in_slices");
  host_.continue_later(&request);
  return true;
}

void state_machine::forget_slices() {
  evaluation_.reset();
  lease_keys_.reset();
}

// --- serving ------------------------------------------------------------------------------------------------------

std::optional<error> state_machine::load_applied() {
  const auto newest = change_log(store_).newest();
  if (!newest) return newest.error();
  applied_revision_ = *newest ? (*newest)->next() - 1 : 1;
  applied_compacted_ = {};
  const auto floor = store_.latest(floor_name);
  if (!floor) return floor.error();
  if (!*floor) return std::nullopt;
  const auto said = protobuf::decode<compaction>((*floor)->value.view());
  if (!said) return damaged(floor_name);
  applied_compacted_ = *said;
  return std::nullopt;
}

void state_machine::begin(instant now) {
  if (auto damage = load_applied()) return host_.fail(std::move(*damage));
  revision_ = applied_revision_;
  compacted_ = applied_compacted_;
  counts_ = {};
  counts_.reach(applied_revision_);
  if (KAHUNA_PLANTED("etcd.revision_given_again") && revision_ > 2) --revision_;

  // Clients could not renew leases while there was no leader, so each lease gets its whole time.
  silence_.begin(now);
  std::optional<error> damage;
  const auto unread = store_.walk_range(
      present_names(range_of_prefix(std::string(lease_prefix))), [&](std::string_view name, const kv::version* v) {
        const auto id = lease_of_name(name.substr(lease_prefix.size()));
        std::uint64_t ttl = 0;
        auto value = v != nullptr ? v->value.view() : std::string_view();
        if (!id || !protobuf::field_reader::take_varint(value, ttl)) {
          damage = damaged(name);
          return kv::version_reader::step{kv::version_reader::walk::stop, {}};
        }
        leases_[*id].ttl = static_cast<std::int64_t>(ttl);
        const auto left = std::chrono::seconds(KAHUNA_PLANTED("etcd.leases_end_with_their_leader") ? 0 : ttl);
        silence_.heard(static_cast<std::uint64_t>(*id), left, now);
        return kv::version_reader::step{};
      });
  if (damage || unread) host_.fail(damage ? *damage : *unread);
}

void state_machine::end(const error& why) {
  refuse_watches(why);
  revision_ = applied_revision_ = 1;
  compacted_ = applied_compacted_ = {};
  loaded_at_ = {};
  ahead_.clear();
  writer_of_.clear();
  under_way_.clear();
  open_log_ = {};
  open_records_.clear();
  leases_.clear();
  events_.forget();
  counts_ = {};
  sweep_under_way_ = 0;
  forget_slices();
}

void state_machine::evaluate(const kv::partition_request& request, instant now) {
  if (const auto* write = std::get_if<kv::etcd_write_request>(&request.op)) return evaluate(request, *write, now);
  if (const auto* read = std::get_if<kv::etcd_read_request>(&request.op)) return evaluate(request, *read, now);
  if (const auto* watch = std::get_if<kv::etcd_watch_request>(&request.op)) return evaluate(request, *watch, now);
  if (const auto* changes = std::get_if<kv::changes_request>(&request.op)) return evaluate(request, *changes, now);
  if (const auto* set = std::get_if<kv::set_request>(&request.op)) return evaluate_key_write(request, *set, now);
  if (const auto* erase = std::get_if<kv::delete_request>(&request.op)) return evaluate_key_write(request, *erase, now);
  evaluate_key_read(request, now);
}

kv::etcd_response state_machine::response(shared_bytes message, std::int64_t revision) const {
  const auto replica = host_.view();
  return {std::move(message), revision, replica.term, replica.self, {}, 0};
}

// --- writes -------------------------------------------------------------------------------------------------------

bool state_machine::answer_repeated(const kv::partition_request& request, instant now) {
  if (KAHUNA_PLANTED("partition.request_window_not_consulted")) return false;
  const auto& asked = std::get<kv::etcd_write_request>(request.op);
  // The answer is computed again from stored state, once the write is applied.
  if (const auto proposal = host_.proposal_with(request); proposal != 0) {
    host_.await_proposal(proposal, request, now);
    return true;
  }
  const auto known = host_.window().lookup(request.client, request.sequence);
  if (known.what == kv::request_window::verdict::fresh) return false;
  if (known.what == kv::request_window::verdict::forgotten) {
    host_.reply_now(request.origin, forgotten);
    return true;
  }
  if (host_.refuse_reused_number(request, known.result)) return true;
  KAHUNA_SOMETIMES("etcd.write_repeated");
  auto answer = answer_again(request, asked, known.result);
  if (!continues_later(request)) host_.reply_now(request.origin, std::move(answer));
  return true;
}

kv::operation_response state_machine::answer_again(const kv::partition_request&, const kv::etcd_write_request& asked,
                                                   const kv::write_result& result) {
  if (!result.is_accepted && result.number) return error_of(static_cast<failure>(*result.number));
  switch (asked.method) {
    case kv::etcd_method::put:
    case kv::etcd_method::delete_range:
    case kv::etcd_method::txn: {
      // The write's own changes have its stamp; what it found is older.
      const auto before = result.is_accepted ? 1 : 0;
      const auto visible = KAHUNA_PLANTED("etcd.repeated_write_finds_the_present")
                               ? any_time
                               : result.modified - static_cast<std::uint64_t>(before);
      auto again = evaluate_slice<past_view>(asked.method, asked.message.view(), store_, result.revision - before, visible);
      if (!again) return again.error();
      return response(std::move(again->answer), result.revision);
    }
    case kv::etcd_method::lease_grant: {
      const auto said = protobuf::decode<lease_grant_request>(asked.message.view());
      if (!said) return error_of(failure::malformed);
      return response(protobuf::encode(lease_grant_response{{}, said->id, std::max(said->ttl, lease_ttl_min)}),
                      result.revision);
    }
    default:
      return response({}, result.revision);
  }
}

bool state_machine::is_admitted(const kv::partition_request& request) {
  auto refusal = host_.why_not_written(request);
  if (!refusal) refusal = host_.why_window_is_full(request);
  if (refusal) host_.reply_now(request.origin, std::move(*refusal));
  return !refusal;
}

void state_machine::evaluate(const kv::partition_request& request, const kv::etcd_write_request& asked, instant now) {
  if (answer_repeated(request, now) || !is_admitted(request)) return;
  is_to_wait_ = false;
  const auto stamp = host_.next_stamp({});
  auto made = apply_write(asked, stamp, now);
  if (continues_later(request)) return;
  if (is_to_wait_) {
    KAHUNA_SOMETIMES("etcd.write_waits_for_an_earlier_one");
    return host_.await_proposal(last_proposal(), request, now);
  }
  kv::write_result result{request.sequence, false, revision_, stamp};
  if (!made) {
    const auto known = failure_of(made.error());
    if (!known) return host_.reply_now(request.origin, made.error());
    result.number = static_cast<std::int64_t>(*known);
    return answer_unchanged(request, result, made.error(), now);
  }
  auto answer = response(std::move(made->answer), revision_);
  if (!made->has_changed) return answer_unchanged(request, result, std::move(answer), now);
  result.is_accepted = true;
  host_.propose_answer(request, result, std::move(answer));
}

result<state_machine::written> state_machine::apply_write(const kv::etcd_write_request& asked, timestamp stamp, instant now) {
  switch (asked.method) {
    case kv::etcd_method::put:
    case kv::etcd_method::delete_range:
    case kv::etcd_method::txn: {
      auto made = evaluate_slice<space_view>(asked.method, asked.message.view(), *this, true);
      if (!made) return made.error();
      if (made->answer.size() > answer_bytes_max) return error_of(failure::answer_too_large);
      const bool has_changed = !made->changes.empty();
      for (; KAHUNA_PLANTED("etcd.txn_in_several_revisions") && made->changes.size() > 1; made->changes.pop_back())
        write({made->changes.back()}, stamp);
      if (has_changed) write(std::move(made->changes), stamp);
      return written{std::move(made->answer), has_changed};
    }
    case kv::etcd_method::compact:
      return compact(asked.message.view(), stamp);
    case kv::etcd_method::lease_grant:
      return grant(asked.message.view(), stamp, now);
    case kv::etcd_method::lease_revoke:
      return revoke(asked.message.view(), stamp);
    case kv::etcd_method::replace:
      return replace(asked.message.view(), stamp, now);
    default:
      return error_of(failure::malformed);
  }
}

// A first attempt needs no record: its client ignores the answer once it has tried again. But another attempt may be on its way
// to a later leader, and must not change anything once this answer has left.
void state_machine::answer_unchanged(const kv::partition_request& request, const kv::write_result& result,
                                     kv::operation_response answer, instant now) {
  if (request.attempt > 1) return host_.propose_answer(request, result, std::move(answer));
  host_.answer_when_certain(last_proposal(), request.origin, std::move(answer), now);
}

state_machine::under_way& state_machine::open_entry(std::size_t bytes) {
  host_.make_room(bytes);
  const auto entry = host_.open_entry(bytes);
  if (last_proposal() != entry.number) under_way_.push_back({entry.number, revision_, compacted_, {}});
  return under_way_.back();
}

void state_machine::put_record(std::string name, std::string value, timestamp stamp) {
  open_records_.insert(name);
  open_batch().mutations.push_back({std::move(name), unversioned(std::move(value), stamp)});
}

// An entry's removals come before its writes. So a record that the same entry writes is left, as an outdated mark.
void state_machine::remove_record(std::string name) {
  if (!open_records_.contains(name)) open_batch().removals.push_back({std::move(name), 0, false});
}

void state_machine::write(std::vector<key_change> changes, timestamp stamp) {
  std::size_t bytes = 0;
  for (const auto& change : changes) bytes += entry_bytes_of(change);
  auto& entry = open_entry(bytes);
  entry.revision = ++revision_;
  const bool is_large = changes.size() > host_.view().slice_keys;
  if (is_large) {
    host_.pause_until_applied(entry.proposal);
    open_batch().mutations.reserve(open_batch().mutations.size() + changes.size() + 1);
    entry.changed.reserve(entry.changed.size() + changes.size());
  }
  log_revision logged{stamp.value, {}};
  logged.changes.reserve(changes.size());
  for (const auto& change : changes) logged.changes.push_back({change.key, !change.put});
  const auto are_put_again = put_again(logged.changes);
  for (std::size_t i = 0; i < changes.size(); ++i) {
    auto& change = changes[i];
    const auto lease = change.put ? change.put->lease : 0;
    if (change.lease_before != 0 && change.lease_before != lease) remove_record(leased_name(change.lease_before, change.key));
    if (lease != 0 && lease != change.lease_before && !KAHUNA_PLANTED("etcd.lease_leaves_its_keys")) {
      put_record(leased_name(lease, change.key), {}, stamp);
      leases_[lease].changed = entry.proposal;
    }
    // A tombstone of the same revision would hide the value.
    if (!are_put_again[i])
      open_batch().mutations.push_back({stored_name(change.key), version_of(change.put, revision_, stamp)});
    const auto keys_added = !change.put ? -1 : change.put->version == 1 ? 1 : 0;
    if (!is_large) {
      writer_of_[change.key] = entry.proposal;
      ahead_[change.key] = std::move(change.put);
    }
    entry.changed.push_back({revision_, std::move(change.key), keys_added});
  }
  if (open_log_.revisions.empty()) open_log_first_ = revision_;
  open_log_.revisions.push_back(std::move(logged));
}

void state_machine::finish_batch(kv::write_batch& batch) {
  open_records_.clear();
  if (open_log_.revisions.empty()) return;
  auto record = unversioned(protobuf::encode(std::exchange(open_log_, {})), batch.stamp);
  record.revision = open_log_first_;
  batch.mutations.push_back({std::string(log_name), std::move(record)});
}

void state_machine::on_applied(kv::proposal_number proposal) {
  events_.forget();
  while (!under_way_.empty() && under_way_.front().proposal <= proposal) {
    const auto& entry = under_way_.front();
    applied_revision_ = entry.revision;
    applied_compacted_ = entry.compacted;
    if (entry.is_restoring) counts_ = {};
    counts_.reach(applied_revision_);
    for (const auto& [revision, key, keys_added] : entry.changed) {
      if (keys_added != 0) counts_.note_change(key, keys_added);
      if (const auto writer = writer_of_.find(key); writer != writer_of_.end() && writer->second == entry.proposal) {
        writer_of_.erase(writer);
        ahead_.erase(key);
      }
      note_change(key, revision);
    }
    under_way_.pop_front();
  }
}

// --- reads --------------------------------------------------------------------------------------------------------

void state_machine::evaluate(const kv::partition_request& request, const kv::etcd_read_request& asked, instant now) {
  if (asked.method == kv::etcd_method::state) return evaluate_state(request, asked, now);
  result<std::string> answer{std::string()};
  std::string next;
  // Answers about leases may depend on proposals under way.
  kv::proposal_number rests_on = last_proposal();
  switch (asked.method) {
    case kv::etcd_method::range:
      answer = answer_range(asked, next);
      rests_on = 0;
      break;
    case kv::etcd_method::txn: {
      auto made = evaluate_slice<space_view>(asked.method, asked.message.view(), *this, false);
      if (!made)
        answer = made.error();
      else if (!made->changes.empty())
        answer = error_of(failure::malformed);
      else
        answer = std::move(made->answer);
      rests_on = 0;
      break;
    }
    case kv::etcd_method::lease_keep_alive:
      answer = keep_alive(asked.message.view(), now);
      break;
    case kv::etcd_method::lease_time_to_live:
      answer = time_to_live(asked.message.view(), now);
      break;
    case kv::etcd_method::lease_leases:
      answer = list_leases(now);
      break;
    case kv::etcd_method::status: {
      const auto replica = host_.view();
      answer = protobuf::encode(status_response{.leader = replica.self.value,
                                                .raft_index = replica.applied_index.value,
                                                .raft_term = replica.term.value,
                                                .raft_applied_index = replica.applied_index.value});
      rests_on = 0;
      break;
    }
    default:
      answer = error_of(failure::malformed);
  }
  if (continues_later(request)) return;
  if (answer && answer->size() > answer_bytes_max) answer = error_of(failure::answer_too_large);
  if (!answer) {
    if (!failure_of(answer.error())) return host_.reply_now(request.origin, answer.error());
    return host_.answer_when_certain(rests_on, request.origin, answer.error(), now);
  }
  auto told = response(std::move(*answer), applied_revision_);
  told.next = std::move(next);
  host_.answer_when_certain(rests_on, request.origin, std::move(told), now);
}

std::optional<kv::operation_response> state_machine::read_as_follower(const kv::etcd_read_request& asked, node_id leader) {
  if (const auto applied = host_.view().applied_index; applied != loaded_at_) {
    if (auto damage = load_applied()) return std::move(*damage);
    counts_ = {};
    loaded_at_ = applied;
  }
  std::string next;
  auto answer = answer_range(asked, next);
  if (!answer) return answer.error();
  if (!next.empty()) return std::nullopt;
  auto told = response(std::move(*answer), applied_revision_);
  told.member = leader;
  return told;
}

result<std::string> state_machine::answer_range(const kv::etcd_read_request& asked, std::string& next) {
  const auto range = protobuf::decode<range_request>(asked.message.view());
  if (!range) return error_of(failure::malformed);
  if (const auto wrong = why_invalid(*range)) return error_of(*wrong);
  const auto revision = range->revision > 0 ? range->revision : asked.revision;
  const auto why = why_not_at(revision, space_view(*this, false));
  if (why && !(KAHUNA_PLANTED("etcd.compacted_revision_read") && revision <= applied_revision_)) return *why;
  const bool is_present = revision <= 0 || revision == applied_revision_;
  std::unique_ptr<key_state> then;
  if (!is_present) {
    auto found = state_at(revision, store_);
    if (!found) return found.error();
    then = std::move(*found);
  }
  const key_state& present =
      KAHUNA_PLANTED("etcd.read_before_it_is_committed") ? newest_ : static_cast<const key_state&>(applied_);
  const key_state& state = is_present ? present : *then;
  const page_limits limits;
  std::string answer;
  // A later page is usually full.
  if (!asked.after.empty() && !range->count_only) answer.reserve(limits.bytes + small_bytes_max);
  auto page = evaluate_range(*range, state, asked.after, limits, is_present ? applied_revision_ : revision, &counts_, &answer);
  if (!page) return page.error();
  next = std::move(page->next);
  protobuf::append(answer, page->answer);
  // The memory budget counts only the size of an answer.
  if (answer.capacity() - answer.size() > std::max(answer.size() / 8, std::size_t{1024})) answer.shrink_to_fit();
  return answer;
}

// --- watches ------------------------------------------------------------------------------------------------------

void state_machine::replace_earlier(std::uint64_t client, std::uint64_t watch, instant now) {
  const auto origin = watches_.waiting_for(client, watch);
  if (!origin) return;
  const auto earlier = watches_.take(*origin);
  if (!earlier->changes)
    return tell_progress(host_, *origin, earlier->asked, response({}, std::min(applied_revision_, earlier->from - 1)), now);
  const auto nothing = kv::answer_of_replaced(*earlier->changes);
  host_.reply_now(*origin, nothing ? kv::operation_response(*nothing) : kv::operation_response(nothing.error()));
}

void state_machine::evaluate(const kv::partition_request& request, const kv::etcd_watch_request& asked, instant now) {
  replace_earlier(request.client, asked.watch, now);
  if (asked.from == 0) return host_.answer_when_certain(0, request.origin, response({}, applied_revision_), now);
  // A request that waits continues a watch, which a compaction need not end while its events are still stored.
  const bool is_continued = asked.wait_ms != 0 && std::max<std::int64_t>(asked.from, 2) > applied_compacted_.oldest_whole() &&
                            !KAHUNA_PLANTED("etcd.compaction_ends_watches");
  if (asked.from < applied_compacted_.revision && !is_continued) {
    auto told = response({}, applied_revision_);
    told.compacted = applied_compacted_.revision;
    return host_.reply_now(request.origin, std::move(told));
  }
  if (asked.from <= applied_revision_ && answer_events(request.origin, asked, std::max<std::int64_t>(asked.from, 2))) return;
  const bool is_satisfied = asked.until != 0 && asked.until <= applied_revision_;
  if (asked.wait_ms == 0 || is_satisfied)
    return tell_progress(host_, request.origin, asked, response({}, applied_revision_), now);
  await_events(
      request,
      {.origin = request.origin, .client = request.client, .asked = asked, .from = std::max(asked.from, applied_revision_ + 1)},
      asked.wait_ms, now);
}

void state_machine::await_events(const kv::partition_request& request, events_wait wait, std::uint32_t wait_ms, instant now) {
  if (watches_.size() >= waiting_events_max)
    return host_.reply_now(request.origin,
                           overloaded_for(std::chrono::milliseconds(1000), "too many watches wait in this partition"));
  wait.over = now + std::chrono::milliseconds(wait_ms);
  if (request.deadline != instant{}) wait.over = std::max(now, std::min(wait.over, request.deadline - kv::reply_margin));
  wait.awaited = wait.asked.until;
  wait.keys = range_of(wait.asked.first, wait.asked.range_end);
  watches_.add(std::move(wait));
}

void state_machine::forget(std::uint64_t origin) { watches_.take(origin); }

void state_machine::note_change(std::string_view key, std::int64_t revision) {
  watches_.visit_ranges_of(key, [&](const auto& range) {
    for (const auto& [origin, w] : range.waits)
      if (revision >= w.from && w.keys.contains(key)) due_watches_.try_emplace(origin, revision);
    return true;
  });
}

bool state_machine::tell(const events_wait& asked, std::int64_t from) {
  if (auto refusal = host_.why_no_more_answers()) {
    host_.reply_now(asked.origin, std::move(*refusal));
    return true;
  }
  return asked.changes ? answer_changes(asked, from) : answer_events(asked.origin, asked.asked, from);
}

// Returns false if there are no events to send.
bool state_machine::answer_events(std::uint64_t origin, const kv::etcd_watch_request& asked, std::int64_t from) {
  auto page = events_.read(store_, asked, from, applied_revision_);
  if (!page) {
    host_.reply_now(origin, page.error());
    return true;
  }
  if (page->message.empty() && !page->is_cut) return false;
  auto told = response(std::move(page->message), page->upto);
  if (page->is_cut) told.next = page->position != 0 ? std::to_string(page->position) : "more";
  host_.reply_now(origin, std::move(told));
  return true;
}

void state_machine::continue_after_applied(instant now) {
  if (sweep_under_way_ != 0 && sweep_under_way_ <= host_.view().applied_proposals) {
    sweep_under_way_ = 0;
    sweep_history(unix_ms(host_.next_stamp({})));
  }
  answer_due(now);
}

void state_machine::answer_due(instant now) {
  for (const auto& [origin, first] : std::exchange(due_watches_, {})) {
    auto waiting = watches_.take(origin);
    const auto from = KAHUNA_PLANTED("etcd.watch_hears_the_newest") ? applied_revision_ : first;
    if (!waiting || tell(*waiting, from)) continue;
    // All events were filtered out.
    waiting->from = applied_revision_ + 1;
    watches_.add(std::move(*waiting));
  }
  while (!watches_.awaiting().empty() && watches_.awaiting().begin()->first <= applied_revision_) {
    const auto satisfied = watches_.take(watches_.awaiting().begin()->second);
    tell_progress(host_, satisfied->origin, satisfied->asked, response({}, applied_revision_), now);
  }
}

void state_machine::end_waits(instant now) {
  for (const auto origin : watches_.over_by(now)) {
    const auto over = watches_.take(origin);
    if (over->changes)
      host_.reply_now(origin, kv::changes_response{.upto = std::max(over->changes->after, store_.applied_stamp())});
    else
      tell_progress(host_, origin, over->asked, response({}, applied_revision_), now);
  }
}

void state_machine::refuse_watches(const error& why) {
  for (const auto origin : watches_.origins()) {
    watches_.take(origin);
    host_.reply_now(origin, why);
  }
  due_watches_.clear();
}

// --- in the background --------------------------------------------------------------------------------------------

void state_machine::sweep(std::uint64_t now_ms, instant now) {
  // Sends events first that were applied during a handover: a wait that ends says that there were none.
  answer_due(now);
  events_.forget();
  end_waits(now);
  end_silent_leases(now);
  // Only one of these two can wait for the disk at a time, and the removals are what frees space.
  sweep_history(now_ms);
  move_floor(now_ms);
}

}  // namespace kahuna::etcd
