// The import reads Redis three times: to check all keys before it writes any, to copy them, and to compare the copy. Reading
// takes little time compared with writing, and nothing has to be kept in between.
#include "cli/transfer/redis/redis_import.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <functional>
#include <utility>

#include "cli/progress.hpp"
#include "cli/signals.hpp"
#include "cli/transfer/backup_commands.hpp"
#include "cli/transfer/bulk_writer.hpp"
#include "cli/transfer/import_tracker.hpp"
#include "cli/transfer/redis/copy_comparison.hpp"
#include "cli/transfer/redis/redis_server.hpp"
#include "client/internal/answers.hpp"
#include "client/shell/cluster_mode.hpp"
#include "client/shell/language/text_lists.hpp"
#include "client/shell/output/output.hpp"
#include "core/redis/storage.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::cli {

namespace {

class redis_import {
 public:
  redis_import(client::client& connection, const redis_import_command& order, std::string password)
      : connection_(connection), order_(order), login_{order.server, std::move(password)} {}

  transfer_report run() {
    auto failure = prepare();
    if (!failure) failure = for_each_database(&redis_import::check);
    if (failure) return {why_ended(*failure) + "\nnothing was changed", false};
    if (unsupported_ != 0 && !order_.omits_unsupported)
      return {"Kahuna cannot store " + with_commas(unsupported_) + " of " + number_of(checked_, "key") +
                  "; change or delete them in Redis, or leave them out by adding: without unsupported\nnothing was changed",
              false};
    if (order_.is_preview || checked_ == 0)
      return {after_doubts(number_of(checked_ - unsupported_, "key") +
                           (order_.is_preview ? " would be imported" : " found in Redis") + left_out(unsupported_) +
                           "; nothing was changed"),
              true};
    failure = for_each_database(&redis_import::copy);
    if (!failure) failure = for_each_database(&redis_import::compare);
    if (failure) return {why_ended(*failure) + "\nthe copy may be incomplete; repeat the command", false};
    return report();
  }

 private:
  using steady_time = std::chrono::steady_clock::time_point;
  using pass = std::optional<error> (redis_import::*)(const redis_selection&);

  struct compared_database {
    std::string counts{};
    std::string remarks{};
  };

  transfer_report report() const {
    std::vector<std::string> lines;
    const auto* verdict = server_->watch().doubts().empty() ? " copied and verified" : " copied, but not verified";
    for (const auto& database : compared_) lines.push_back(database.counts + verdict + database.remarks);
    bool differs = has_differences_;
    for (const auto& [number, database] : server_->watch().latest().databases) {
      if (order_.database || std::ranges::count(databases_, number, &redis_selection::number) != 0) continue;
      lines.push_back("database " + std::to_string(number) + ": not copied, because it was empty when the import began");
      differs = true;
    }
    if (differs && !order_.accepts_doubts)
      lines.push_back(std::string("the copy differs from Redis; stop the programs that write to either store") +
                      (is_into_cache() ? ", make sure that the cache has room for all keys" : "") +
                      ", and repeat the command, or accept the differences by adding: anyway");
    return {after_doubts(joined(lines, "\n")), !differs || order_.accepts_doubts};
  }

  std::string after_doubts(std::string summary) const {
    auto lines = server_->watch().doubts();
    lines.push_back(std::move(summary));
    return joined(lines, "\n");
  }

  std::optional<error> prepare() {
    const auto bounds = read_bounds();
    if (!bounds) return bounds.error();
    server_.emplace(login_, *bounds, order_.accepts_doubts, [this] { return signals_.is_raised(); });
    if (auto failure = server_->inspect()) return failure;
    if (server_->watch().latest().is_in_cluster)
      say("this server has only a part of the keys of a Redis Cluster; import each of its primaries");
    if (!order_.is_preview && server_->watch().awaits_primary()) {
      say("this Redis is a replica; waiting until it hears from its primary");
      if (auto failure = server_->await_primary()) return failure;
    }
    auto found = server_->watch().latest().databases;
    if (order_.database) found = {{*order_.database, found[*order_.database]}};
    for (const auto& [number, database] : found) {
      // Only `into` leads to a cache, because its keys can be lost.
      const auto into = order_.into.value_or(static_cast<std::uint8_t>(number));
      if (!order_.into && (!redis::is_database(number) || redis::space_of(into) != kv::durability::persistent))
        return error{errc::invalid_argument, "Redis's database " + std::to_string(number) +
                                                 " has no durable counterpart in Kahuna; name one database in the URL, and add "
                                                 "for this one: into DATABASE"};
      databases_.push_back({number, database, order_.prefix, into, *bounds});
      // The comparison needs the right to read.
      const auto first = connection_.scan_by_prefix(redis::stored_key(into, order_.prefix), {redis::space_of(into), 1});
      if (!first) return first.error();
    }
    return std::nullopt;
  }

  // The cluster tells its limit only to a user who may read all keys.
  result<kv::limits> read_bounds() {
    const auto mode = change_mode(connection_, {});
    if (mode) return kv::limits{mode->value_bytes_max};
    if (mode.error().code == errc::permission_denied) return kv::limits{};
    return mode.error();
  }

  std::optional<error> for_each_database(pass work) {
    for (const auto& database : databases_)
      if (auto failure = (this->*work)(database)) return failure;
    return std::nullopt;
  }

  // Calls `take` for each key until it returns false.
  std::optional<error> read(const redis_selection& from, progress& shown, const std::function<bool(redis_entry&)>& take) {
    std::uint64_t count = 0;
    const auto failure = server_->read(from, [&](std::vector<redis_entry> batch) {
      count += batch.size();
      shown.update(count, count);
      return !signals_.is_raised() && std::ranges::all_of(batch, take);
    });
    return signals_.is_raised() ? error{errc::aborted, "stopped"} : failure;
  }

  std::optional<error> check(const redis_selection& from) {
    constexpr std::uint64_t told_max = 20;
    constexpr std::size_t name_bytes_shown = 200;
    progress shown("checked", total_of(from));
    return read(from, shown, [&](const redis_entry& key) {
      ++checked_;
      if (key.obstacle.empty() || (++unsupported_ > told_max + 1 && !order_.is_preview)) return true;
      shown.clear();
      const auto name = escape_text(key.name.substr(0, name_bytes_shown)) + (key.name.size() > name_bytes_shown ? "…" : "");
      say(unsupported_ <= told_max || order_.is_preview ? name_of(from) + ", key " + name + ": " + key.obstacle
                                                        : "there are more such keys; to list all, add: preview");
      return true;
    });
  }

  // Single writes are sent many at a time, and the leaders commit them in groups. A transaction for each batch would need
  // locks and two phases in a cluster with several logs.
  std::optional<error> copy(const redis_selection& from) {
    if (auto failure = read_cluster_clock()) return failure;
    progress shown("copied", total_of(from));
    bulk_writer writer(connection_, import_tracker::lines_max, import_tracker::bytes_max,
                       [this] { return signals_.is_raised(); });
    const auto unread = read(from, shown, [&](redis_entry& key) {
      const auto bytes = key.name.size() + key.stored.size();
      return !key.obstacle.empty() || writer.submit(write_of(from.into, key), bytes, [](const kv::operation_response&) {});
    });
    const auto unwritten = writer.finish();
    return unwritten ? unwritten : unread;
  }

  // A durable key gets the time of its expiry, so that a retry does not prolong its life. An ephemeral key cannot.
  kv::set_request write_of(std::uint8_t database, const redis_entry& key) const {
    kv::set_request write{
        .key = redis::stored_key(database, key.name), .value = key.stored, .space = redis::space_of(database)};
    if (!key.expiry) return write;
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(key.expiry->latest - std::chrono::steady_clock::now());
    if (write.space == kv::durability::persistent)
      write.restored = kv::restored_version{0, cluster_ms(key.expiry->latest)};
    else
      write.expires = std::chrono::milliseconds(std::max<std::int64_t>(left.count(), 1));
    return write;
  }

  std::optional<error> compare(const redis_selection& from) {
    copy_comparison keys;
    if (auto failure = read_copy(from, keys)) return failure;
    std::uint64_t unsupported = 0;
    progress shown("compared", total_of(from));
    auto failure = read(from, shown, [&](const redis_entry& key) {
      if (key.obstacle.empty())
        keys.add_original(redis::stored_key(from.into, key.name), key.stored.view(),
                          key.expiry ? cluster_ms(key.expiry->earliest) : 0);
      else
        ++unsupported;
      return true;
    });
    if (failure) return failure;
    const auto different = keys.different_count() + (order_.omits_unsupported ? 0 : unsupported);
    const auto others = keys.other_count(cluster_ms(std::chrono::steady_clock::now()));
    has_differences_ = has_differences_ || different != 0;
    compared_.push_back({name_of(from) + ": " + with_commas(keys.equal_count()) + " of " +
                             number_of(keys.equal_count() + keys.different_count() + unsupported, "key"),
                         left_out(order_.omits_unsupported ? unsupported : 0) +
                             (different == 0 ? "" : ", " + with_commas(different) + " different or missing") +
                             (others == 0 ? "" : "; Kahuna also has " + number_of(others, "key") + " that Redis lacks")});
    return std::nullopt;
  }

  std::optional<error> read_copy(const redis_selection& from, copy_comparison& keys) {
    const auto of_port = redis::stored_key(from.into, "") + std::string(routing::reserved_prefix);
    const auto reading = connection_.read_prefix(redis::stored_key(from.into, from.prefix),
                                                 {.space = redis::space_of(from.into), .is_as_of_now = true, .resumes = true});
    progress shown("read back", total_of(from));
    for (std::uint64_t count = 0; !signals_.is_raised(); shown.update(count, count)) {
      const auto batch =
          client::wait_for<result<std::vector<kv::listed_key>>>([&](auto done) { reading->next(std::move(done)); });
      if (!batch) return batch.error();
      if (batch->empty()) return std::nullopt;
      for (const auto& key : *batch)
        if (!key.key.starts_with(of_port)) keys.add_copy(key.key, key.value.view(), key.expires_at_ms);
      count += batch->size();
    }
    return error{errc::aborted, "stopped"};
  }

  // The cluster's clock decides expiries, since this machine's may be wrong. The answer is taken for the time of the request,
  // so no key expires too early. It is read only once, so that the copy and the comparison have the same error.
  std::optional<error> read_cluster_clock() {
    if (clock_ms_ != 0) return std::nullopt;
    clock_asked_at_ = std::chrono::steady_clock::now();
    const auto clock = connection_.read_clock_for(std::nullopt);
    if (!clock) return clock.error();
    clock_ms_ = unix_ms(*clock);
    return std::nullopt;
  }

  std::uint64_t cluster_ms(steady_time moment) const {
    return clock_ms_ +
           static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::milliseconds>(moment - clock_asked_at_).count());
  }

  bool is_into_cache() const { return redis::space_of(order_.into.value_or(0)) == kv::durability::ephemeral; }
  std::string why_ended(const error& why) const { return signals_.is_raised() ? "stopped" : in_words(why); }
  static std::uint64_t total_of(const redis_selection& from) { return from.prefix.empty() ? from.database.keys : 0; }
  static std::string name_of(const redis_selection& from) { return "database " + std::to_string(from.number); }
  static std::string left_out(std::uint64_t count) { return count == 0 ? "" : ", " + with_commas(count) + " left out"; }

  client::client& connection_;
  const redis_import_command& order_;
  const redis_login login_;
  std::optional<redis_server> server_;
  std::vector<redis_selection> databases_;
  std::uint64_t checked_ = 0;
  std::uint64_t unsupported_ = 0;  // of the checked keys
  std::uint64_t clock_ms_ = 0;
  steady_time clock_asked_at_{};
  std::vector<compared_database> compared_;
  bool has_differences_ = false;
  const stop_signals signals_;
  const signal_handlers closed_socket_{{SIGPIPE}, SIG_IGN};
};

}  // namespace

transfer_report import_redis(client::client& connection, const redis_import_command& order) {
  const char* variable = std::getenv("REDISCLI_AUTH");
  const std::string password = variable != nullptr ? variable : "";
  if (!order.server.user.empty() && password.empty())
    return {"the password of Redis's user is missing; set REDISCLI_AUTH", false};
  return redis_import(connection, order, password).run();
}

}  // namespace kahuna::cli
