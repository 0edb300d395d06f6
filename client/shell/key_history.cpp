#include "client/shell/key_history.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/internal/answers.hpp"
#include "core/base/refusals.hpp"

namespace kahuna::shell {

namespace {

constexpr timestamp beginning{1};

// The part of a key's history that has the wanted changes. Reading from the first change on would take long for a key that was
// set a million times.
struct part {
  timestamp after = beginning;
  timestamp until{};      // 0: up to now
  bool is_empty = false;  // the wanted changes are no longer kept
};

result<part> find_part(client::client& connection, const kv::history_command& wanted) {
  part found;
  const auto limit = static_cast<std::int64_t>(wanted.limit);
  std::optional<std::int64_t> last;
  if (wanted.before) {
    const auto next = connection.get({.key = wanted.key, .at_revision = *wanted.before});
    if (!next) return next.error();
    if (next->is_found) {
      found.until = next->modified;
      last = *wanted.before - 1;
    }
  }
  if (!last) {
    const auto now = connection.exists({.key = wanted.key, .with_last_revision = true});
    if (!now) return now.error();
    found.is_empty = now->revision != kv::no_revision && wanted.before && now->revision >= *wanted.before;
    if (found.is_empty) return found;
    last = now->revision;
  }
  if (*last < limit) return found;
  const auto then = connection.get({.key = wanted.key, .at_revision = *last - limit});
  if (!then) return then.error();
  if (then->is_found) found.after = then->modified;
  return found;
}

// The changes that were read so far, oldest first.
struct change_list {
  std::optional<error> add(std::vector<kv::key_change> more, timestamp until) {
    for (auto& change : more) {
      if (until != timestamp{} && change.modified > until) continue;
      if (meter != nullptr)
        if (auto why = meter->add(change.key, change.value.view())) return why;
      all.push_back(std::move(change));
    }
    return std::nullopt;
  }

  result_meter* meter = nullptr;
  std::vector<kv::key_change> all{};
};

// Reads the changes of a part page by page. Error: history_collected, as for a watch.
result<std::vector<kv::key_change>> read_part(client::client& connection, const std::string& key, const part& wanted,
                                              result_meter* meter) {
  change_list changes{meter};
  const bool is_up_to_now = wanted.until == timestamp{};
  kv::changes_request asked{.name = key, .after = wanted.after, .until = wanted.until};
  for (bool has_more = true; is_up_to_now ? has_more : asked.after < wanted.until;) {
    auto page = client::answer_as<kv::changes_response>(
        client::wait_for<kv::operation_response>([&](auto done) { connection.submit(asked, std::move(done)); }));
    if (!page) return page.error();
    if (page->oldest != timestamp{}) return changes_collected(page->oldest);
    if (auto why = changes.add(std::move(page->changes), wanted.until)) return std::move(*why);
    if (!is_up_to_now && page->upto <= asked.after)
      return error{errc::unavailable, "a transaction that writes " + escape_text(key) + " is undecided; retry"};
    has_more = page->has_more && page->upto > asked.after;
    asked.after = std::max(asked.after, page->upto);
  }
  if (!is_up_to_now) return std::move(changes.all);
  // A watch also waits for what was acknowledged, and is held back by a transaction.
  auto rest = connection.watch({.key = key, .after = client::watch_position(asked.after)}).sync();
  if (!rest) return rest.error();
  if (auto why = changes.add(std::move(rest->changes), {})) return std::move(*why);
  return std::move(changes.all);
}

// A key may have kept revisions from before its partition's changes are complete. Appends those to the changes, which are
// newest first.
outcome with_older_revisions(client::client& connection, const kv::history_command& wanted, history_answer told,
                             result_meter* meter) {
  std::int64_t next = kv::no_revision;
  if (!told.changes.empty()) {
    next = told.changes.back().revision - (told.changes.back().kind == kv::change_kind::set ? 1 : 0);
  } else {
    const auto now = connection.exists({.key = wanted.key, .with_last_revision = true});
    if (!now) return now.error();
    next = now->revision != kv::no_revision ? now->revision : wanted.before.value_or(kv::no_revision);
    if (wanted.before) next = std::min(next, *wanted.before - 1);
  }
  for (told.has_more = false; next >= 0; --next) {
    auto found = connection.get({.key = wanted.key, .at_revision = next});
    if (!found) return found.error();
    if (!found->is_found) break;
    told.has_more = told.changes.size() == wanted.limit;
    if (told.has_more) break;
    if (meter != nullptr)
      if (auto why = meter->add(wanted.key, found->value.view())) return std::move(*why);
    auto& change = told.changes.emplace_back();
    change.kind = kv::change_kind::set;
    change.key = wanted.key;
    change.revision = next;
    change.value = std::move(found->value);
    change.expires_at_ms = found->expires_at_ms;
    change.modified = found->modified;
  }
  return told;
}

// Keys of etcd's clients have the revisions of their whole key space. A read at such a revision finds the key's last change up
// to it.
outcome read_history_in_etcd(client::client& connection, const kv::history_command& wanted, result_meter* meter) {
  history_answer told;
  auto next = wanted.before ? *wanted.before - 1 : std::numeric_limits<std::int64_t>::max();
  while (next > 0) {
    auto found = connection.get({.key = wanted.key, .space = wanted.space, .at_revision = next});
    if (!found) return found.error();
    if (found->revision == kv::no_revision) break;
    told.has_more = told.changes.size() == wanted.limit;
    if (told.has_more) break;
    if (meter != nullptr)
      if (auto why = meter->add(wanted.key, found->value.view())) return std::move(*why);
    kv::key_change change;
    change.kind = found->is_found ? kv::change_kind::set : kv::change_kind::deleted;
    change.key = wanted.key;
    change.revision = found->revision;
    change.value = std::move(found->value);
    change.modified = found->modified;
    told.changes.push_back(std::move(change));
    next = found->revision - 1;
  }
  return told;
}

outcome read_kept_changes(client::client& connection, const kv::history_command& wanted, result_meter* meter) {
  auto found = find_part(connection, wanted);
  if (!found) return found.error();
  if (found->is_empty) return history_answer{};
  for (bool is_collected = false;; is_collected = true) {
    auto changes = read_part(connection, wanted.key, *found, meter);
    if (changes) {
      if (wanted.before) std::erase_if(*changes, [&](const auto& change) { return change.revision >= *wanted.before; });
      const bool is_cut = changes->size() > wanted.limit;
      if (is_cut) changes->erase(changes->begin(), changes->end() - static_cast<std::ptrdiff_t>(wanted.limit));
      std::reverse(changes->begin(), changes->end());
      if (is_collected && !is_cut) return with_older_revisions(connection, wanted, {std::move(*changes)}, meter);
      const bool has_more = !changes->empty() && (is_cut || found->after != beginning);
      return history_answer{std::move(*changes), has_more};
    }
    const auto oldest = changes.error().code == errc::history_collected ? oldest_position_in(changes.error()) : timestamp{};
    if (oldest <= found->after) return changes.error();
    found->after = oldest;
    if (found->until != timestamp{} && found->until <= found->after) return with_older_revisions(connection, wanted, {}, meter);
  }
}

}  // namespace

outcome read_history(client::client& connection, const kv::history_command& wanted, result_meter* meter) {
  if (wanted.space == kv::durability::etcd) return read_history_in_etcd(connection, wanted, meter);
  auto found = read_kept_changes(connection, wanted, meter);
  auto* told = std::get_if<history_answer>(&found);
  if (told == nullptr || wanted.before || told->changes.empty() || told->changes.front().kind != kv::change_kind::set)
    return found;
  // A revision can be kept for longer than the deletion after it, and would then pass for the present value.
  const auto now = connection.exists({.key = wanted.key});
  if (!now) return now.error();
  if (!now->is_found)
    told->note = escape_text(wanted.key) + " does not exist now; it was deleted or has expired after the latest change shown";
  return found;
}

}  // namespace kahuna::shell
