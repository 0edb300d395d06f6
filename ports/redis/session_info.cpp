// INFO has those of Redis's figures that a node knows. All but the numbers of keys are about this node alone.
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <initializer_list>

#include "core/base/text/units.hpp"
#include "ports/redis/session.hpp"

namespace kahuna::ports::redis {

namespace {

// Libraries send INFO when they connect, so it must not wait for the count of a large database.
constexpr std::chrono::milliseconds count_patience{250};

struct info_field {
  info_field(std::string_view name, const std::string& value) : line(std::string(name) + ':' + value + "\r\n") {}
  info_field(std::string_view name, std::uint64_t value) : info_field(name, std::to_string(value)) {}

  std::string line;
};

bool asks_for(const std::vector<shared_bytes>& words, std::string_view section) {
  const bool is_default = section != "commandstats";
  return (is_default && words.size() == 1) || std::ranges::any_of(words, [&](const auto& word) {
           return is_word(word, section) || (is_default && is_word(word, "default")) || is_word(word, "all") ||
                  is_word(word, "everything");
         });
}

}  // namespace

// The user's rights and limits are judged here, because a refusal would appear in the audit log, and a count would use up the
// rate that the user's program needs.
void session::serve_info() {
  if (!asks_for(words(), "keyspace")) return answer_info({});
  const auto users = known_users();
  const auto rights = rights_by(users);
  key_counts::databases readable;
  for (std::uint8_t database = 0; database != UINT8_MAX; ++database)
    if (is_database(database) && rights.may({access::right::read, access::range_kind::prefix, stored_key(database, "")}))
      readable.push_back(database);
  const auto* known = users != nullptr ? access::find_user(*users, user()) : nullptr;
  if (known != nullptr && !known->limits.is_none()) return answer_info(readable);

  const auto first = std::make_shared<std::function<void(bool)>>(await<bool>([this, readable](bool) {
    pause_.reset();
    answer_info(readable);
  }));
  const auto go_on = [first] {
    if (*first) std::exchange(*first, nullptr)(true);
  };
  pause_ = thread().after(count_patience, go_on);
  port_.counts->renew(readable, by_, std::bind(here<bool>([go_on](bool) { go_on(); }), true));
}

void session::answer_info(const key_counts::databases& readable) {
  const auto node = port_.settings.read_node();
  std::string text = is_resp3_ ? "txt:" : "";
  const auto add = [&](std::string_view title, std::string_view name, std::initializer_list<info_field> fields,
                       const std::string& more_lines = {}) {
    if (!asks_for(words(), name)) return;
    text += "# " + std::string(title) + "\r\n";
    for (const auto& field : fields) text += field.line;
    text += more_lines;
  };
  add("Server", "server",
      {{"redis_version", redis_version},
       {"redis_mode", "standalone"},
       {"kahuna_version", port_.settings.version},
       {"process_id", std::to_string(::getpid())},
       {"uptime_in_seconds", node.uptime_seconds},
       {"uptime_in_days", node.uptime_seconds / 86'400}});
  add("Clients", "clients", {{"connected_clients", port_.connected.load()}, {"blocked_clients", "0"}});
  add("Memory", "memory",
      {{"used_memory", node.resident_bytes},
       {"used_memory_human", format_bytes(node.resident_bytes)},
       {"used_memory_rss", node.resident_bytes},
       {"maxmemory", node.memory_bytes_max},
       {"maxmemory_policy", space_of(database_) == kv::durability::ephemeral ? "allkeys-lru" : "noeviction"}});
  add("Persistence", "persistence", {{"loading", "0"}});
  const auto listening = port_.hub->use([](const subscriptions& table) { return table.figures(); });
  add("Stats", "stats",
      {{"total_connections_received", std::to_string(port_.connections.load())},
       {"pubsub_channels", listening.channels},
       {"pubsub_patterns", listening.patterns},
       {"client_output_buffer_limit_disconnections", listening.dropped_as_slow},
       {"total_commands_processed", port_.commands.load()},
       {"evicted_keys", node.evictions},
       {"total_error_replies", port_.by_command.errors()}});
  add("Replication", "replication", {{"role", "master"}});
  add("CPU", "cpu",
      {{"used_cpu_sys", std::to_string(node.system_seconds)}, {"used_cpu_user", std::to_string(node.user_seconds)}});
  add("Commandstats", "commandstats", {}, port_.by_command.command_lines());
  add("Errorstats", "errorstats", {}, port_.by_command.error_lines());
  add("Cluster", "cluster", {{"cluster_enabled", "0"}});
  add("Keyspace", "keyspace", {});
  text += port_.counts->lines(readable);
  std::string encoded;
  put_head(encoded, is_resp3_ ? '=' : '$', std::ssize(text));
  put_reply(encoded + text + "\r\n");
}

}  // namespace kahuna::ports::redis
