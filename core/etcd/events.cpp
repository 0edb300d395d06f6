#include "core/etcd/events.hpp"

#include <utility>

namespace kahuna::etcd {

namespace {

// Of a page, unless a single revision has more, and the request has no position.
constexpr std::size_t page_events_max = 2'000, page_event_bytes_max = 1 << 20;
constexpr std::size_t revisions_looked_at_max = 20'000;
// For a request without a position: further previous values are left out.
constexpr std::size_t previous_bytes_max = 2 << 20;

class page_writer {
 public:
  page_writer(const kv::partition_store& store, const kv::etcd_watch_request& asked, std::int64_t from)
      : store_(store), asked_(asked), range_(range_of(asked.first, asked.range_end)), page_{.upto = from - 1} {}

  // A revision is split only if it is the first one of the page, and the watch can ask for the rest.
  std::optional<error> add(std::int64_t revision, const log_revision& changed) {
    const auto bytes_before = message_.size();
    const std::size_t first = revision == asked_.from && asked_.position != 0 ? asked_.position - 1 : 0;
    for (auto at = first; at < changed.changes.size(); ++at) {
      const auto& change = changed.changes[at];
      if (change.is_delete ? asked_.without_deletes : asked_.without_puts) continue;
      if (!range_.contains(change.key)) continue;
      if (is_full() && (asked_.position != 0 || bytes_before != 0)) {
        page_.is_cut = true;
        if (bytes_before == 0)
          page_.position = static_cast<std::uint32_t>(at + 1);
        else
          message_.resize(bytes_before);
        return std::nullopt;
      }
      // An error may be a miss of a read_attempt. So as many events again are tried, to have their versions fetched together.
      if (auto damage = add(revision, change); damage && !damage_) {
        damage_ = std::move(damage);
        tries_left_ = events_ + 1;
      } else if (damage_ && --tries_left_ == 0) {
        return damage_;
      }
    }
    page_.upto = revision;
    return std::nullopt;
  }

  bool is_full() const { return events_ >= page_events_max || message_.size() >= page_event_bytes_max; }

  bool is_cut() const { return page_.is_cut; }

  result<events_page> take() {
    if (damage_) return *damage_;
    page_.message = std::move(message_);
    return std::move(page_);
  }

 private:
  std::optional<error> add(std::int64_t revision, const logged_change& change) {
    event told;
    told.type = change.is_delete ? event_type::deleted : event_type::put;
    if (change.is_delete) {
      told.kv = key_value{.key = change.key, .mod_revision = revision};
    } else {
      const auto name = stored_name(change.key);
      const auto stored = store_.at_revision(name, revision);
      if (!stored) return stored.error();
      if (*stored) told.kv = key_value_of(change.key, **stored);
      if (!told.kv) return damaged(name);
    }
    const bool is_new = !change.is_delete && told.kv->create_revision == revision;
    if (asked_.with_previous && !is_new) {
      auto previous = value_before(store_, change.key, revision);
      if (!previous) return previous.error();
      if (*previous && (asked_.position != 0 || previous_bytes_ + (*previous)->value.size() <= previous_bytes_max)) {
        previous_bytes_ += (*previous)->value.size();
        told.prev_kv = std::move(*previous);
      }
    }
    ++events_;
    protobuf::writer to(message_);
    to(11, "events", std::optional(std::move(told)));
    return std::nullopt;
  }

  const kv::partition_store& store_;
  const kv::etcd_watch_request& asked_;
  const key_range range_;
  events_page page_;
  std::string message_;
  std::size_t events_ = 0;
  std::size_t previous_bytes_ = 0;
  std::optional<error> damage_;
  std::size_t tries_left_ = 0;  // after an error
};

result<events_page> events_between(const kv::partition_store& store, const kv::etcd_watch_request& asked, std::int64_t from,
                                   std::int64_t upto) {
  const change_log log(store);
  page_writer page(store, asked, from);
  std::size_t looked_at = 0;
  // A watch usually continues at the beginning of a record, which is found without a cursor.
  auto record = log.beginning_at(from);
  if (record && !*record) record = log.containing(from);
  for (auto revision = from; revision <= upto;) {
    if (!record) return record.error();
    if (!*record) return damaged(log_name);
    for (; revision < (*record)->next() && revision <= upto; ++revision, ++looked_at) {
      if (page.is_full() || looked_at == revisions_looked_at_max) {
        auto cut = page.take();
        if (cut) cut->is_cut = true;
        return cut;
      }
      if (const auto damage = page.add(revision, (*record)->revisions[static_cast<std::size_t>(revision - (*record)->first)]))
        return *damage;
      if (page.is_cut()) return page.take();
    }
    if (revision <= upto) record = log.beginning_at(revision);
  }
  auto whole = page.take();
  if (whole) whole->upto = std::max(upto, from - 1);
  return whole;
}

}  // namespace

result<events_page> last_events::read(const kv::partition_store& store, const kv::etcd_watch_request& asked, std::int64_t from,
                                      std::int64_t upto) {
  // Such a position refers to the request's own first revision.
  if (asked.position > 1) return events_between(store, asked, from, upto);
  auto selection = asked;
  selection.from = from;
  selection.until = 0;
  selection.wait_ms = 0;
  selection.watch = 0;
  if (known_ && known_->selection == selection && known_->upto == upto) return known_->page;
  forget();
  auto page = events_between(store, selection, from, upto);
  if (page) known_ = {std::move(selection), upto, *page};
  return page;
}

}  // namespace kahuna::etcd
