// SCAN, KEYS, DBSIZE and FLUSHDB read a database in the order of its keys, one batch at a time. None of them is atomic.
#include <algorithm>
#include <chrono>
#include <deque>

#include "client/internal/machine.hpp"
#include "client/many_deletions.hpp"
#include "core/routing/internal_keys.hpp"
#include "ports/redis/session.hpp"

namespace kahuna::ports::redis {

namespace {

// Each cursor costs a write, so a SCAN examines many keys, unless it has found as many as its COUNT.
constexpr std::int64_t examined_min = 1'000, examined_max = 10'000;
constexpr std::chrono::minutes cursor_lifetime{5};
// KEYS reads a durable database a second time rather than hold more names than this.
constexpr std::size_t held_names_bytes_max = 4 << 20;

// JavaScript's numbers are exact below 2^53.
std::uint64_t new_cursor() { return client::random_number() >> 11 | 1; }

}  // namespace

// A reply begins with its length. So KEYS either holds all names, or reads them twice as of one moment.
enum class scan_pass : std::uint8_t { scan, dbsize, hold_keys, count_keys, send_keys };

struct key_filter {
  std::size_t prefix_bytes = 0;  // of the database
  std::string hidden{};          // the prefix of the port's own keys
  shared_bytes pattern = "*";
  std::optional<shared_bytes> type{};

  std::vector<std::string> apply(std::vector<kv::listed_key> batch) const {
    std::vector<std::string> keys;
    for (auto& item : batch)
      if (!item.key.starts_with(hidden) && (!type || is_word(*type, type_of(item.value))) &&
          matches(pattern.view(), name_of_key(std::string_view(item.key).substr(prefix_bytes))))
        keys.push_back(std::move(item.key));
    return keys;
  }
};

struct session::scan {
  scan(scan_pass first, std::shared_ptr<memory_budget> memory) : pass(first), claim(std::move(memory)) {}

  scan_pass pass;
  key_filter filter;
  std::int64_t to_examine = examined_min;  // of SCAN
  std::int64_t count_max = examined_min;   // of SCAN
  std::string position;                    // the last key that was examined
  std::shared_ptr<client::prefix_reading> reading;
  std::vector<std::string> batch;  // the matching keys that are still to be taken
  std::deque<std::string> found;   // encoded, in parts
  memory_claim claim;              // for those
  std::int64_t count = 0;
};

// Another user, or another database, does not find the cursor.
std::string session::cursor_key(std::uint64_t cursor) const {
  return std::string(routing::cursor_prefix) + std::to_string(cursor) + ':' + std::to_string(database_) + ':' + user();
}

// A cursor holds the name of a key, so no user gets a right on cursors. The node stores them for its users.
void session::act_as_node(std::function<void(const principal_pointer&)> then) {
  if (!by_->login) return then(by_);
  front_.act_as_node(await<result<principal_pointer>>([this, then = std::move(then)](const result<principal_pointer>& node) {
    node ? then(*node) : fail({errc::unavailable, "this node cannot use its own keys now; retry: " + node.error().message});
  }));
}

void session::begin_scan(const std::shared_ptr<scan>& walk) {
  const auto pattern = walk->filter.pattern.view();
  const auto literal = literal_start(pattern);
  if (const auto wrong = why_too_wild(pattern)) return answer(*wrong);
  if (check_key(database_, literal)) return end_scan(walk, 0);
  walk->filter.prefix_bytes = stored_key(database_, "").size();
  walk->filter.hidden = hidden_prefix(database_);
  auto options = walk_options(database_);
  options.limit = static_cast<std::uint32_t>(std::min<std::int64_t>(options.limit, walk->count_max));
  options.after = walk->position;
  options.omits_values = !walk->filter.type;
  options.is_as_of_now = walk->pass == scan_pass::count_keys;
  if (walk->pass == scan_pass::send_keys) options.as_of = walk->reading->moment();
  walk->reading = cluster().read_prefix(stored_key(database_, literal), options);
  continue_scan(walk);
}

void session::continue_scan(const std::shared_ptr<scan>& walk) {
  using page = result<std::vector<kv::listed_key>>;
  walk->reading->next(await<page>([this, walk](page read) {
    if (!read) return walk->pass == scan_pass::send_keys ? end({}) : fail(read.error());
    if (read->empty()) return end_scan(walk, 0);
    if (walk->pass == scan_pass::scan) walk->position = read->back().key;
    walk->to_examine -= std::ssize(*read);
    // A SCAN that needs more than its first pages finds few matches.
    walk->reading->change_limit(walk_options(database_).limit);
    work([filter = walk->filter, items = std::move(*read)]() mutable { return filter.apply(std::move(items)); },
         [this, walk](std::vector<std::string> keys) {
           walk->batch = std::move(keys);
           collect(walk);
         });
  }));
}

void session::collect(const std::shared_ptr<scan>& walk) {
  auto& batch = walk->batch;
  const auto pass = walk->pass;
  if (pass == scan_pass::scan && walk->count + std::ssize(batch) > walk->count_max) {
    batch.resize(static_cast<std::size_t>(walk->count_max - walk->count));
    walk->position = batch.back();
  }
  walk->count += std::ssize(batch);
  if (batch.empty() && pass != scan_pass::scan) return continue_scan(walk);
  if (pass == scan_pass::dbsize || pass == scan_pass::count_keys) return continue_scan(walk);
  auto& part = walk->found.emplace_back();
  for (const auto& key : batch) put_bulk(part, name_of_key(std::string_view(key).substr(walk->filter.prefix_bytes)));
  part.shrink_to_fit();
  const auto bytes = walk->claim.bytes() + part.size();
  if (pass == scan_pass::send_keys) {
    walk->claim.force(bytes);
    return send_found(walk);
  }
  const bool is_held = walk->claim.resize(bytes);
  // Ephemeral keys cannot be read as of a moment, but their names take a small part of the memory that they have.
  if (pass == scan_pass::hold_keys && space_of(database_) == kv::durability::persistent &&
      (!is_held || bytes > held_names_bytes_max)) {
    const auto counting = std::make_shared<scan>(scan_pass::count_keys, memory());
    counting->filter = walk->filter;
    return begin_scan(counting);
  }
  if (!is_held) return fail(no_memory_left());
  if (pass == scan_pass::hold_keys || (walk->to_examine > 0 && walk->count < walk->count_max)) return continue_scan(walk);
  act_as_node([this, walk, cursor = new_cursor()](const principal_pointer& keeper) {
    store_own(keeper, {.key = cursor_key(cursor), .value = walk->position, .expires = cursor_lifetime},
              [this, walk, cursor] { end_scan(walk, cursor); });
  });
}

void session::end_scan(const std::shared_ptr<scan>& walk, std::uint64_t cursor) {
  if (walk->pass == scan_pass::dbsize) return answer(integer(walk->count));
  // The count is 0 if as many keys were sent as were counted.
  if (walk->pass == scan_pass::send_keys) return walk->count == 0 ? put_reply({}) : end({});
  if (walk->pass == scan_pass::scan) {
    put_head(out_, '*', 2);
    put_bulk(out_, std::to_string(cursor));
  }
  put_head(out_, '*', walk->count);
  if (walk->pass != scan_pass::count_keys) return send_found(walk);
  walk->pass = scan_pass::send_keys;
  walk->count = -walk->count;
  begin_scan(walk);
}

// Sends the parts as fast as the client reads them.
void session::send_found(const std::shared_ptr<scan>& walk) {
  for (; !walk->found.empty() && out_.size() < common::bytes_handled_here; walk->found.pop_front()) {
    out_ += walk->found.front();
    served_.bytes += walk->found.front().size();
    walk->claim.force(walk->claim.bytes() - walk->found.front().size());
  }
  if (walk->found.empty() && walk->pass != scan_pass::send_keys) return put_reply({});
  output_taken_ = await<bool>([this, walk](bool) { walk->found.empty() ? continue_scan(walk) : send_found(walk); });
  carrier_->wake();
}

void session::serve_scan() {
  const auto cursor = integer_in(words()[1].view());
  const auto invalid = [] { return failure("ERR invalid cursor; a cursor lasts five minutes, so begin again with 0"); };
  if (!cursor) return answer(invalid());
  const auto walk = std::make_shared<scan>(scan_pass::scan, memory());
  for (std::size_t place = 2; place < words().size(); place += 2) {
    if (place + 1 == words().size()) return answer(failure(syntax_error));
    const auto& value = words()[place + 1];
    if (is_word(words()[place], "match")) {
      walk->filter.pattern = value;
    } else if (is_word(words()[place], "type")) {
      walk->filter.type = value;
    } else {
      const auto count = is_word(words()[place], "count") ? integer_in(value.view()) : 0;
      if (count.value_or(0) < 1) return answer(failure(count ? syntax_error : not_an_integer));
      walk->to_examine = std::clamp(*count, examined_min, examined_max);
      walk->count_max = std::min(*count, examined_max);
    }
  }
  if (cursor == 0) return begin_scan(walk);
  act_as_node([this, walk, invalid, key = cursor_key(*cursor)](const principal_pointer& keeper) {
    load_own(keeper, {key}, [this, walk, invalid](const result<kv::get_response>& found) {
      if (!found) return fail(found.error());
      if (!found->is_found) return answer(invalid());
      walk->position = found->value.str();
      begin_scan(walk);
    });
  });
}

void session::serve_keys() {
  const auto walk = std::make_shared<scan>(scan_pass::hold_keys, memory());
  walk->filter.pattern = words()[1];
  begin_scan(walk);
}

void session::serve_dbsize() { begin_scan(std::make_shared<scan>(scan_pass::dbsize, memory())); }

// ASYNC answers at the end too, because the next command must not find the keys.
void session::serve_flushdb() {
  if (words().size() > 2 || (words().size() == 2 && !is_word(words()[1], "sync") && !is_word(words()[1], "async")))
    return answer(failure(syntax_error));
  // The deletion ends a while after the connection, so it keeps its client.
  auto then = await<result<std::uint64_t>>(
      [this, by = by_](const result<std::uint64_t>& deleted) { deleted ? answer(ok()) : fail(deleted.error(), true); });
  client::submit_deletions(cluster(), {client::list_kind::scan, stored_key(database_, ""), walk_options(database_)},
                           std::move(then), {hidden_prefix(database_), attached_});
}

}  // namespace kahuna::ports::redis
