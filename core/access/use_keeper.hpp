// Collects the uses of secrets on all nodes, and stores them in partition 0. Owned by the cluster actor of every node.
//
// A node tells all others what it knows when it has seen a new use, and repeats that now and then, because a message may be
// lost. The leader of partition 0 stores what it knows whenever that differs from what is stored.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "core/access/secret_uses.hpp"
#include "core/base/time.hpp"
#include "core/routing/membership/record_driver.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::access {

// Names of users, each with the time that identifies a password or secret (user::has_login_of).
using used_logins = std::set<std::pair<std::string, std::uint64_t>>;

class use_keeper {
 public:
  static constexpr std::chrono::seconds repeat_interval{10};  // of reports, and of unanswered reads and writes
  static constexpr auto silent_after = 3 * repeat_interval;

  struct ready {
    bool is_report_due = false;  // send known() to all nodes
    bool is_read_wanted = false;
    std::optional<std::int64_t> replaced_revision{};  // write known() in place of this revision
  };

  // `used`: the logins that this node has seen in use since the last call. `now_ms`: Unix time.
  ready advance(const access_record& record, const used_logins& used, std::uint64_t now_ms, instant now);
  void on_report(node_id peer, const secret_uses& reported, instant now);
  void on_leadership(bool is_leading);
  void on_answer(const routing::record_news<secret_uses>& answer, std::uint64_t now_ms);

  const secret_uses& known() const { return known_; }
  // Whether this node leads partition 0, and known() includes what was stored there.
  bool has_stored_uses() const { return has_read_; }
  bool is_silent(node_id peer, instant now) const;

 private:
  secret_uses known_;
  std::optional<instant> reported_at_;
  std::map<node_id, instant> heard_at_;

  bool is_leading_ = false;
  bool has_read_ = false;
  secret_uses stored_;                    // or being written
  std::optional<std::int64_t> revision_;  // of `stored_`; missing until a read or write has succeeded
  std::optional<instant> asked_at_;       // of the read or write under way
};

}  // namespace kahuna::access
