#include "ports/redis/message_feed.hpp"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

#include "client/internal/machine.hpp"
#include "core/routing/internal_keys.hpp"

namespace kahuna::ports::redis {

namespace {

constexpr std::chrono::seconds feed_look_interval{1};
// The subscribers of a dead node are counted for this long.
constexpr std::uint32_t counts_ttl_ms = 5'000;
// Nodes refuse requests while thousands are under way.
constexpr std::size_t count_writes_max = 512;

}  // namespace

std::shared_ptr<message_feed> message_feed::make(const std::shared_ptr<message_hub>& hub,
                                                 std::shared_ptr<common::front> front) {
  auto made = std::make_shared<message_feed>(hub, std::move(front));
  hub->wake_feed_by([weak = std::weak_ptr(made)] {
    if (const auto self = weak.lock()) self->advance();
  });
  return made;
}

message_feed::message_feed(std::shared_ptr<message_hub> hub, std::shared_ptr<common::front> front)
    : hub_(std::move(hub)), front_(std::move(front)), name_(std::to_string(client::random_number())) {}

template <class Answer, class Then>
std::function<void(Answer)> message_feed::here(Then then) {
  return [weak = weak_from_this(), &on = thread(), then = std::move(then)](Answer answer) {
    on.post([weak, then, answer = std::move(answer)]() mutable {
      if (const auto self = weak.lock()) then(std::move(answer));
    });
  };
}

// A watch that begins at the newest subscription passes over messages for earlier ones, but none of those has been answered.
void message_feed::advance() {
  if (is_connecting_ || writes_ != 0) return;
  if (by_ == nullptr) return connect();
  auto work = hub_->take_work();
  if (!watch_ && work.since != timestamp{}) {
    watch_ = by_->cluster.watch({.bucket = std::string(routing::channel_bucket), .after = client::watch_position(work.since)});
    partition_ = watch_->partitions().front();
    read();
  }
  if (work.counts.empty() && work.waiters.empty()) return;
  rounds_.push_back({std::move(work.waiters)});
  unwritten_ = std::move(work.counts);
  write_more();
  release_waiters();
}

void message_feed::connect() {
  using found = result<std::shared_ptr<common::principal>>;
  is_connecting_ = true;
  front_->act_as_node(here<found>([this](const found& by) {
    is_connecting_ = false;
    if (by) {
      by_ = *by;
      look_ = thread().after(feed_look_interval, [this] { look(); });
      return advance();
    }
    rounds_.push_back({hub_->take_work().waiters});
    stop_watching();
  }));
}

// --- counts -------------------------------------------------------------------------------------------------------

void message_feed::write_more() {
  if (session_.number == 0) session_ = {client::random_number(), counts_ttl_ms};
  for (; !unwritten_.empty() && writes_ < count_writes_max; unwritten_.pop_back(), ++writes_) {
    const auto& [what, count] = unwritten_.back();
    auto key = count_prefix(what) + name_;
    auto done = here<kv::operation_response>([this](const kv::operation_response& answer) { on_written(answer); });
    if (count == 0)
      by_->cluster.submit(kv::delete_request{.key = std::move(key)}, std::move(done));
    else
      by_->cluster.submit(kv::attach_request{{.key = std::move(key), .value = std::to_string(count)}, session_},
                          std::move(done));
  }
}

void message_feed::on_written(const kv::operation_response& answer) {
  auto& written = rounds_.back().written;
  if (const auto* set = std::get_if<kv::attach_response>(&answer); set != nullptr && set->is_set) {
    written = std::max(written, set->modified);
    if (session_.opened == timestamp{}) session_.opened = set->opened;
  } else if (const auto* erased = std::get_if<kv::delete_response>(&answer)) {
    if (erased->is_deleted) written = std::max(written, erased->modified);
  } else {
    are_counts_wrong_ = true;
    unwritten_.clear();
  }
  --writes_;
  write_more();
  if (writes_ != 0) return;
  release_waiters();
  advance();
}

void message_feed::release_waiters() {
  for (; rounds_.size() > (writes_ != 0 ? 1 : 0) && (!watch_ || rounds_.front().written <= position_); rounds_.pop_front())
    for (const auto& done : rounds_.front().waiters) done(true);
}

// --- messages -----------------------------------------------------------------------------------------------------

void message_feed::read() {
  if (!watch_) return;
  watch_->submit_next(here<result<client::watch_batch>>([this, number = watches_](const result<client::watch_batch>& batch) {
    if (number != watches_) return;
    if (!batch) return stop_watching();
    page_ = kahuna::redis::messages_in(batch->changes);
    delivered_ = 0;
    page_end_ = batch->position.moment();
    deliver();
  }));
}

// The sessions send a slice to their sockets before the next one is delivered.
void message_feed::deliver() {
  if (delivered_ < page_.size()) {
    judge();
    delivered_ += hub_->use([&](message_hub::table& table) { return table.deliver(std::span(page_).subspan(delivered_)); });
  }
  if (delivered_ < page_.size())
    return here<std::uint64_t>([this](std::uint64_t number) {
      if (number == watches_) deliver();
    })(watches_);
  page_ = {};
  position_ = page_end_;
  release_waiters();
  read();
}

void message_feed::judge() {
  if (const auto& users = front_->settings().users) hub_->judge(users().record);
}

// The subscribers would miss messages from now on.
void message_feed::stop_watching() {
  ++watches_;
  watch_.reset();
  page_ = {};
  hub_->use([](message_hub::table& table) { table.drop_if([](const auto&, const auto&) { return true; }); });
  release_waiters();
}

// A subscription that is made after is_idle() has its own `since`, and begins another watch.
void message_feed::look() {
  if (rounds_.empty() && hub_->is_idle()) {
    ++watches_;
    watch_.reset();
    session_ = {};
    are_counts_wrong_ = false;
    by_.reset();
    return look_.reset();
  }
  look_ = thread().after(feed_look_interval, [this] { look(); });
  judge();
  if (writes_ == 0 && std::exchange(are_counts_wrong_, false)) {
    session_ = {};
    hub_->use([](message_hub::table& table) { table.note_all_counts(); });
  }
  if (session_.opened == timestamp{}) return;
  by_->cluster.submit(kv::renew_request{partition_, session_},
                      here<kv::operation_response>([this, number = session_.number](const kv::operation_response& answer) {
                        const auto* failed = std::get_if<error>(&answer);
                        if (failed != nullptr && failed->code == errc::lost && number == session_.number)
                          are_counts_wrong_ = true;
                      }));
}

}  // namespace kahuna::ports::redis
