#include "ports/original/range_reading.hpp"

#include <algorithm>
#include <utility>

#include "core/api/validation.hpp"
#include "core/base/memory_claim.hpp"
#include "core/base/text/units.hpp"
#include "messages/json/bytes.hpp"
#include "ports/common/bucket_pages.hpp"
#include "ports/original/outcomes.hpp"
#include "ports/original/services.hpp"

namespace kahuna::ports::original {

namespace {

// With a greater limit, partitions are asked for full pages.
constexpr std::int64_t passed_limit_max = 10'000;

// A cursor is the moment of the read, a dot, and the last key in base64url.
std::string write_cursor(timestamp moment, const std::string& key) {
  return std::to_string(moment.value) + '.' + json::to_base64url(key);
}

bool continue_at_cursor(range_request& asked, const std::string& cursor) {
  const auto dot = cursor.find('.');
  if (dot == std::string::npos) return false;
  const auto moment = parse_whole<std::uint64_t>(std::string_view(cursor).substr(0, dot));
  auto key = json::from_base64url(std::string_view(cursor).substr(dot + 1));
  if (!key || !moment) return false;
  asked.start = text{std::move(*key)};
  asked.is_start_included = false;
  if (*moment != 0) asked.as_of = stamp_of(timestamp{*moment});
  return true;
}

// Lists begin after a key. Returns a valid one that lies before the range, and close to it.
std::string key_before(const range_request& asked) {
  if (!asked.start) return {};
  auto key = asked.start->value.substr(0, std::min(asked.start->value.find('\0'), kv::key_bytes_max));
  if (key.empty() || !asked.is_start_included || key != asked.start->value) return key;
  if (--key.back() == '\0') return key.substr(0, key.size() - 1);
  return (key + "\xFF\xFF\xFF\xFF").substr(0, kv::key_bytes_max);
}

key_batches list_in_transaction(const backend_pointer& cluster, const stamp& id, const client::list_query& what) {
  const auto pages = std::make_shared<common::bucket_pages>(
      [cluster, id](kv::operation page, step_done done) {
        submit_step(cluster, id, std::get<kv::get_by_bucket_request>(std::move(page)), {}, std::move(done));
      },
      kv::get_by_bucket_request{
          what.argument, what.options.space, what.options.after, what.options.limit, {}, what.options.as_of});
  return {[pages](key_batches::came came) { pages->next(std::move(came)); }, {}};
}

std::size_t bytes_of_listed(const kv::listed_key& key) { return sizeof key + key.key.size() + key.value.size(); }

}  // namespace

result<std::shared_ptr<range_reading>> range_reading::begin(const backend_pointer& cluster, range_request asked,
                                                            client::list_kind kind) {
  if (auto why = refusal_of<range_answer>(asked)) return error{errc::invalid_argument, std::move(why->reason->value)};
  // As in the original.
  if (asked.prefix.value.empty()) return error{errc::invalid_argument, "the prefix is empty; give 1 to 4096 bytes"};
  if (asked.cursor && !asked.cursor->value.empty() && !continue_at_cursor(asked, asked.cursor->value))
    return error{errc::invalid_argument, "cursor: expected the nextCursor of an answer"};
  const bool is_limited = asked.limit > 0 && asked.limit <= passed_limit_max;
  client::list_query what{kind, asked.prefix.value, {}};
  what.options.space = space_of(asked.space);
  what.options.limit = is_limited ? static_cast<std::uint32_t>(asked.limit + 1) : 0;  // one more tells whether keys follow
  what.options.after = key_before(asked);
  what.options.as_of = moment_of(asked.as_of);
  auto batches =
      asked.transaction != stamp{} ? list_in_transaction(cluster, asked.transaction, what) : cluster->list(std::move(what));
  return std::make_shared<range_reading>(std::move(asked), std::move(batches));
}

void range_reading::read_page(backend_pointer cluster, std::size_t bytes_max, page_done done) {
  cluster_ = std::move(cluster);
  done_ = std::move(done);
  bytes_ = 0;
  bytes_max_ = bytes_max;
  go_on();
}

std::size_t range_reading::bytes_held() const {
  std::size_t bytes = 0;
  for (auto i = at_; i < batch_.size(); ++i) bytes += bytes_of_listed(batch_[i]);
  return bytes;
}

void range_reading::go_on() {
  for (; at_ < batch_.size(); ++at_) {
    auto& key = batch_[at_];
    if (is_before_start(key.key)) continue;
    if (is_after_end(key.key)) return finish(false);
    if (bytes_ >= bytes_max_ || (asked_.limit > 0 && std::cmp_equal(page_.items.size(), asked_.limit))) return finish(true);
    bytes_ += bytes_of_listed(key);
    if (bytes_ > result_meter::bytes_max)
      return give(error{errc::invalid_argument, "the list is longer than 64 MiB; read it as a range with a limit"});
    if (auto why = cluster_->count_answer(bytes_of_listed(key))) return give(std::move(*why));
    page_.items.push_back({{std::move(key.key)},
                           std::exchange(key.value, {}).str(),
                           key.revision,
                           stamp_of_ms(key.expires_at_ms),
                           stamp_of(key.modified)});
  }
  if (cluster_->has_caller_left()) return give(error{errc::unavailable, "the caller has left"});
  batches_.next([self = shared_from_this()](result<std::vector<kv::listed_key>> batch) {
    if (!batch) return self->give(batch.error());
    self->batch_ = std::move(*batch);
    self->at_ = 0;
    self->batch_.empty() ? self->finish(false) : self->go_on();
  });
}

bool range_reading::is_before_start(const std::string& key) const {
  return asked_.start && (asked_.is_start_included ? key < asked_.start->value : key <= asked_.start->value);
}

bool range_reading::is_after_end(const std::string& key) const {
  return asked_.end && (asked_.is_end_included ? key > asked_.end->value : key >= asked_.end->value);
}

void range_reading::finish(bool has_more) {
  page_.type = key_outcome::got;
  page_.has_more = has_more;
  if (has_more)
    page_.cursor = text{write_cursor(batches_.moment ? batches_.moment() : timestamp{}, page_.items.back().key.value)};
  give(std::exchange(page_, {}));
}

void range_reading::give(result<range_answer> page) {
  cluster_ = nullptr;
  std::exchange(done_, nullptr)(std::move(page));
}

}  // namespace kahuna::ports::original
