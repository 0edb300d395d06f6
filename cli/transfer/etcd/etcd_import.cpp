// The import is a full restore whose backup is a running etcd. The revisions continue far above etcd's, and all earlier ones
// count as compacted, so a watcher that knows any revision of etcd is told to list again.
#include "cli/transfer/etcd/etcd_import.hpp"

#include <csignal>
#include <cstdlib>
#include <map>
#include <optional>

#include "cli/progress.hpp"
#include "cli/signals.hpp"
#include "cli/transfer/backup_commands.hpp"
#include "cli/transfer/etcd/etcd_server.hpp"
#include "cli/transfer/restore_writer.hpp"
#include "client/internal/answers.hpp"
#include "client/shell/cluster_mode.hpp"
#include "client/shell/etcd_reading.hpp"
#include "core/etcd/errors.hpp"
#include "core/etcd/evaluate.hpp"
#include "core/etcd/messages.hpp"
#include "persistence/backup/backup_file.hpp"
#include "persistence/backup/etcd_keys.hpp"

namespace kahuna::cli {

namespace {

// Two rounds are enough once etcd's clients have stopped, but the last of them may still be shutting down.
constexpr int import_rounds_max = 8;
constexpr std::string_view etcd_corruption = "etcd has raised the alarm CORRUPT, so its keys may be wrong";

class etcd_import {
 public:
  etcd_import(client::client& connection, const etcd_import_command& order, std::string password)
      : connection_(connection), order_(order), server_(order.server, std::move(password)) {}

  transfer_report run() {
    const auto first = server_.present();
    if (!first) return ended_by(with_advice(first.error()));
    // The URL may be that of the empty cluster itself, which would stop answering once it is closed.
    if (first->revision <= 1)
      return {order_.server.authority + " has never had a key, so there is nothing to import; check the URL", false};
    if (const auto doubt = check_alarms()) return {ended_by(*doubt).summary + "\nnothing was changed", false};
    const bool has_v2_keys = server_.shows_v2_keys();
    const auto modes = set_mode(connection_, {});
    if (!modes) return ended_by(modes.error());
    if (modes->front().standby.is_standby) return {"this cluster is a standby; import into a new, empty cluster", false};
    partitions_ = static_cast<std::uint32_t>(modes->size());
    if (auto refused =
            close_for_restore(connection_, *modes, "etcd can be imported only into an empty one; start a new cluster"))
      return *refused;
    // An interrupted restore has closed the cluster too.
    const auto own = connection_.scan_by_prefix("", {.limit = 1});
    if (own && !own->items.empty())
      return {"a restore into this cluster has not finished; repeat that command, or start a new cluster", false};
    auto done = own ? copy(*first) : ended_by(own.error());
    if (!done.is_complete)
      return {done.summary +
                  "\nthe cluster stays closed: repeat the command to continue, or open it as it is: cluster set mode open",
              false};
    if (const auto opened = set_mode(connection_, {.mode = kv::partition_mode::open, .forgets_history = true}); !opened)
      return {"everything is copied, but the cluster could not be opened: " + opened.error().message +
                  "; to open it: cluster set mode open",
              false};
    if (has_v2_keys)
      done.summary += "\netcd also has keys of its v2 API, which were not copied; keep etcd for the programs that use them";
    return done;
  }

 private:
  using lease_ttls = std::map<std::int64_t, std::int64_t>;

  std::optional<error> check_alarms() {
    const auto is_reported = server_.reports_corruption();
    if (!is_reported) return is_reported.error();
    is_corrupt_ = is_corrupt_ || *is_reported;
    if (!is_corrupt_ || order_.accepts_changes) return std::nullopt;
    return error{errc::aborted, std::string(etcd_corruption) + "; repair etcd, or accept this member's keys by adding: anyway"};
  }

  // Writes the differences until there are none: the last round is the check.
  transfer_report copy(etcd_server::state wanted) {
    for (int round = 0; round < import_rounds_max; ++round) {
      const auto is_equal = write_differences(wanted, round == 0 ? "copied" : "compared");
      if (signals_.is_raised()) return {"stopped", false};
      if (!is_equal) return ended_by(with_advice(is_equal.error()));
      auto leases = *is_equal ? copy_leases() : result<lease_ttls>(lease_ttls{});
      if (!leases) return ended_by(leases.error());
      const auto now = server_.present();
      if (!now) return ended_by(now.error());
      const auto is_current =
          order_.accepts_changes ? result<bool>(true) : follow_expiries(wanted.revision, now->revision, *leases);
      if (signals_.is_raised()) return {"stopped", false};
      if (!is_current) return ended_by(is_current.error());
      if (!order_.accepts_changes) wanted = *now;
      if (const auto doubt = check_alarms()) return ended_by(*doubt);
      if (*is_equal && *is_current)
        return {(is_corrupt_ ? std::string(etcd_corruption) + "\n" : "") +
                    number_of(static_cast<std::uint64_t>(wanted.keys), "key") + " and " + number_of(leases->size(), "lease") +
                    (is_corrupt_ ? " copied, but not verified" : " copied and verified") + ", as of etcd's revision " +
                    std::to_string(wanted.revision) +
                    (now->revision == wanted.revision ? "" : "; etcd has since reached " + std::to_string(now->revision)),
                true};
    }
    return {
        "etcd is still being written, so the copy is outdated; stop the programs that write to it, or accept the loss of their "
        "later "
        "writes by adding: anyway",
        false};
  }

  // Returns whether there were none.
  result<bool> write_differences(const etcd_server::state& wanted, const std::string& deed) {
    const auto now = connection_.read_clock();
    if (!now) return now.error();
    progress shown(deed, static_cast<std::uint64_t>(wanted.keys));
    const auto is_stopped = [this] { return signals_.is_raised(); };
    auto counted = [&, records = server_.records(wanted.revision),
                    count = std::uint64_t{0}]() mutable -> result<const kv::listed_key*> {
      if (is_stopped()) return error{errc::aborted, "stopped"};
      shown.update(count, count);
      ++count;
      return records();
    };
    restore_writer writes(connection_, partitions_, wanted.revision + backup::revisions_ahead, is_stopped);
    backup::difference_reader differences(backup::with_all_that_is_restored(counted),
                                          backup::with_all_that_is_restored(etcd_records(
                                              connection_, {kv::watched_kind::prefix, {}, kv::durability::etcd}, *now)),
                                          unix_ms(*now));
    bool is_equal = true;
    for (;;) {
      const auto next = differences.next();
      if (!next) return next.error();
      if (!*next) break;
      is_equal = false;
      if (const auto& key = (*next)->key(); key.size() > etcd::key_bytes_max)
        return error{errc::invalid_argument, "the key that begins with " + backup::printable(key.substr(0, 100)) +
                                                 " is longer than 4,096 bytes; delete it in etcd, or give it a shorter name"};
      if (!writes.add(backup::etcd_restored(**next))) break;
    }
    if (auto failure = writes.finish()) return std::move(*failure);
    return is_equal;
  }

  // Leases go on expiring after etcd's clients have stopped. If nothing else has happened between the revisions, ends these
  // leases in the copy and in `leases` too, and returns true.
  result<bool> follow_expiries(std::int64_t after, std::int64_t until, lease_ttls& leases) {
    const auto expired = server_.expiries(after, until);
    if (!expired) return expired.error();
    if (!*expired) return false;
    restore_writer writes(connection_, partitions_, after + backup::revisions_ahead, [this] { return signals_.is_raised(); });
    for (const auto& [lease, keys] : **expired)
      for (const auto& key : keys)
        if (!writes.add(kv::etcd_record{.key = key})) break;
    if (auto failure = writes.finish()) return std::move(*failure);
    for (const auto& [lease, keys] : **expired) {
      leases.erase(lease);
      // Keys are left if a client has deleted the others, and the lease has ended only after `until`.
      if (auto is_gone = revoke_if_empty(lease); !is_gone || !*is_gone) return is_gone;
    }
    return true;
  }

  // The leases of keys exist already. A client may also hold one that has no key yet. Returns all.
  result<lease_ttls> copy_leases() {
    auto leases = server_.leases();
    if (!leases) return leases;
    for (const auto& [id, ttl] : *leases) {
      const auto granted =
          ask(kv::etcd_write_request{kv::etcd_method::lease_grant, protobuf::encode(etcd::lease_grant_request{ttl, id})});
      if (!granted && etcd::failure_of(granted.error()) != etcd::failure::lease_exists) return granted.error();
    }
    // An earlier round or command may have copied leases that have ended since.
    const auto listed = ask(kv::etcd_read_request{kv::etcd_method::lease_leases, {}, 0, {}});
    if (!listed) return listed.error();
    const auto copied = protobuf::decode<etcd::lease_leases_response>(listed->message.view());
    if (!copied) return etcd::error_of(etcd::failure::malformed);
    for (const auto& lease : copied->leases)
      if (!leases->contains(lease.id))
        if (const auto is_gone = revoke_if_empty(lease.id); !is_gone) return is_gone.error();
    return leases;
  }

  // Returns false if the lease still has keys in the copy.
  result<bool> revoke_if_empty(std::int64_t lease) {
    const auto revoked =
        ask(kv::etcd_write_request{kv::etcd_method::lease_revoke, protobuf::encode(etcd::lease_request{lease})});
    if (revoked || etcd::failure_of(revoked.error()) == etcd::failure::lease_not_found) return true;
    if (etcd::failure_of(revoked.error()) == etcd::failure::not_all_keys_named) return false;
    return revoked.error();
  }

  result<kv::etcd_response> ask(const kv::operation& op) {
    return client::answer_as<kv::etcd_response>(
        client::wait_for<kv::operation_response>([&](auto done) { connection_.submit(op, std::move(done)); }));
  }

  static error with_advice(error why) {
    if (etcd::failure_of(why) == etcd::failure::request_too_large)
      why.message =
          "a value is too large for this cluster; restart its nodes with etcd's --max-request-bytes as their --max-value-size";
    else if (why.message.ends_with("user name is empty") || why.message.ends_with("etcdserver: permission denied"))
      why.message += "; name a user of etcd who may read all keys, by adding: user NAME";
    return why;
  }

  client::client& connection_;
  const etcd_import_command& order_;
  etcd_server server_;
  std::uint32_t partitions_ = 0;
  bool is_corrupt_ = false;  // as etcd has reported at some time
  const stop_signals signals_;
  // OpenSSL writes to a socket as to a file.
  const signal_handlers closed_socket_{{SIGPIPE}, SIG_IGN};
};

}  // namespace

transfer_report import_etcd(client::client& connection, const etcd_import_command& order) {
  const char* password = std::getenv("ETCDCTL_PASSWORD");
  if (!order.server.user.empty() && password == nullptr)
    return {"the password of etcd's user is missing; set ETCDCTL_PASSWORD", false};
  return etcd_import(connection, order, password != nullptr ? password : "").run();
}

}  // namespace kahuna::cli
