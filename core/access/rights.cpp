#include "core/access/rights.hpp"

#include <algorithm>
#include <utility>

#include "core/base/key_range.hpp"
#include "core/routing/internal_keys.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::access {

// Named, because rights::contents has members of these types and is visible outside this file.
namespace judging {

// The start of a key range: a key, a prefix, or a bucket's name and a '/', compared without joining them.
struct beginning {
  std::string_view name;
  bool has_slash = false;

  std::size_t size() const { return name.size() + (has_slash ? 1 : 0); }
};

// As text.compare(), without building the other string.
inline int compare(std::string_view text, const beginning& other) {
  if (const int order = text.substr(0, other.name.size()).compare(other.name); order != 0) return order;
  const auto rest = text.substr(other.name.size());
  return rest.compare(other.has_slash ? "/" : "");
}

inline bool starts_with(std::string_view text, const beginning& with) {
  return text.size() >= with.size() && compare(text.substr(0, with.size()), with) == 0;
}

// A bucket without its nested buckets is not a range.
struct reach {
  std::vector<key_range> ranges;     // sorted and disjoint
  std::vector<std::string> buckets;  // sorted

  void add(const grant& given) {
    switch (given.kind) {
      case range_kind::everything:
        ranges.push_back({});
        break;
      case range_kind::key:
        ranges.push_back(range_of_key(given.name));
        break;
      case range_kind::bucket:
        buckets.push_back(given.name);
        break;
      case range_kind::prefix:
        ranges.push_back(range_of_prefix(given.name));
        break;
    }
  }

  void finish() {
    std::sort(buckets.begin(), buckets.end());
    std::sort(ranges.begin(), ranges.end(), [](const key_range& a, const key_range& b) { return a.from < b.from; });
    std::vector<key_range> apart;
    for (auto& next : ranges) {
      if (apart.empty() || (!apart.back().to.empty() && apart.back().to < next.from))
        apart.push_back(std::move(next));
      else if (!apart.back().to.empty() && (next.to.empty() || next.to > apart.back().to))
        apart.back().to = std::move(next.to);
    }
    ranges = std::move(apart);
  }

  const key_range* range_at(const beginning& start) const {
    const auto after = std::upper_bound(ranges.begin(), ranges.end(), start,
                                        [](const beginning& s, const key_range& range) { return compare(range.from, s) > 0; });
    return after == ranges.begin() ? nullptr : &*std::prev(after);
  }
  bool has_key(std::string_view key) const {
    const auto* range = range_at({key});
    if (range != nullptr && range->contains(key)) return true;
    const auto bucket = routing::bucket_of(key);
    return !bucket.empty() && has_bucket(bucket);
  }
  bool has_bucket(std::string_view bucket) const {
    return std::binary_search(buckets.begin(), buckets.end(), bucket, std::less<>());
  }
  // The range must end after the last name with this start.
  bool has_all_that_start_with(const beginning& start) const {
    const auto* range = range_at(start);
    return range != nullptr && (range->to.empty() || (compare(range->to, start) > 0 && !starts_with(range->to, start)));
  }

  bool has(const need& wanted) const {
    switch (wanted.kind) {
      case range_kind::everything:
        return has_all_that_start_with({""});
      case range_kind::key:
        return has_key(wanted.name);
      case range_kind::bucket:
        return has_bucket(wanted.name) || has_all_that_start_with({wanted.name, true});
      case range_kind::prefix:
        return has_all_that_start_with({wanted.name});
    }
    return false;
  }
};

}  // namespace judging

namespace {

// Allows the whole bucket of a key, since neighbouring keys are usually written too.
grant grant_for(const need& wanted) {
  if (wanted == need_to_compact) return {right::write, wanted.kind, std::string(wanted.name)};
  // All channels of the Redis port are in one bucket.
  if (wanted.name.starts_with(routing::channel_bucket)) return {wanted.what, range_kind::prefix, std::string(wanted.name)};
  const auto slash = wanted.name.rfind('/');
  if (wanted.kind == range_kind::key && slash != std::string_view::npos)
    return {wanted.what, range_kind::prefix, std::string(wanted.name.substr(0, slash + 1))};
  return {wanted.what, wanted.kind, std::string(wanted.name)};
}

std::string deed_of(const need& wanted) {
  switch (wanted.what) {
    case right::observe:
      return "see the state of the cluster";
    case right::operate:
      if (wanted == need_to_compact) return "compact the history of etcd's keys";
      return "change members, leaders and settings of the cluster";
    case right::admin:
      return "change or see other users and their rights";
    case right::read:
    case right::write:
      break;
  }
  const auto deed = std::string(text_of(wanted.what)) + ' ';
  if (wanted.kind == range_kind::everything) return deed + "all keys";
  return deed +
         (wanted.kind == range_kind::bucket   ? "bucket "
          : wanted.kind == range_kind::prefix ? "prefix "
                                              : "") +
         word_of(wanted.name);
}

error denied(std::string message) { return {errc::permission_denied, std::move(message)}; }

bool is_reserved(const need& wanted) { return wanted.name.starts_with(routing::reserved_prefix); }

}  // namespace

error refusal_of(std::string_view user, const need& wanted) {
  if (wanted == need_of_nodes) return denied("only nodes of the cluster may send this request");
  if (is_reserved(wanted))
    return denied("names that start with " + std::string(routing::reserved_prefix) + " are the cluster's own; use another one");
  const std::string name(user);
  return denied(name + " may not " + deed_of(wanted) + ": an administrator can allow it with \"grant " +
                text_of(grant_for(wanted)) + " to " + name + '"');
}

struct rights::contents {
  std::string user{};
  std::string why_none{};  // the reason if the user has no rights at all
  bool is_open = false;
  judging::reach read{};
  judging::reach write{};
  bool may_observe = false;
  bool may_operate = false;
  bool may_compact = false;
  bool may_administrate = false;
  std::uint64_t lost_at_ms = 0;

  void add(const grant& given) {
    switch (given.what) {
      case right::read:
        return read.add(given);
      case right::write:
        may_compact |= given.kind == need_to_compact.kind && given.name == need_to_compact.name;
        return write.add(given);
      case right::observe:
        may_observe = true;
        return;
      case right::operate:
        may_operate = true;
        return;
      case right::admin:
        may_administrate = true;
        return;
    }
  }
};

rights rights::of(const access_record& record, std::string_view name) {
  auto found = std::make_shared<contents>();
  found->user = name;
  const auto* user = name == administrator ? nullptr : find_user(record, name);
  if (name == administrator) {
    for (const auto what : {right::read, right::write, right::observe, right::operate, right::admin}) found->add({what});
  } else if (user == nullptr) {
    found->why_none = "there is no user " + word_of(name) + ": an administrator can add one with \"user add NAME\"";
  } else {
    found->lost_at_ms = user->lost_at_ms;
    if (user->is_disabled) {
      found->why_none =
          "user " + user->name + " is disabled: an administrator can enable it with \"user enable " + user->name + '"';
    } else {
      for (const auto& given : user->grants) found->add(given);
      for (const auto& name_of_role : user->roles)
        if (const auto* role = find_role(record, name_of_role))
          for (const auto& given : role->grants) found->add(given);
    }
  }
  found->read.finish();
  found->write.finish();
  rights made;
  made.contents_ = std::move(found);
  return made;
}

rights rights::of_node(std::string_view name) {
  auto found = std::make_shared<contents>();
  found->user = "node " + std::string(name);
  found->may_observe = true;
  for (const auto what : {right::read, right::write})
    for (const auto prefix : routing::internal_prefixes) found->add({what, range_kind::prefix, std::string(prefix)});
  rights made;
  made.contents_ = std::move(found);
  return made;
}

rights rights::all() {
  auto found = std::make_shared<contents>();
  found->is_open = true;
  rights made;
  made.contents_ = std::move(found);
  return made;
}

bool rights::may(const need& wanted) const {
  if (!contents_) return false;
  // Validation refuses requests that are forbidden even on an open node.
  if (contents_->is_open) return true;
  switch (wanted.what) {
    case right::read:
      return !is_reserved(wanted) && contents_->read.has(wanted);
    case right::write:
      return !is_reserved(wanted) && contents_->write.has(wanted);
    case right::observe:
      return contents_->may_observe;
    case right::operate:
      return contents_->may_operate || (contents_->may_compact && wanted == need_to_compact);
    case right::admin:
      return contents_->may_administrate;
  }
  return false;
}

error rights::refuse(const need& wanted) const {
  if (!contents_) return denied("not logged in: give a certificate, or a user and a password");
  if (!contents_->why_none.empty()) return denied(contents_->why_none);
  if (contents_->user.starts_with("node "))
    return denied(contents_->user + " may only see the state of the cluster: use the certificate of a user");
  return refusal_of(contents_->user, wanted);
}

std::optional<need> rights::first_lacking(const kv::operation& op, const kv::request_summary& summary) const {
  std::optional<need> lacking;
  for_each_need(op, summary, [&](const need& wanted) {
    if (!may(wanted)) lacking = wanted;
    return !lacking;
  });
  return lacking;
}

std::optional<error> rights::refusal(const needs& wanted) const {
  for (const auto& one : wanted)
    if (!may(one)) return refuse(one);
  return std::nullopt;
}

bool rights::may_write_nothing() const {
  return !contents_ || (!contents_->is_open && contents_->write.ranges.empty() && contents_->write.buckets.empty());
}

std::uint64_t rights::lost_at_ms() const { return contents_ ? contents_->lost_at_ms : 0; }

}  // namespace kahuna::access
