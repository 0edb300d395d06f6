#include "client/many_deletions.hpp"

#include <algorithm>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "client/internal/client_implementation.hpp"
#include "client/internal/rate_limited.hpp"
#include "core/access/rate_limiter.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::client {

namespace {

// Deletes a batch of keys before it reads the next.
struct deletion : std::enable_shared_from_this<deletion> {
  static constexpr std::size_t under_way_max = 256;

  deletion(client& through, std::function<void(result<std::uint64_t>)> told)
      : connection(through.borrow()), done(std::move(told)) {}

  client connection;  // the caller's handle may end first
  std::shared_ptr<prefix_reading> reading;
  std::string bucket;  // not empty: only this bucket's keys, not those of buckets below it
  deletion_bounds bounds;
  kv::durability space = kv::durability::persistent;
  std::function<void(result<std::uint64_t>)> done;

  std::recursive_mutex mutex;
  std::vector<kv::listed_key> found;
  std::size_t next = 0;
  std::size_t under_way = 0;
  std::size_t window = under_way_max;  // shrinks while a rate limit refuses deletions
  submit_options how;
  deletion_tally all;

  void go_on() {
    reading->next([self = shared_from_this()](result<std::vector<kv::listed_key>> keys) {
      std::unique_lock guard(self->mutex);
      if (!keys) return self->done(deletion_stopped(self->all.deleted, false, keys.error()));
      if (keys->empty()) return self->done(self->all.deleted);
      self->found = std::move(*keys);
      self->next = 0;
      self->delete_some(std::move(guard));
    });
  }

  void on_answer(std::string key, const kv::operation_response& response) {
    std::unique_lock guard(mutex);
    --under_way;
    if (access::is_over_limit(response)) {
      found[--next].key = std::move(key);
      how.timeout = timeout_under_limit;
      window = std::max<std::size_t>(window - 1, 1);
    } else {
      all.take(response);
      window = std::min(window + 1, under_way_max);
    }
    delete_some(std::move(guard));
  }

  void delete_some(std::unique_lock<std::recursive_mutex> held) {
    if (!all.failure && bounds.owner && bounds.owner->expired()) all.failure = error{errc::aborted, "the caller has gone"};
    while (next < found.size() && under_way < window && !all.failure) {
      auto key = std::move(found[next++].key);
      if ((!bucket.empty() && routing::bucket_of(key) != bucket) || (!bounds.spared.empty() && key.starts_with(bounds.spared)))
        continue;
      ++under_way;
      connection.submit(
          kv::delete_request{key, space}, how,
          [self = shared_from_this(), key](const kv::operation_response& response) { self->on_answer(key, response); });
    }
    if (under_way != 0 || (next < found.size() && !all.failure)) return;
    if (!all.failure) {
      // The reading holds its own mutex while it calls back, so that one must be taken first.
      held.unlock();
      return go_on();
    }
    if (done) std::exchange(done, nullptr)(all.outcome());
  }
};

}  // namespace

// Programs act on the error code, so a partial deletion must not have the code of an error without changes.
error deletion_stopped(std::uint64_t deleted, bool is_unknown, const error& why) {
  if (deleted == 0 && !is_unknown) return why;
  const bool is_told_by_code = is_outcome_unknown(why.code);
  return {is_told_by_code ? why.code : errc::timeout,
          std::to_string(deleted) + (deleted == 1 ? " key was deleted, then: " : " keys were deleted, then: ") +
              (is_told_by_code ? "" : std::string(to_string(why.code)) + ": ") + why.message +
              "; repeat the command to delete the rest"};
}

void deletion_tally::take(const kv::operation_response& response) {
  if (const auto* erased = std::get_if<kv::delete_response>(&response)) deleted += erased->is_deleted ? 1 : 0;
  if (const auto* wrong = std::get_if<error>(&response)) {
    is_unknown = is_unknown || is_outcome_unknown(wrong->code);
    if (!failure) failure = *wrong;
  }
}

result<std::uint64_t> deletion_tally::outcome() const {
  if (failure) return deletion_stopped(deleted, is_unknown, *failure);
  return deleted;
}

void submit_deletions(client& connection, list_query query, std::function<void(result<std::uint64_t>)> done,
                      deletion_bounds bounds) {
  auto prefix = std::move(query.argument);
  const auto deleting = std::make_shared<deletion>(connection, std::move(done));
  if (query.kind == list_kind::bucket) {
    if (prefix.ends_with('/')) prefix.pop_back();
    if (prefix.empty()) return deleting->done(error{errc::invalid_argument, "the name of the bucket is empty"});
    deleting->bucket = prefix;
    prefix += '/';
  }
  deleting->space = query.options.space;
  deleting->bounds = std::move(bounds);
  deleting->reading = connection.read_prefix(
      std::move(prefix), {.space = query.options.space, .limit = query.options.limit, .omits_values = true, .resumes = true});
  deleting->go_on();
}

result<std::uint64_t> client::erase_by_prefix(const std::string& prefix, kv::durability space) {
  if (prefix.empty()) return error{errc::invalid_argument, "the prefix is empty, so all keys would be deleted; give a prefix"};
  const auto caller = std::make_shared<char>();  // the deletion stops if this call gives up
  return implementation_->wait_for_write<result<std::uint64_t>>(timeout_, [&](auto done) {
    submit_deletions(*this, {list_kind::scan, prefix, {.space = space}}, std::move(done), {.owner = caller});
  });
}

}  // namespace kahuna::client
