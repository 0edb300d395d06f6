#include "client/shell/output/conditions.hpp"

#include <algorithm>
#include <type_traits>
#include <variant>

#include "client/shell/key_changes.hpp"
#include "client/shell/output/cluster_report.hpp"
#include "core/base/overloaded.hpp"
#include "messages/json/transactions.hpp"

namespace kahuna::shell {

namespace {

struct no_of {
  template <class Answer>
  bool operator()(const Answer& a) const {
    if constexpr (requires { a.is_done(); })
      return !a.is_done();
    else if constexpr (requires { a.is_found; })
      return !a.is_found;
    else
      return false;
  }
  bool operator()(const kv::release_response& r) const { return !r.is_unlocked; }
  bool operator()(const kv::relock_response& r) const { return !r.is_relocked; }
  bool operator()(const busy_answer&) const { return true; }
  bool operator()(const holders_answer& h) const { return h.holders.empty(); }
  bool operator()(const several_answer& s) const { return s.found() < s.keys.size(); }
  bool operator()(const delete_many_answer& d) const { return d.absent != 0; }
  bool operator()(const status_answer& s) const { return judge(s.overview).word != "healthy"; }
  bool operator()(const history_answer& h) const { return h.changes.empty(); }
  bool operator()(const script_answer& s) const {
    if (!s.is_done()) return !json::error_of(s.response);
    return s.response.status == kv::script_status::not_found || s.response.status == kv::script_status::not_set;
  }
};

}  // namespace

bool is_no(const outcome& what) { return std::visit(no_of{}, what); }

bool is_refusal(const request& asked, const outcome& what) {
  return std::visit(overloaded{
                        [](const busy_answer&) { return true; },
                        [](const kv::release_response& r) { return !r.is_unlocked; },
                        [](const kv::relock_response& r) { return !r.is_relocked; },
                        [](const status_answer& s) { return judge(s.overview).word == "impaired"; },
                        [](const undo_answer& u) {
                          return u.plan->differences.empty() ? u.plan->compared == 0 : u.has_changed && !u.is_written;
                        },
                        [&](const script_answer& s) {
                          return is_no(what) && (!s.is_done() || s.response.status == kv::script_status::not_set);
                        },
                        [&](const auto&) { return is_refused_write(asked, what); },
                    },
                    what);
}

bool lacks_consent(const request& asked, const outcome& what) {
  const auto* wanted = command_of<kv::undo_command>(asked);
  const auto* told = std::get_if<undo_answer>(&what);
  return wanted != nullptr && told != nullptr && !wanted->is_confirmed && !wanted->is_preview && !told->is_written &&
         !told->plan->differences.empty();
}

bool is_uncommitted(const outcome& what) {
  if (const auto* script = std::get_if<script_answer>(&what)) return !script->is_done() && is_no(what);
  return std::holds_alternative<atomic_answer>(what) && is_no(what);
}

bool has_one_value(const request& asked) {
  const auto* statement = std::get_if<kv::statement>(&asked);
  if (statement == nullptr) return false;
  const auto* list = std::get_if<kv::list_command>(&statement->what);
  return (list != nullptr && list->content == kv::list_content::count) ||
         std::holds_alternative<kv::get_request>(statement->what) || std::holds_alternative<kv::add_request>(statement->what) ||
         std::holds_alternative<kv::ttl_command>(statement->what) ||
         std::holds_alternative<kv::lock_command>(statement->what) ||
         std::holds_alternative<kv::script_command>(statement->what);
}

bool is_refused_write(const request& asked, const outcome& what) {
  const auto* deletion = std::get_if<kv::delete_response>(&what);
  if (deletion == nullptr || deletion->is_deleted || deletion->revision != kv::no_revision)
    return std::visit(
        [](const auto& a) {
          if constexpr (requires { a.is_done(); })
            return !a.is_done();
          else
            return false;
        },
        what);
  const auto* wanted = command_of<kv::delete_request>(asked);
  return wanted != nullptr && (wanted->if_value || wanted->if_revision.value_or(kv::no_revision) != kv::no_revision);
}

bool serves_nothing(const client::cluster_overview& overview) {
  return std::none_of(overview.partitions.begin(), overview.partitions.end(),
                      [](const auto& partition) { return partition.leader || partition.is_between_leaders; });
}

}  // namespace kahuna::shell
