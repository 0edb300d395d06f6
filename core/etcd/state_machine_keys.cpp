// Kahuna's own operations on keys in etcd's key space. Their revisions are etcd's `mod_revision`.
#include <algorithm>
#include <limits>
#include <utility>

#include "core/api/request_route.hpp"
#include "core/etcd/state_machine.hpp"
#include "core/kv/mvcc/operations/operations.hpp"

namespace kahuna::etcd {

namespace {

// A key as operations see it.
std::optional<kv::version> version_for(const std::optional<key_value>& found) {
  if (!found) return std::nullopt;
  kv::version seen;
  seen.revision = found->mod_revision;
  seen.value = found->value;
  return seen;
}

// Shows keys by their own names, and values without the fields that are stored with them.
class plain_keys final : public kv::version_reader {
 public:
  explicit plain_keys(const kv::version_reader& stored) : stored_(stored) {}

  result<std::optional<kv::version>> latest(std::string_view key) const override {
    return plain(stored_.latest(stored_name(key)));
  }
  result<std::optional<kv::version>> at_revision(std::string_view key, std::int64_t revision) const override {
    return plain(stored_.at_revision(stored_name(key), revision));
  }
  std::optional<error> walk_range(const kv::key_walk& asked, const visitor& visit) const override {
    auto of_names = asked;
    // The index has only the size of the whole record.
    of_names.omits_values = false;
    of_names.range =
        asked.range.is_one_key() ? range_of_key(stored_name(asked.range.from)) : stored_range(asked.range.from, asked.range.to);
    std::optional<error> damage;
    const auto unread = stored_.walk_range(of_names, [&](std::string_view name, const kv::version* newest) {
      const auto key = key_of_stored(name.substr(key_prefix.size()));
      auto seen = plain(newest != nullptr ? std::optional(*newest) : std::nullopt);
      if (!seen) {
        damage = seen.error();
        return step{walk::stop, {}};
      }
      auto next = visit(key, *seen ? &**seen : nullptr);
      if (next.what == walk::skip_to) next.target = stored_name(next.target);
      return next;
    });
    if (asked.cut != nullptr && !asked.cut->empty()) *asked.cut = key_of_stored(asked.cut->substr(key_prefix.size()));
    return damage ? damage : unread;
  }

  static result<std::optional<kv::version>> plain(result<std::optional<kv::version>> stored) {
    if (!stored || !*stored || (*stored)->is_tombstone) return stored;
    auto value = key_value_of({}, **stored);
    if (!value) return damaged(key_prefix);
    (*stored)->value = std::move(value->value);
    return stored;
  }

 private:
  const kv::version_reader& stored_;
};

// The moment of a list that continues; 0: this is its first page.
timestamp view_of(const kv::operation& op) {
  return std::visit(
      [](const auto& request) -> timestamp {
        if constexpr (requires { request.view; })
          return request.view.visible;
        else
          return {};
      },
      op);
}

const error lost_view{errc::view_lost, "keys that the list needs were compacted while it was read; begin it again"};

// Returns a key's value as of a revision of the space. If the key was deleted, the answer has the deletion's revision and time.
// Compacted versions are not found.
kv::operation_response value_at(const kv::partition_store& store, const kv::get_request& asked) {
  const auto name = stored_name(asked.key);
  // Newer versions come first. The first one after this place is the newest up to the revision.
  const auto after = std::min(*asked.at_revision, std::numeric_limits<std::int64_t>::max() - 1) + 1;
  const auto seen = plain_keys::plain(first_after(store, {name, after, false}));
  if (!seen) return seen.error();
  if (!*seen || !(*seen)->is_tombstone) return kv::answer_from_history(*seen);
  return kv::get_response{.revision = (*seen)->revision, .modified = (*seen)->modified};
}

}  // namespace

template <class Request>
void state_machine::evaluate_key_write(const kv::partition_request& request, const Request& asked, instant now) {
  if (!host_.pass_persistent_write(request)) return;
  auto before = newest_.find(asked.key);
  if (!before) return host_.reply_now(request.origin, before.error());
  const auto stamp = host_.next_stamp({});
  auto decision = kv::evaluate(asked, version_for(*before), stamp);
  if (!decision.effect)
    return answer_unchanged(request, kv::result_of(request.sequence, decision), kv::answer_of(decision), now);

  key_change change{asked.key, std::nullopt, *before ? (*before)->lease : 0};
  if constexpr (std::is_same_v<Request, kv::set_request>) {
    const auto next = revision_ + 1;
    decision.response.revision = next;
    change.put = key_value{
        asked.key, *before ? (*before)->create_revision : next, next, *before ? (*before)->version + 1 : 1, asked.value.str(),
        0};
  }
  write({std::move(change)}, stamp);
  host_.propose_answer(request, kv::result_of(request.sequence, decision), kv::answer_of(decision));
}

template void state_machine::evaluate_key_write(const kv::partition_request&, const kv::set_request&, instant);
template void state_machine::evaluate_key_write(const kv::partition_request&, const kv::delete_request&, instant);

result<std::optional<kv::version>> state_machine::newest_version(std::string_view key) const {
  auto found = plain_keys(versions_).latest(key);
  if (found && *found && (*found)->is_tombstone) found->reset();
  return found;
}

void state_machine::evaluate_key_read(const kv::partition_request& request, instant now) {
  const auto asked_moment = kv::moment_read(request.op);
  const bool is_begun = asked_moment == timestamp{};
  const auto moment = is_begun ? view_of(request.op) : asked_moment;
  if (moment != timestamp{}) {
    if (auto early = host_.why_not_yet(moment)) return host_.reply_now(request.origin, std::move(*early));
    if (host_.awaits_moment(request, moment, now)) return;
    // Whether versions that the read needs were removed.
    if (const auto then = revision_at(moment); !then) {
      const bool is_lost = is_begun && then.error().code == errc::history_collected;
      return host_.reply_now(request.origin, is_lost ? lost_view : then.error());
    }
  }
  const plain_keys keys(versions_);
  const auto now_ms = unix_ms(host_.stamp());
  const auto answer = [&]() -> kv::operation_response {
    const auto* get = std::get_if<kv::get_request>(&request.op);
    const auto* exists = std::get_if<kv::exists_request>(&request.op);
    if (get != nullptr && get->at_revision) return value_at(store_, *get);
    if (get != nullptr || exists != nullptr) {
      const auto& key = get != nullptr ? get->key : exists->key;
      const auto found = moment != timestamp{} ? keys.latest_by(key, moment) : keys.latest(key);
      if (!found) return found.error();
      if (get != nullptr) return kv::evaluate(*get, *found, now_ms);
      return kv::evaluate(*exists, *found, now_ms);
    }
    const auto list = [&](const auto& asked) -> kv::operation_response {
      const kv::read_view view{moment != timestamp{} ? moment : store_.applied_stamp(), now_ms};
      auto page = kv::evaluate(asked, keys, view);
      if (!page) return page.error();
      return std::move(page->response);
    };
    if (const auto* bucket = std::get_if<kv::get_by_bucket_request>(&request.op)) return list(*bucket);
    return list(std::get<kv::scan_by_prefix_request>(request.op));
  }();
  host_.answer_when_certain(0, request.origin, answer, now);
}

}  // namespace kahuna::etcd
