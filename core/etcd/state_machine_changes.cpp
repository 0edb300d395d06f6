// Watches of etcd's key space by Kahuna's own clients. Their positions are commit timestamps, which the log of changes has for
// each revision.
#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "core/etcd/state_machine.hpp"
#include "core/kv/coordination/watch_table.hpp"
#include "core/kv/mvcc/operations/changes.hpp"

namespace kahuna::etcd {

namespace {

// The same watch, as an etcd client would ask for it. The range of a bucket has the keys of nested buckets too.
kv::etcd_watch_request events_for(const kv::changes_request& asked) {
  kv::etcd_watch_request events{.first = asked.name, .watch = asked.watch, .with_previous = asked.with_previous};
  if (asked.kind == kv::watched_kind::key) return events;
  if (asked.kind == kv::watched_kind::bucket) events.first += '/';
  events.range_end = end_of_prefix(events.first);
  if (events.first.empty()) events.first.assign(1, '\0');
  return events;
}

kv::key_change change_of(event& told, timestamp stamp) {
  kv::key_change change;
  change.kind = told.type == event_type::deleted ? kv::change_kind::deleted : kv::change_kind::set;
  change.key = std::move(told.kv->key);
  change.revision = told.kv->mod_revision;
  change.value = std::move(told.kv->value);
  change.modified = stamp;
  if (told.prev_kv) change.previous = kv::replaced_version{told.prev_kv->mod_revision, std::move(told.prev_kv->value)};
  return change;
}

// Finds the stamps of revisions. Keeps the last record read, since most requests come in order.
class stamp_reader {
 public:
  explicit stamp_reader(const kv::partition_store& store) : log_(store) {}

  result<timestamp> of(std::int64_t revision) {
    if (!record_ || revision < record_->first || revision >= record_->next()) {
      auto found = log_.containing(revision);
      if (!found) return found.error();
      if (!*found) return damaged(log_name);
      record_ = std::move(*found);
    }
    return timestamp{record_->revisions[static_cast<std::size_t>(revision - record_->first)].stamp};
  }

 private:
  const change_log log_;
  std::optional<change_log::record> record_;
};

}  // namespace

void state_machine::evaluate(const kv::partition_request& request, const kv::changes_request& asked, instant now) {
  replace_earlier(request.client, asked.watch, now);
  if (auto early = host_.why_not_yet(std::max(asked.after, asked.until)))
    return host_.reply_now(request.origin, std::move(*early));
  kv::changes_response told;
  if (kv::is_of_former_cluster(store_, asked.after, host_.last_stamp())) {
    told.oldest = store_.cluster_since();
    return host_.reply_now(request.origin, std::move(told));
  }
  // The next request continues from the position in this answer, which therefore has to be one of this cluster.
  const auto since = store_.cluster_since() <= host_.last_stamp() ? store_.cluster_since() : timestamp{};
  if (host_.awaits_moment(request, std::max({asked.until, since, timestamp{1}}), now)) return;
  told.upto = std::max(asked.after, store_.applied_stamp());
  if (asked.after == timestamp{}) {
    if (asked.with_state && asked.kind == kv::watched_kind::key) {
      const auto there = newest_version(asked.name);
      if (!there) return host_.reply_now(request.origin, there.error());
      if (*there) told.changes.push_back(kv::present_key(asked.name, **there));
    }
    return host_.answer_when_certain(0, request.origin, std::move(told), now);
  }

  const auto known = revision_at(asked.after);
  if (!known) return host_.reply_now(request.origin, known.error());
  events_wait wait{.origin = request.origin, .client = request.client, .asked = events_for(asked), .changes = asked};
  if (*known < applied_revision_ && answer_changes(wait, *known + 1)) return;
  if (asked.wait_ms == 0 || asked.until != timestamp{}) return host_.reply_now(request.origin, std::move(told));
  wait.from = applied_revision_ + 1;
  await_events(request, std::move(wait), asked.wait_ms, now);
}

// Returns false if there are no changes to send.
bool state_machine::answer_changes(const events_wait& asked, std::int64_t from) {
  const auto refuse = [&](error why) {
    host_.reply_now(asked.origin, std::move(why));
    return true;
  };
  const auto page = events_.read(store_, asked.asked, from, applied_revision_);
  if (!page) return refuse(page.error());
  auto events = protobuf::decode<watch_response>(page->message.view());
  if (!events) return refuse(damaged(log_name));
  stamp_reader stamps(store_);
  kv::changes_response told;
  std::vector<kv::key_change> of_revision;
  const auto finish_revision = [&] {
    // A txn may delete a key and put it again.
    if (of_revision.size() > 1) kv::leave_out_superseded(of_revision);
    std::move(of_revision.begin(), of_revision.end(), std::back_inserter(told.changes));
    of_revision.clear();
  };
  for (auto& event : events->events) {
    if (!kv::is_watched(*asked.changes, event.kv->key)) continue;
    const auto stamp = stamps.of(event.kv->mod_revision);
    if (!stamp) return refuse(stamp.error());
    // The position may be ahead of this replica, for example if it has come from a newer leader.
    if (*stamp <= asked.changes->after) continue;
    if (!of_revision.empty() && of_revision.back().modified != *stamp) finish_revision();
    of_revision.push_back(change_of(event, *stamp));
  }
  finish_revision();
  if (told.changes.empty() && !page->is_cut) return false;
  if (asked.changes->latest) kv::leave_out_superseded(told.changes);
  told.has_more = page->is_cut;
  const auto upto = page->is_cut ? stamps.of(page->upto) : store_.applied_stamp();
  if (!upto) return refuse(upto.error());
  told.upto = std::max(*upto, asked.changes->after);
  host_.reply_now(asked.origin, std::move(told));
  return true;
}

}  // namespace kahuna::etcd
