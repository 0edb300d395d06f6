#include "client/coordination_lists.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "client/internal/answers.hpp"

namespace kahuna::client {

namespace {

std::vector<kv::listed_lock>& rows_of(kv::locks_response& page) { return page.locks; }
std::vector<kv::listed_session>& rows_of(kv::sessions_response& page) { return page.sessions; }

bool goes_on(const kv::locks_response& page) { return !page.continue_after.empty(); }
bool goes_on(const kv::sessions_response& page) { return page.continue_after != timestamp{}; }

// Reads the pages of all partitions at the same time.
template <class Request>
class page_reading : public std::enable_shared_from_this<page_reading<Request>> {
 public:
  using response_type = typename Request::response_type;
  using rows = std::decay_t<decltype(rows_of(std::declval<response_type&>()))>;
  // `is_cut`: a partition has more rows than were asked for.
  using done_function = std::function<void(result<rows>, bool is_cut)>;

  page_reading(client_channel channel, std::shared_ptr<result_meter> meter, done_function done)
      : channel_(std::move(channel)), meter_(std::move(meter)), missing_(channel_.slices.partitions), done_(std::move(done)) {}

  // `request`: for the first page of a partition. Ends after `wanted` rows; 0: reads all.
  void read(Request request, std::uint32_t wanted) {
    request.limit = wanted;
    auto next = request;
    channel_.ask(std::move(next),
                 [self = this->shared_from_this(), request = std::move(request)](kv::operation_response answer) mutable {
                   self->take(std::move(request), answer_as<response_type>(std::move(answer)));
                 });
  }

 private:
  void take(Request request, result<response_type> page) {
    const auto left = keep(request.limit, page);
    if (left) {
      request.after = page->continue_after;
      return read(std::move(request), *left);
    }
    std::unique_lock guard(mutex_);
    if (--missing_ != 0) return;
    guard.unlock();
    if (failure_) return done_(*failure_, false);
    done_(std::move(rows_), is_cut_);
  }

  // Returns how many rows to ask for next; nullopt: the partition has been read.
  std::optional<std::uint32_t> keep(std::uint32_t wanted, result<response_type>& page) {
    const std::lock_guard guard(mutex_);
    if (!page && !failure_) failure_ = page.error();
    if (failure_) return std::nullopt;
    auto& found = rows_of(*page);
    const auto before = bytes_;
    for (const auto& row : found) bytes_ += kv::bytes_of(row);
    if (bytes_ > coordination_list_bytes_max) {
      failure_ = error{errc::invalid_argument, "the list has more than 64 MiB; ask for a part of it, by a prefix"};
      return std::nullopt;
    }
    if (meter_ != nullptr) failure_ = meter_->add(bytes_ - before);
    if (failure_) return std::nullopt;
    const auto count = static_cast<std::uint32_t>(found.size());
    std::move(found.begin(), found.end(), std::back_inserter(rows_));
    if (!goes_on(*page)) return std::nullopt;
    if (wanted == 0) return 0;
    if (count < wanted) return wanted - count;
    is_cut_ = true;
    return std::nullopt;
  }

  const client_channel channel_;
  const std::shared_ptr<result_meter> meter_;
  std::mutex mutex_;
  rows rows_;
  std::optional<error> failure_;
  std::size_t bytes_ = 0;
  bool is_cut_ = false;
  std::uint32_t missing_;
  const done_function done_;
};

}  // namespace

std::vector<listed_session> join_parts(std::vector<kv::listed_session> parts) {
  std::map<std::uint64_t, listed_session> joined;
  for (auto& part : parts) {
    const auto [place, is_new] = joined.try_emplace(part.session);
    auto& one = place->second;
    const std::chrono::milliseconds ttl(part.ttl_ms), silent(part.silent_ms);
    one.id = part.session;
    one.since_ms = is_new ? unix_ms(part.opened) : std::min(one.since_ms, unix_ms(part.opened));
    one.ttl = std::max(one.ttl, ttl);
    one.silent = is_new ? silent : std::min(one.silent, silent);
    std::move(part.keys.begin(), part.keys.end(), std::back_inserter(one.keys));
    std::move(part.locks.begin(), part.locks.end(), std::back_inserter(one.locks));
  }
  std::vector<listed_session> all;
  for (auto& [id, one] : joined) {
    std::sort(one.keys.begin(), one.keys.end());
    std::sort(one.locks.begin(), one.locks.end());
    all.push_back(std::move(one));
  }
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.since_ms < b.since_ms; });
  return all;
}

void list_locks(const client_channel& channel, const lock_query& query, std::function<void(result<lock_list>)> done) {
  using reading = page_reading<kv::locks_request>;
  const auto join = [limit = query.limit, done = std::move(done)](result<std::vector<kv::listed_lock>> found, bool is_cut) {
    if (!found) return done(found.error());
    lock_list list{std::move(*found), is_cut};
    std::sort(list.locks.begin(), list.locks.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
    if (limit != 0 && list.locks.size() > limit) {
      list.locks.resize(limit);
      list.has_more = true;
    }
    done(std::move(list));
  };
  const auto pages = std::make_shared<reading>(channel, query.meter, join);
  for (std::uint32_t number = 0; number < channel.slices.partitions; ++number)
    pages->read({.partition = partition_id{number}, .prefix = query.prefix, .after = query.after}, query.limit);
}

void list_sessions(const client_channel& channel, const std::string& prefix,
                   std::function<void(result<std::vector<listed_session>>)> done, std::shared_ptr<result_meter> meter) {
  using reading = page_reading<kv::sessions_request>;
  const auto join = [done = std::move(done)](result<std::vector<kv::listed_session>> found, bool) {
    if (!found) return done(found.error());
    done(join_parts(std::move(*found)));
  };
  const auto pages = std::make_shared<reading>(channel, std::move(meter), join);
  for (std::uint32_t number = 0; number < channel.slices.partitions; ++number)
    pages->read({.partition = partition_id{number}, .prefix = prefix}, 0);
}

}  // namespace kahuna::client
