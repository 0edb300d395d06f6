#include "cli/transfer/redis/redis_server.hpp"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "cli/progress.hpp"
#include "cli/transfer/remote/server_link.hpp"
#include "core/redis/commands.hpp"
#include "core/redis/storage.hpp"
#include "persistence/backup/backup_file.hpp"

namespace kahuna::cli {

namespace {

constexpr std::string_view keys_of_scan = "1000";
// Redis holds the replies to a batch in its memory. It cannot tell the size of a hash, which therefore counts as a large
// string.
constexpr std::uint64_t value_batch_bytes = 8 << 20, assumed_hash_bytes = 64 << 10;

// Sends commands in pipelines. After a failure, every reply is null, so that callers check only at the end of a batch.
class redis_connection {
 public:
  redis_connection(const redis_login& login, const kv::limits& bounds)
      : link_(server_link::open(login.server)),
        replies_([this] { return link_->receive(); }, bounds.value_bytes_max + value_batch_bytes) {
    if (!link_) failure_ = link_.error();
    if (login.password.empty()) return;
    login.server.user.empty() ? put({"AUTH", login.password}) : put({"AUTH", login.server.user, login.password});
    next();
  }
  redis_connection(const redis_connection&) = delete;
  redis_connection& operator=(const redis_connection&) = delete;

  void put(const std::vector<std::string_view>& words) {
    redis::put_head(unsent_, '*', std::ssize(words));
    for (const auto word : words) redis::put_bulk(unsent_, word);
  }

  // Sends what has been put, and returns the next reply. An error reply is a failure, unless it only concerns a key's value.
  redis::reply next(bool is_about_value = false) {
    if (!failure_ && !unsent_.empty()) failure_ = link_->send(std::exchange(unsent_, {}));
    if (failure_) return {};
    auto found = replies_.next();
    if (!found) {
      failure_ = found.error().code == errc::data_corrupted ? link_->lost(found.error().message) : found.error();
      return {};
    }
    const auto text = found->text.view();
    const bool is_allowed = is_about_value && (text.starts_with("WRONGTYPE") || text == reply_reader::too_long);
    if (found->kind != redis::reply_kind::error || is_allowed) return std::move(*found);
    failure_ =
        error{errc::invalid_argument, link_->address().authority + " answers: " + backup::printable(text) + advice_on(text)};
    return {};
  }

  void require(bool is_as_expected) {
    if (!failure_ && !is_as_expected) failure_ = link_->lost("its reply is not that of a Redis server");
  }

  const std::optional<error>& failure() const { return failure_; }

 private:
  static std::string advice_on(std::string_view refusal) {
    if (refusal.starts_with("NOAUTH") || refusal.starts_with("WRONGPASS"))
      return "; set REDISCLI_AUTH to the password, and unless it is that of the default user, add: user NAME";
    return refusal.starts_with("NOPERM") ? "; name a user with the rights ~* +@read +info +select" : "";
  }

  result<server_link> link_;
  reply_reader replies_;
  std::string unsent_;
  std::optional<error> failure_;
};

class database_reading {
 public:
  database_reading(const redis_login& login, const redis_selection& wanted) : server_(login, wanted.bounds), wanted_(wanted) {}

  std::optional<error> run(const batch_taker& take) {
    server_.put({"SELECT", std::to_string(wanted_.number)});
    server_.next();
    do {
      auto keys = scan();
      measure(keys);
      std::span<scanned_key> rest(keys);
      do {
        auto batch = read_values(take_batch(rest));
        if (server_.failure() || !take(std::move(batch))) return server_.failure();
      } while (!rest.empty());
    } while (cursor_ != "0");
    return std::nullopt;
  }

 private:
  struct scanned_key {
    redis_entry entry{};
    bool is_hash = false;
    bool is_gone = false;  // it has expired, or was deleted or replaced, since SCAN returned it
    std::uint64_t bytes = 0;

    bool is_wanted() const { return !is_gone && entry.obstacle.empty(); }
  };

  std::vector<scanned_key> scan() {
    std::string pattern;
    for (const char c : wanted_.prefix) pattern += {'\\', c};
    server_.put({"SCAN", cursor_, "MATCH", pattern + '*', "COUNT", keys_of_scan});
    const auto page = server_.next();
    server_.require(page.items.size() == 2 && page.items[1].kind == redis::reply_kind::array);
    if (server_.failure()) return {};
    cursor_ = page.items[0].text.str();
    std::vector<scanned_key> keys;
    for (const auto& name : page.items[1].items) keys.push_back({{name.text.str()}});
    return keys;
  }

  // Finds the obstacles that need no value, so that Redis is not asked for a huge one.
  void measure(std::span<scanned_key> keys) {
    for (const auto& key : keys) server_.put({"TYPE", key.entry.name});
    for (auto& key : keys) {
      const auto type = server_.next().text.str();
      key.is_hash = type == "hash";
      key.is_gone = type == "none";
      if (!key.is_hash && type != "string")
        key.entry.obstacle = "its type is " + backup::printable(type) + ", and Kahuna has only strings and hashes";
      else if (const auto wrong = redis::check_key(wanted_.into, key.entry.name))
        key.entry.obstacle = wrong->text.view().substr(std::string_view("ERR ").size());
    }
    for (const auto& key : keys)
      if (key.is_wanted()) server_.put({key.is_hash ? "HLEN" : "STRLEN", key.entry.name});
    for (auto& key : keys) {
      if (!key.is_wanted()) continue;
      const auto size = static_cast<std::uint64_t>(server_.next(true).number);
      key.entry.obstacle = key.is_hash ? why_too_many(size) : why_too_large(size);
      if (key.is_wanted()) key.bytes = key.is_hash ? assumed_hash_bytes : size;
    }
  }

  static std::string why_too_many(std::uint64_t fields) {
    if (fields <= redis::hash_fields_max) return {};
    return "it has " + with_commas(fields) + " fields, and a hash may have " + with_commas(redis::hash_fields_max);
  }

  std::string why_too_large(std::uint64_t bytes) const {
    if (bytes <= wanted_.bounds.value_bytes_max) return {};
    return "it has " + with_commas(bytes) + " bytes, and the nodes' --max-value-size allows " +
           with_commas(wanted_.bounds.value_bytes_max);
  }

  static std::span<scanned_key> take_batch(std::span<scanned_key>& rest) {
    std::size_t count = 0;
    for (std::uint64_t bytes = 0; count < rest.size() && bytes < value_batch_bytes; ++count) bytes += rest[count].bytes;
    return std::exchange(rest, rest.subspan(count)).first(count);
  }

  std::vector<redis_entry> read_values(std::span<scanned_key> keys) {
    for (const auto& key : keys) {
      if (!key.is_wanted()) continue;
      server_.put({key.is_hash ? "HGETALL" : "GET", key.entry.name});
      server_.put({"PTTL", key.entry.name});
    }
    const auto asked_at = std::chrono::steady_clock::now();
    for (auto& key : keys) {
      if (!key.is_wanted()) continue;
      note_value(key, server_.next(true));
      note_lifetime(key, server_.next().number, asked_at);
    }
    if (wanted_.database.has_expiring_fields) find_expiring_fields(keys);
    std::vector<redis_entry> batch;
    for (auto& key : keys)
      if (!key.is_gone) batch.push_back(std::move(key.entry));
    return batch;
  }

  void note_value(scanned_key& key, const redis::reply& value) const {
    auto& entry = key.entry;
    const auto stored = stored_form_of(value);
    const auto fields = value.items.size() / 2;
    if (stored)
      entry.obstacle = fields > redis::hash_fields_max ? why_too_many(fields) : why_too_large(stored->size());
    else if (value.text.view() == reply_reader::too_long)
      entry.obstacle = "it is larger than the nodes' --max-value-size allows";
    else
      key.is_gone = true;
    if (key.is_wanted()) entry.stored = *stored;
  }

  // PTTL answers -1 for a key without expiry, and -2 for an absent one.
  static void note_lifetime(scanned_key& key, std::int64_t left_ms, std::chrono::steady_clock::time_point asked_at) {
    const std::chrono::milliseconds left(left_ms);
    if (left_ms > kv::expires_ms_max)
      key.entry.obstacle = "it expires in more than 100 years";
    else if (left_ms >= 0)
      key.entry.expiry = {asked_at + left, std::chrono::steady_clock::now() + left};
    else if (left_ms != -1)
      key.is_gone = true;
  }

  void find_expiring_fields(std::span<scanned_key> keys) {
    std::vector<redis_entry*> hashes;
    for (auto& key : keys) {
      const auto fields = key.is_wanted() && redis::is_hash(key.entry.stored) ? redis::hash_in(key.entry.stored) : std::nullopt;
      if (!fields) continue;
      const auto count = std::to_string(fields->size());
      std::vector<std::string_view> words{"HPTTL", key.entry.name, "FIELDS", count};
      for (const auto& field : *fields) words.push_back(field.first);
      server_.put(words);
      hashes.push_back(&key.entry);
    }
    for (auto* entry : hashes)
      if (std::ranges::any_of(server_.next(true).items, [](const redis::reply& left) { return left.number >= 0; }))
        entry->obstacle = "some of its fields expire, and Kahuna expires only whole keys";
  }

  redis_connection server_;
  const redis_selection& wanted_;
  std::string cursor_ = "0";
};

}  // namespace

result<redis_overview> inspect_redis(const redis_login& login) {
  redis_connection server(login, {});
  server.put({"INFO"});
  const auto info = server.next();
  // Without that section, a server would seem to be empty.
  server.require(info.text.view().find("# Keyspace") != std::string_view::npos);
  if (server.failure()) return *server.failure();
  return overview_in(info.text.view());
}

std::optional<error> read_redis(const redis_login& login, const redis_selection& wanted, const batch_taker& take) {
  return database_reading(login, wanted).run(take);
}

}  // namespace kahuna::cli
