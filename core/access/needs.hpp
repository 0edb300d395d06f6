// The rights that each request needs, one overload for each: a new operation, transaction step or command does not compile
// without one. docs/reference/operations.md has the table for users, messages/frame_table.hpp the rights for whole frames.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "core/access/access_command.hpp"
#include "core/access/access_record.hpp"
#include "core/api/request_summary.hpp"
#include "core/base/errc.hpp"
#include "core/routing/membership_command.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::access {

// One right, on a key or on a whole bucket or prefix.
struct need {
  right what = right::read;
  range_kind kind = range_kind::everything;
  std::string_view name{};  // into the request or its summary

  friend bool operator==(const need&, const need&) = default;
};

using needs = std::vector<need>;

// For requests that only nodes may send: no user has rights on reserved names.
inline constexpr need need_of_nodes{right::write, range_kind::prefix, routing::reserved_prefix};

// Compacting etcd's history needs `operate`, or a grant of `write` that names exactly this key, in which Kubernetes notes its
// compactions. A grant on a prefix is not enough, since a compaction also ends `undo` for other users' keys.
inline constexpr need need_to_compact{right::operate, range_kind::key, "compact_rev_key"};

// One or two needs, without an allocation.
class few_needs {
 public:
  constexpr few_needs() = default;
  constexpr few_needs(need one) : needs_{one}, count_(1) {}
  constexpr few_needs(need one, need other) : needs_{one, other}, count_(2) {}

  const need* begin() const { return needs_.data(); }
  const need* end() const { return needs_.data() + count_; }

 private:
  std::array<need, 2> needs_{};
  std::size_t count_ = 0;
};

few_needs needs_of_one(const kv::set_request& request);
few_needs needs_of_one(const kv::get_request& request);
few_needs needs_of_one(const kv::exists_request& request);
few_needs needs_of_one(const kv::delete_request& request);
few_needs needs_of_one(const kv::extend_request& request);
few_needs needs_of_one(const kv::add_request& request);
few_needs needs_of_one(const kv::get_by_bucket_request& request);
few_needs needs_of_one(const kv::scan_by_prefix_request& request);
few_needs needs_of_one(const kv::read_clock_request& request);
few_needs needs_of_one(const kv::mode_request& request);
few_needs needs_of_one(const kv::restore_request& request);
few_needs needs_of_one(const kv::changes_request& request);
few_needs needs_of_one(const kv::attach_request& request);
few_needs needs_of_one(const kv::renew_request& request);
few_needs needs_of_one(const kv::end_session_request& request);
few_needs needs_of_one(const kv::claim_request& request);
few_needs needs_of_one(const kv::release_request& request);
few_needs needs_of_one(const kv::relock_request& request);
few_needs needs_of_one(const kv::holders_request& request);
few_needs needs_of_one(const kv::require_request& request);
few_needs needs_of_one(const kv::locks_request& request);
few_needs needs_of_one(const kv::sessions_request& request);
few_needs needs_of_one(const kv::participant_request& request);
few_needs needs_of_one(const kv::etcd_watch_request& request);
few_needs needs_of_one(const kv::wanted_lock& lock);
few_needs needs_of_one(const kv::script_name& named);
few_needs needs_of_one(const kv::redis_key& named);
few_needs needs_of_one(const kv::named_range& named);
few_needs needs_of_one(kv::etcd_method method);
few_needs needs_of_one(const kv::commit_step& step);
few_needs needs_of_one(const kv::commit_with_receipt& step);
few_needs needs_of_one(const kv::rollback_step& step);

namespace detail {

template <class Visit>
struct need_visitor {
  const kv::request_summary& summary;
  Visit& visit;

  template <class Request>
    requires requires(const Request& request) { needs_of_one(request); }
  bool operator()(const Request& request) const {
    for (const auto& wanted : needs_of_one(request))
      if (!visit(wanted)) return false;
    return true;
  }
  bool operator()(const kv::lock_step& step) const { return std::ranges::all_of(step.locks, *this); }
  bool operator()(const kv::several_step& step) const { return of_all(step.operations); }
  bool operator()(const kv::write_and_commit_step& step) const { return of_all(step.writes); }
  bool operator()(const kv::run_and_commit_step& step) const { return of_all(step.operations); }
  bool operator()(const kv::script_step&) const { return std::ranges::all_of(summary.names, *this); }
  bool operator()(const kv::redis_step& step) const { return std::ranges::all_of(step.keys, *this); }
  bool operator()(const kv::transaction_request& request) const { return std::visit(*this, request.step); }
  bool operator()(const kv::etcd_write_request& request) const { return of_message(request.method); }
  bool operator()(const kv::etcd_read_request& request) const { return of_message(request.method); }

 private:
  bool of_message(kv::etcd_method method) const { return (*this)(method) && std::ranges::all_of(summary.ranges, *this); }
  template <class Operations>
  bool of_all(const Operations& operations) const {
    for (const auto& operation : operations)
      if (!std::visit(*this, operation)) return false;
    return true;
  }
};

}  // namespace detail

// Calls visit(const need&) until it returns false. Returns true if all were visited.
template <class Visit>
bool for_each_need(const kv::operation& op, const kv::request_summary& summary, Visit visit) {
  return std::visit(detail::need_visitor<Visit>{summary, visit}, op);
}

needs needs_of(const routing::membership_command& command);
needs needs_of(const access_command& command, std::string_view asker);

// Refuses a user other than an administrator that creates its own first login: a thief with a stolen certificate could use that
// login after the certificate's revocation. Changing a login is allowed.
std::optional<error> why_no_login(const access_command& command, const access_record& record);

}  // namespace kahuna::access
