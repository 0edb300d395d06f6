#include "client/prefix_reading.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/internal/answers.hpp"
#include "client/internal/callbacks.hpp"
#include "client/internal/rate_limited.hpp"
#include "core/access/rate_limiter.hpp"
#include "core/api/collected_history.hpp"
#include "core/api/validation.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/routing/internal_keys.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::client {

namespace {

// With more partitions than this, no pages are read ahead.
constexpr std::size_t parts_read_ahead_max = 64;
// The pages of all partitions share this size, which bounds the memory of a reading and what it has under way on a slow link.
constexpr std::size_t all_pages_bytes = kv::page_bytes_max;
constexpr std::size_t page_bytes_min = 16 << 10;

// Returns a key for each part of a reading. The keys are in the range that is read, since others may keep less history.
std::vector<std::string> names_of(std::size_t parts, const std::string& prefix, const list_options& options) {
  const auto& after = options.after;
  const bool is_after_usable = after.starts_with(prefix) && after.size() <= kv::key_bytes_max / 2 &&
                               !after.starts_with(routing::reserved_prefix) && !routing::is_hidden(after, prefix);
  auto stem = is_after_usable ? after : prefix;
  if (!options.before.empty() && options.before.starts_with(stem)) stem += '\1';
  return name_in_each_partition({static_cast<std::uint32_t>(parts)}, stem);
}

// Returns the keys whose history a reading needs. etcd's key space has a history of its own.
std::optional<key_range> keys_held_by(const std::string& prefix, const list_options& options) {
  if (options.space != kv::durability::persistent) return std::nullopt;
  auto keys = range_of_prefix(prefix);
  if (!options.after.empty()) keys.from = std::max(keys.from, options.after + '\0');
  if (!options.before.empty() && (keys.to.empty() || options.before < keys.to)) keys.to = options.before;
  return keys;
}

// Repeats a request for as long as a rate limit refuses it.
struct patient_asker {
  decltype(client_channel::ask_within) ask;

  void operator()(const kv::operation& op, std::chrono::milliseconds timeout, client_channel::answered done) const {
    ask(op, timeout, [again = *this, op, timeout, done = std::move(done)](kv::operation_response response) {
      access::is_over_limit(response) ? again(op, std::max(timeout, timeout_under_limit), done) : done(std::move(response));
    });
  }
};

}  // namespace

prefix_reading::prefix_reading(client_channel channel, list_query query)
    : channel_(std::move(channel)),
      kind_(query.kind),
      argument_(std::move(query.argument)),
      options_(std::move(query.options)),
      parts_(is_bucket() || options_.space == kv::durability::etcd ? 1 : channel_.slices.partitions) {
  for (auto& p : parts_) p.start = kv::start_of(options_);
  if (options_.resumes) channel_.ask_within = patient_asker{std::move(channel_.ask_within)};
  if (is_bucket()) {
    // The bucket `a/` is requested as `a//`, since one final slash of a name is optional.
    if (argument_.ends_with('/')) argument_.pop_back();
    parts_.front().is_settled = true;
    options_.is_as_of_now = false;
    return;
  }
  // Ephemeral keys can't be read as of a moment: each partition is read as it is at its first page.
  if (!options_.resumes && options_.as_of == timestamp{}) options_.is_as_of_now = true;
  if (options_.space == kv::durability::ephemeral || KAHUNA_PLANTED("list.partitions_read_apart"))
    options_.is_as_of_now = false;
  if (options_.is_as_of_now || options_.as_of != timestamp{}) names_ = names_of(parts_.size(), argument_, options_);
}

timestamp prefix_reading::moment() const {
  if (made_in_.is_inherited()) return {};
  const std::lock_guard guard(mutex_);
  return options_.as_of;
}

bool prefix_reading::is_more_known() const {
  const std::lock_guard guard(mutex_);
  return std::any_of(parts_.begin(), parts_.end(), [](const part& p) { return p.at < p.items.size() || p.has_more; });
}

void prefix_reading::change_limit(std::uint32_t limit) {
  const std::lock_guard guard(mutex_);
  options_.limit = limit;
}

void prefix_reading::settle(std::function<void()> done) {
  const std::lock_guard guard(mutex_);
  settled_ = std::move(done);
  settle_if_quiet();
}

void prefix_reading::settle_if_quiet() {
  const bool is_quiet = std::none_of(parts_.begin(), parts_.end(), [](const part& p) { return p.is_under_way; });
  if (settled_ && is_quiet) call_back(std::exchange(settled_, nullptr));
}

void prefix_reading::next(batch_done done) {
  if (made_in_.is_inherited()) return done(inherited_error());
  const auto self = shared_from_this();  // the caller may drop it in `done`
  const std::lock_guard guard(mutex_);
  done_ = std::move(done);
  if (failure_) return finish(*failure_);
  if (!std::exchange(is_started_, true) && options_.is_as_of_now && options_.as_of == timestamp{}) return read_moment();
  ask_parts();
  go_on();
}

void prefix_reading::read_moment() {
  is_moment_missing_ = true;
  auto take = [self = shared_from_this()](result<timestamp> now) {
    const std::lock_guard guard(self->mutex_);
    self->is_moment_missing_ = false;
    if (!now) {
      self->failure_ = now.error();
      return self->finish(*self->failure_);
    }
    self->options_.as_of = *now;
    self->ask_parts();
    self->go_on();
  };
  read_clocks(channel_, std::move(take), keys_held_by(argument_, options_));
}

void prefix_reading::ask_parts() {
  for (std::size_t number = 0; number < parts_.size() && !failure_; ++number)
    if (parts_[number].is_dry() || is_wanted_ahead(parts_[number])) ask_page(number);
}

bool prefix_reading::is_wanted_ahead(const part& p) const {
  return !p.is_complete && p.ahead.empty() && options_.limit == 0 && !is_bucket() && parts_.size() <= parts_read_ahead_max;
}

void prefix_reading::ask_page(std::size_t number) {
  auto& p = parts_[number];
  if (p.is_under_way || settled_) return;
  p.is_under_way = true;
  const auto take = [self = shared_from_this(), number](kv::operation_response response) {
    self->on_answer(number, std::move(response));
  };
  if (options_.as_of != timestamp{} && !p.is_settled)
    return channel_.ask(
        kv::exists_request{
            .key = names_[number], .space = options_.space, .as_of = options_.as_of, .held = keys_held_by(argument_, options_)},
        take);
  const auto ask = [&](auto request) {
    request.space = options_.space;
    request.limit = options_.limit;
    request.after = options_.after;
    request.before = options_.before;
    request.is_reversed = options_.is_reversed;
    request.omits_values = options_.omits_values;
    kv::start_of(request) = p.start;
    channel_.ask(std::move(request), take);
  };
  if (is_bucket()) return ask(kv::get_by_bucket_request{.bucket = argument_, .view = p.view, .as_of = options_.as_of});
  auto view = p.view;
  if (options_.as_of != timestamp{}) view = {options_.as_of, unix_ms(options_.as_of)};
  ask(kv::scan_by_prefix_request{
      .prefix = argument_,
      .partition = partition_id{static_cast<std::uint32_t>(number)},
      .view = view,
      .page_bytes = static_cast<std::uint32_t>(std::max(all_pages_bytes / parts_.size(), page_bytes_min))});
}

void prefix_reading::on_answer(std::size_t number, kv::operation_response response) {
  const std::lock_guard guard(mutex_);
  parts_[number].is_under_way = false;
  if (!failure_) on_page(number, std::move(response));
  settle_if_quiet();
}

void prefix_reading::on_page(std::size_t number, kv::operation_response response) {
  auto& p = parts_[number];
  if (p.denial) {
    const auto* refused = std::get_if<error>(&response);
    failure_ = refused != nullptr ? *refused : *p.denial;
    return finish(*failure_);
  }
  if (const auto* failure = std::get_if<error>(&response)) {
    // Repeats the refused request for the list itself, so that the refusal names what the reader asked for.
    if (failure->code == errc::permission_denied && options_.as_of != timestamp{} && !p.is_settled) {
      p.denial = *failure;
      p.is_settled = true;
      return ask_page(number);
    }
    // A lost view arrives as `unavailable`. A request without a view cannot fail in that way.
    if (options_.resumes && options_.as_of == timestamp{} && failure->code == errc::unavailable &&
        std::exchange(p.view, {}).visible != timestamp{})
      return ask_page(number);
    // A rule for a longer prefix is met only by a page. Beginning again helps only if that chooses a new moment.
    const bool is_final = options_.as_of != timestamp{} && !options_.is_as_of_now && kv::is_view_collected(*failure);
    failure_ = is_final ? kv::moment_collected(0) : *failure;
    return finish(*failure_);
  }
  if (std::holds_alternative<kv::exists_response>(response)) {
    p.is_settled = true;
    return ask_page(number);
  }
  auto* page = std::get_if<kv::list_response>(&response);
  if (page == nullptr) {
    failure_ = wrong_reply();
    return finish(*failure_);
  }
  // After a page that was cut by the limit, nodes keep no view of ephemeral keys: the rest is read in its later state.
  const bool is_view_kept =
      options_.space != kv::durability::ephemeral || options_.limit == 0 || page->items.size() < options_.limit;
  if (p.at == p.items.size()) {
    p.items = std::move(page->items);
    p.at = 0;
  } else {
    p.ahead = std::move(page->items);
  }
  p.start = page->continue_after;
  p.has_more = page->has_more;
  p.view = is_view_kept ? page->view : kv::read_view{};
  if (p.start.empty()) p.is_complete = true;
  if (p.is_dry() || is_wanted_ahead(p)) ask_page(number);
  go_on();
}

// Returns a batch once every partition has keys here or has ended.
void prefix_reading::go_on() {
  if (!done_ || is_moment_missing_ || failure_) return;
  if (std::any_of(parts_.begin(), parts_.end(), [](const part& p) { return p.is_dry(); })) return;
  auto batch = merge();
  keep_history();
  finish(std::move(batch));
}

// Makes nodes keep the history that is still to be read, since the program may take any time with a batch.
void prefix_reading::keep_history() {
  const bool is_all_read = std::all_of(parts_.begin(), parts_.end(), [](const part& p) { return p.is_complete; });
  if (is_all_read) pin_.reset();
  if (is_all_read || pin_ != nullptr || !channel_.run_later || options_.space != kv::durability::persistent) return;
  const auto reads = [weak = weak_from_this()] {
    const auto reading = weak.lock();
    return reading != nullptr ? reading->reads_to_hold() : std::vector<kv::exists_request>();
  };
  pin_ = history_pin::begin(channel_, reads, history_held_again_after);
}

std::vector<kv::exists_request> prefix_reading::reads_to_hold() {
  const std::lock_guard guard(mutex_);
  std::vector<kv::exists_request> reads;
  for (std::size_t number = 0; number < parts_.size() && !failure_; ++number) {
    const auto& p = parts_[number];
    const auto moment = options_.as_of != timestamp{} ? options_.as_of : p.view.visible;
    if (p.is_complete || moment == timestamp{}) continue;
    // For a bucket, the last key read serves: the reader has the right to read it.
    if (!is_bucket() && names_.empty()) names_ = names_of(parts_.size(), argument_, options_);
    reads.push_back({.key = is_bucket() ? p.start : names_[number],
                     .as_of = moment,
                     .held = keys_held_by(is_bucket() ? argument_ + '/' : argument_, options_)});
  }
  return reads;
}

// Merges keys until a partition has none left here, since its next key may come first.
std::vector<kv::listed_key> prefix_reading::merge() {
  if (parts_.size() == 1) {
    auto& only = parts_.front();
    only.at = 0;
    return std::exchange(only.items, std::exchange(only.ahead, {}));
  }
  std::vector<std::size_t> heap;  // partitions with items, the one whose key comes first in front
  const auto is_greater = [&](std::size_t a, std::size_t b) {
    if (options_.is_reversed) std::swap(a, b);
    return parts_[a].items[parts_[a].at].key > parts_[b].items[parts_[b].at].key;
  };
  for (std::size_t number = 0; number < parts_.size(); ++number)
    if (parts_[number].at < parts_[number].items.size()) heap.push_back(number);
  std::make_heap(heap.begin(), heap.end(), is_greater);
  std::vector<kv::listed_key> batch;
  while (!heap.empty()) {
    std::pop_heap(heap.begin(), heap.end(), is_greater);
    const auto number = heap.back();
    auto& p = parts_[number];
    batch.push_back(std::move(p.items[p.at++]));
    if (p.at < p.items.size()) {
      std::push_heap(heap.begin(), heap.end(), is_greater);
      continue;
    }
    heap.pop_back();
    p.items = std::exchange(p.ahead, {});
    p.at = 0;
    if (!p.items.empty()) {
      heap.push_back(number);
      std::push_heap(heap.begin(), heap.end(), is_greater);
    }
    if (p.is_dry()) break;
  }
  return batch;
}

void prefix_reading::finish(result<std::vector<kv::listed_key>> batch) {
  if (done_) call_back(std::exchange(done_, nullptr), std::move(batch));
}

}  // namespace kahuna::client
