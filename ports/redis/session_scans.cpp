// SCAN, KEYS and FLUSHDB read a database in the order of its keys, one batch at a time. None of them is atomic.
#include <algorithm>
#include <chrono>

#include "client/internal/machine.hpp"
#include "core/access/rights.hpp"
#include "ports/redis/session.hpp"

namespace kahuna::web::redis {

namespace {

// Each cursor costs a write, so a SCAN examines many keys.
constexpr std::int64_t examined_min = 1'000, examined_max = 10'000;
constexpr std::chrono::minutes cursor_lifetime{5};
constexpr std::uint32_t page_keys = 128;  // of each partition
constexpr std::size_t wildcard_bytes_max = 256;
constexpr std::size_t deletions_at_once = 256;

// JavaScript's numbers are exact below 2^53.
std::uint64_t new_cursor() { return client::random_number() >> 11 | 1; }

}  // namespace

struct key_filter {
  std::size_t prefix_bytes = 0;  // of the database
  std::string hidden{};          // the prefix of the port's own keys
  shared_bytes pattern = "*";
  std::optional<shared_bytes> type{};

  std::vector<std::string> apply(std::vector<kv::listed_key> batch) const {
    std::vector<std::string> keys;
    for (auto& item : batch)
      if (!item.key.starts_with(hidden) && (!type || is_word(*type, type_of(item.value))) &&
          matches(pattern.view(), std::string_view(item.key).substr(prefix_bytes)))
        keys.push_back(std::move(item.key));
    return keys;
  }
};

struct session::scan {
  explicit scan(std::shared_ptr<memory_budget> memory) : meter(std::move(memory), 3) {}

  key_filter filter;
  std::optional<std::int64_t> to_examine;  // of SCAN
  bool deletes = false;                    // of FLUSHDB
  std::string position;                    // the last key that was examined
  std::shared_ptr<client::prefix_reading> reading;
  std::vector<std::string> batch;  // the matching keys that are still to be taken
  result_meter meter;
  std::string found;  // encoded
  std::int64_t count = 0;
  std::optional<error> failure;  // of a deletion
  bool may_have_deleted = false;
};

// Another user, or another database, does not find the cursor.
std::string session::cursor_key(std::uint64_t cursor) const {
  return std::string(access::cursor_prefix) + std::to_string(cursor) + ':' + std::to_string(database_) + ':' + user();
}

// A cursor holds the name of a key, so no user gets a right on cursors. The node stores them for its users.
void session::find_cursor_keeper(std::function<void(const principal_pointer&)> then) {
  if (!by_->login) return then(by_);
  front_.act_as_node(await<result<principal_pointer>>([this, then = std::move(then)](const result<principal_pointer>& node) {
    node ? then(*node) : fail({errc::unavailable, "the cursor cannot be stored or read now; retry: " + node.error().message});
  }));
}

void session::begin_scan(const std::shared_ptr<scan>& walk) {
  const auto pattern = walk->filter.pattern.view();
  const auto literal = pattern.substr(0, pattern.find_first_of("*?[\\"));
  if (pattern.size() - literal.size() > wildcard_bytes_max)
    return answer(failure("ERR a pattern has at most " + std::to_string(wildcard_bytes_max) +
                          " bytes from its first wildcard on; use a shorter one"));
  if (check_key(database_, literal)) return end_scan(*walk, 0);
  walk->filter.prefix_bytes = stored_key(database_, "").size();
  walk->filter.hidden = own_key("");
  walk->reading = cluster().read_prefix(stored_key(database_, literal),
                                        {.space = space_of(database_), .limit = page_keys, .after = walk->position});
  continue_scan(walk);
}

void session::continue_scan(const std::shared_ptr<scan>& walk) {
  using page = result<std::vector<kv::listed_key>>;
  walk->reading->next(await<page>([this, walk](page read) {
    if (!read) return walk->may_have_deleted ? end({}) : fail(read.error());
    if (read->empty()) return end_scan(*walk, 0);
    walk->position = read->back().key;
    if (walk->to_examine) *walk->to_examine -= std::ssize(*read);
    work([filter = walk->filter, items = std::move(*read)]() mutable { return filter.apply(std::move(items)); },
         [this, walk](std::vector<std::string> keys) {
           walk->batch = std::move(keys);
           walk->deletes ? flush(walk) : collect(walk);
         });
  }));
}

void session::collect(const std::shared_ptr<scan>& walk) {
  const auto before = walk->found.size();
  for (const auto& key : walk->batch) put_bulk(walk->found, std::string_view(key).substr(walk->filter.prefix_bytes));
  walk->count += std::ssize(walk->batch);
  if (walk->found.size() > result_meter::bytes_max) return answer(failure("ERR the keys take more than 64 MiB; use SCAN"));
  if (const auto wrong = walk->meter.add(walk->found.size() - before)) return fail(*wrong);
  if (walk->to_examine.value_or(1) > 0) return continue_scan(walk);
  find_cursor_keeper([this, walk, cursor = new_cursor()](const principal_pointer& keeper) {
    store_own(keeper, {.key = cursor_key(cursor), .value = walk->position, .expires = cursor_lifetime},
              [this, walk, cursor] { end_scan(*walk, cursor); });
  });
}

void session::flush(const std::shared_ptr<scan>& walk) {
  if (walk->failure) return walk->may_have_deleted ? end({}) : fail(*walk->failure);
  if (walk->batch.empty()) return continue_scan(walk);
  for (; !walk->batch.empty() && awaited_ < deletions_at_once; walk->batch.pop_back())
    ask(kv::delete_request{std::move(walk->batch.back()), space_of(database_)},
        [this, walk](const result<kv::delete_response>& done) {
          if (done || is_outcome_unknown(done.error().code)) walk->may_have_deleted = true;
          if (!done) walk->failure = done.error();
          if (awaited_ == 0) flush(walk);
        });
}

void session::end_scan(scan& walk, std::uint64_t cursor) {
  if (walk.deletes) return answer(ok());
  if (walk.to_examine) {
    put_head(out_, '*', 2);
    put_bulk(out_, std::to_string(cursor));
  }
  put_head(out_, '*', walk.count);
  put_reply(walk.found);
}

void session::serve_scan() {
  const auto cursor = integer_in(words()[1].view());
  const auto invalid = [] { return failure("ERR invalid cursor; a cursor lasts five minutes, so begin again with 0"); };
  if (!cursor) return answer(invalid());
  const auto walk = std::make_shared<scan>(memory());
  walk->to_examine = examined_min;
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
    }
  }
  if (cursor == 0) return begin_scan(walk);
  find_cursor_keeper([this, walk, invalid, key = cursor_key(*cursor)](const principal_pointer& keeper) {
    load_own(keeper, {key}, [this, walk, invalid](const result<kv::get_response>& found) {
      if (!found) return fail(found.error());
      if (!found->is_found) return answer(invalid());
      walk->position = found->value.str();
      begin_scan(walk);
    });
  });
}

void session::serve_keys() {
  const auto walk = std::make_shared<scan>(memory());
  walk->filter.pattern = words()[1];
  begin_scan(walk);
}

void session::serve_flushdb() {
  if (words().size() > 2 || (words().size() == 2 && !is_word(words()[1], "sync") && !is_word(words()[1], "async")))
    return answer(failure(syntax_error));
  const auto walk = std::make_shared<scan>(memory());
  walk->deletes = true;
  begin_scan(walk);
}

}  // namespace kahuna::web::redis
