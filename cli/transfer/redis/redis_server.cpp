#include "cli/transfer/redis/redis_server.hpp"

#include <chrono>
#include <span>
#include <string_view>
#include <thread>
#include <utility>

namespace kahuna::cli {

namespace {

// This holds the frames of the largest hash, and the longest page of SCAN.
constexpr std::size_t reply_bytes_beyond_value = 8 << 20;
// A primary sends something every ten seconds by default.
constexpr int primary_seconds_max = 30;

}  // namespace

redis_server::redis_server(redis_login login, const kv::limits& bounds, bool accepts_doubts, std::function<bool()> is_stopped)
    : login_(std::move(login)),
      reply_bytes_max_(bounds.value_bytes_max + reply_bytes_beyond_value),
      is_stopped_(std::move(is_stopped)),
      watch_(accepts_doubts) {}

std::optional<error> redis_server::inspect() {
  return persist([this] { return read_overview(); });
}

std::optional<error> redis_server::await_primary() {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(primary_seconds_max);
  while (watch_.awaits_primary()) {
    if (is_stopped_()) return error{errc::aborted, "stopped"};
    if (std::chrono::steady_clock::now() > until) return watch_.on_silent_primary(primary_seconds_max);
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
    if (auto failure = inspect()) return failure;
  }
  return std::nullopt;
}

std::optional<error> redis_server::read(const redis_selection& wanted, const batch_taker& take) {
  database_ = wanted.number;
  cursor_ = "0";
  const auto select = [&] {
    connection_->put({"SELECT", std::to_string(wanted.number)});
    connection_->next();
    return read_overview();
  };
  if (auto failure = persist(select)) return failure;
  std::uint64_t count = 1;
  do {
    scanned_page page;
    const auto scan = [&] {
      page = scan_redis_keys(*connection_, wanted, cursor_, count, watch_.batch_bytes());
      return connection_->failure();
    };
    if (auto failure = persist(scan)) return failure;
    cursor_ = page.cursor;
    count = next_scan_count(count, page.reply_bytes, watch_.batch_bytes());
    std::span rest(page.keys);
    do {
      auto batch = read_values(wanted, take_key_batch(rest, watch_.batch_bytes()));
      if (!batch) return batch.error();
      if (!take(std::move(*batch))) return std::nullopt;
      if (auto failure = inspect()) return failure;
    } while (!rest.empty());
  } while (cursor_ != "0");
  return std::nullopt;
}

result<std::vector<redis_entry>> redis_server::read_values(const redis_selection& wanted, std::span<const scanned_key> keys) {
  std::uint64_t bytes = 0;
  for (const auto& key : keys) bytes += key.reply_bytes;
  std::vector<redis_entry> batch;
  const auto step = [&] {
    if (auto refusal = watch_.why_no_room(bytes)) return refusal;
    batch = read_redis_values(*connection_, wanted, {keys.begin(), keys.end()});
    return connection_->failure();
  };
  if (auto failure = persist(step)) return std::move(*failure);
  return batch;
}

// A server that has never answered is not waited for, since its address is probably wrong. One that does not name its process
// may have restarted, so its cursor cannot be trusted on another connection.
std::optional<error> redis_server::persist(const std::function<std::optional<error>()>& step) {
  for (int attempt = 1;; ++attempt) {
    auto failure = connection_ ? std::nullopt : connect();
    if (!failure) failure = step();
    if (!failure || !connection_->is_lost() || !has_answered_) return failure;
    connection_.reset();
    const bool may_resume = cursor_ == "0" || !watch_.latest().run_id.empty();
    if (!may_resume || attempt == server_link::attempts_max || is_stopped_()) return server_link::lost_for_good(*failure);
    if (attempt > 1) std::this_thread::sleep_for(server_link::attempt_pause);
  }
}

std::optional<error> redis_server::connect() {
  connection_.emplace(login_, reply_bytes_max_);
  if (database_) {
    connection_->put({"SELECT", std::to_string(*database_)});
    connection_->next();
  }
  return has_answered_ ? read_overview() : connection_->failure();
}

std::optional<error> redis_server::read_overview() {
  connection_->put({"INFO"});
  const auto info = connection_->next();
  // Without that section, a server would seem to be empty.
  connection_->require(info.text.view().contains("# Keyspace"));
  if (connection_->failure()) return connection_->failure();
  has_answered_ = true;
  return watch_.on_overview(overview_in(info.text.view()));
}

}  // namespace kahuna::cli
