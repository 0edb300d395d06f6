// etcd's Watch service. Each watch of a stream knows the revision up to which everything was reported, and has one request
// waiting at the partition's leader. It asks a new leader from that revision on.
#include <algorithm>
#include <charconv>
#include <deque>
#include <map>
#include <memory>
#include <utility>

#include "client/internal/machine.hpp"
#include "core/etcd/key_state.hpp"
#include "ports/common/json_messages.hpp"
#include "ports/etcd/services.hpp"

namespace kahuna::ports::etcd {

namespace {

namespace messages = kahuna::etcd;
using std::chrono::milliseconds;

constexpr std::uint32_t wait_ms_max = 45'000;
constexpr std::uint32_t quiet_ms = 5'000;  // after which a watch with progress_notify gets the revision
constexpr milliseconds pause_without_leader{200};
constexpr milliseconds leaderless_max{3'000};
constexpr std::int64_t no_watch = -1;
constexpr std::size_t watches_max = 4'096;  // of a stream
// What a watch takes of memory besides its range, here and in the client.
constexpr std::size_t watch_bytes = 2048;
constexpr std::size_t fragment_bytes = 3 << 19;  // 1.5 MiB, as etcd's

struct create_request {
  std::string key{};
  std::string range_end{};
  std::int64_t start_revision = 0;
  bool progress_notify = false;
  std::vector<messages::event_filter> filters{};
  bool prev_kv = false;
  std::int64_t watch_id = 0;
  bool fragment = false;

  KAHUNA_PROTOBUF((1, key), (2, range_end), (3, start_revision), (4, progress_notify), (5, filters), (6, prev_kv),
                  (7, watch_id), (8, fragment))
};

struct cancel_request {
  std::int64_t watch_id = 0;

  KAHUNA_PROTOBUF((1, watch_id))
};

struct watch_request {
  std::optional<create_request> create{};
  std::optional<cancel_request> cancel{};
  std::optional<empty_request> progress{};

  KAHUNA_PROTOBUF((1, create, "create_request"), (2, cancel, "cancel_request"), (3, progress, "progress_request"))
};

struct stream_request : watch_request {
  std::unique_ptr<memory_claim> held{};
};

struct watched {
  std::unique_ptr<memory_claim> held{};
  std::int64_t id = 0;
  kv::etcd_watch_request asked{};  // everything before `from` was reported
  bool is_accepted = false;        // its first revision was not compacted when it began
  bool is_notified = false;
  bool is_fragmented = false;
  // The pages so far of a revision that has several. It is sent at once: fragments of two watches must not alternate.
  std::string joined{};
  std::unique_ptr<result_meter> meter{};
  std::uint64_t question = 0;  // the number of the last request; answers to earlier ones are ignored
};

class watch_stream : public std::enable_shared_from_this<watch_stream> {
 public:
  explicit watch_stream(call_pointer by) : asking_(std::move(by)) {}

  void start() {
    asking_->when_left([self = shared_from_this()] { self->stop(); });
    // The stream continues after its caller has sent its last message.
    asking_->listen([self = shared_from_this()](std::optional<std::string> message) {
      if (message) self->take(std::move(*message));
    });
  }

 private:
  void take(std::string message) {
    auto said = protobuf::decode<watch_request>(message);
    if (is_over_) return;
    if (!said) return end(refused(messages::failure::malformed));
    auto held = std::make_unique<memory_claim>(asking_->watch_memory());
    if (orders_.size() == 2 * watches_max || !held->resize(watch_bytes + 4 * message.size()))
      return end(status_of(no_memory_left()));
    orders_.push_back({std::move(*said), std::move(held)});
    if (orders_.size() == 1) next_order();
  }

  // One request at a time: clients expect the answers in the order of their requests.
  void next_order() {
    if (is_over_ || orders_.empty()) return;
    const auto& order = orders_.front();
    if (order.cancel) return cancel(order.cancel->watch_id);
    if (!order.create && !order.progress) return order_done();
    // Asks for the current revision. Callers without the right to a range get it with the refusal.
    kv::etcd_watch_request now{.first = std::string(1, '\0')};
    if (order.create) {
      if (!order.create->key.empty()) now.first = order.create->key;
      now.range_end = order.create->range_end;
    } else if (!all_.empty()) {
      now.first = all_.begin()->second.asked.first;
      now.range_end = all_.begin()->second.asked.range_end;
    } else {
      return order_done();
    }
    ask(std::move(now), [](watch_stream& self, const result<kv::etcd_response>& told) {
      if (!told && told.error().code != errc::permission_denied) return self.retry_order(told.error());
      self.leaderless_since_.reset();
      auto order = std::move(self.orders_.front());
      if (order.create)
        self.create(*order.create, std::move(order.held), told);
      else if (told)
        self.tell_progress(*told);
      self.order_done();
    });
  }

  void order_done() {
    orders_.pop_front();
    next_order();
  }

  void retry_order(const error& why) {
    if (is_to_end(why)) return;
    timer_ = asking_->thread().after(pause_without_leader, [self = shared_from_this()] { self->next_order(); });
  }

  // --- orders

  void create(create_request wanted, std::unique_ptr<memory_claim> held, const result<kv::etcd_response>& now) {
    if (now) newest_ = *now;
    const auto refuse = [&](std::string why) {
      messages::watch_response told;
      told.watch_id = no_watch;
      told.created = told.canceled = true;
      told.cancel_reason.value = std::move(why);
      send(std::move(told), newest_);
    };
    if (!now) return refuse(status_of(now.error()).message);
    if (wanted.start_revision < 0) return refuse(refused(messages::failure::compacted).message);
    if (wanted.key.empty()) wanted.key.assign(1, '\0');
    const auto range = messages::range_of(wanted.key, wanted.range_end);
    if (!range.to.empty() && range.from >= range.to) return refuse("mvcc: watcher range is empty");
    if (wanted.watch_id != 0 && all_.contains(wanted.watch_id))
      return refuse("mvcc: duplicate watch ID provided on the WatchStream");
    if (all_.size() == watches_max) return refuse("etcdserver: too many requests");
    if (wanted.watch_id == 0) {
      while (all_.contains(next_id_)) ++next_id_;
      wanted.watch_id = next_id_++;
    }

    watched made;
    made.held = std::move(held);
    made.id = wanted.watch_id;
    made.is_accepted = wanted.start_revision == 0 || wanted.start_revision >= now->revision;
    made.is_notified = wanted.progress_notify;
    made.is_fragmented = wanted.fragment;
    made.asked.first = std::move(wanted.key);
    made.asked.range_end = std::move(wanted.range_end);
    made.asked.from = wanted.start_revision != 0 ? wanted.start_revision : now->revision + 1;
    made.asked.wait_ms = wanted.progress_notify ? quiet_ms : wait_ms_max;
    made.asked.watch = client::random_number();
    made.asked.with_previous = wanted.prev_kv;
    made.asked.position = 1;
    for (const auto filter : wanted.filters)
      (filter == messages::event_filter::no_put ? made.asked.without_puts : made.asked.without_deletes) = true;
    const auto id = made.id;
    all_.emplace(id, std::move(made));
    messages::watch_response told;
    told.watch_id = id;
    told.created = true;
    send(std::move(told), *now, [self = shared_from_this(), id] { self->read(id); });
  }

  void cancel(std::int64_t id) {
    if (const auto gone = all_.extract(id)) {
      asking_->end_wait(gone.mapped().asked.watch);
      timers_.erase(id);
      messages::watch_response told;
      told.watch_id = id;
      told.canceled = true;
      send(std::move(told), newest_);
    }
    order_done();
  }

  // Reports the revision that was current at the request, once all watches have reported everything up to it.
  void tell_progress(const kv::etcd_response& now) {
    progress_ = now;
    for (auto& [id, one] : all_) {
      if (one.asked.from > now.revision) continue;
      one.asked.until = now.revision;
      read(id);
    }
    answer_progress();
  }

  void answer_progress() {
    const auto is_behind = [&](const auto& entry) { return entry.second.asked.from <= progress_->revision; };
    if (!progress_ || std::any_of(all_.begin(), all_.end(), is_behind)) return;
    messages::watch_response told;
    told.watch_id = no_watch;
    send(std::move(told), *std::exchange(progress_, std::nullopt));
  }

  // --- events

  void read(std::int64_t id) {
    const auto found = all_.find(id);
    if (is_over_ || found == all_.end()) return;
    const auto question = found->second.question = ++questions_;
    auto asked = found->second.asked;
    // The leader refuses a compacted revision only if the request does not wait.
    if (!found->second.is_accepted) asked.wait_ms = 0;
    ask(std::move(asked),
        [id, question](watch_stream& self, const result<kv::etcd_response>& told) { self.take(id, question, told); });
  }

  void take(std::int64_t id, std::uint64_t question, const result<kv::etcd_response>& told) {
    const auto found = all_.find(id);
    if (found == all_.end() || found->second.question != question) return;
    auto& one = found->second;
    if (!told) {
      if (told.error().code == errc::permission_denied) return drop(id, {}, status_of(told.error()).message);
      if (told.error().code == errc::overloaded) forget_pages(one);
      if (!is_to_end(told.error())) read_later(id);
      return;
    }
    leaderless_since_.reset();
    newest_ = *told;
    newest_.message = {};  // only its header is needed
    if (told->compacted != 0) return drop(id, told->compacted, {});
    // A watch from a future revision is told no progress.
    const bool is_reached = told->revision >= one.asked.from - 1;
    const bool has_waited = std::exchange(one.is_accepted, true);
    std::uint32_t position = 0;
    std::from_chars(told->next.data(), told->next.data() + told->next.size(), position);
    // A leader that was replaced may lack the revision.
    if (one.meter != nullptr && told->message.empty()) return read_later(id);
    if ((position != 0 || one.meter != nullptr) && !join(one, *told)) return;
    one.asked.from = std::max(one.asked.from, told->revision + 1);
    one.asked.position = std::max<std::uint32_t>(position, 1);
    if (position != 0) return read(id);
    const auto joined = std::exchange(one.joined, {});
    // The connection counts what is sent.
    const bool is_joined = std::exchange(one.meter, nullptr) != nullptr;
    const auto events = is_joined ? std::string_view(joined) : told->message.view();
    one.asked.until = 0;
    const auto go_on = [self = shared_from_this(), id] { self->read(id); };
    if (events.empty() && !(one.is_notified && has_waited && is_reached && told->next.empty() && !progress_)) {
      go_on();
    } else {
      messages::watch_response said;
      said.watch_id = id;
      if (one.is_fragmented && !events.empty()) {
        said.events = protobuf::decode<messages::watch_response>(events).value_or(messages::watch_response{}).events;
        send_fragments(std::move(said), *told, go_on);
      } else {
        send(std::move(said), *told, go_on, events);
      }
    }
    answer_progress();
  }

  // Returns false if the page has no room. The watch then begins its revision again later, or is cancelled.
  bool join(watched& one, const kv::etcd_response& page) {
    if (one.meter == nullptr) one.meter = asking_->new_meter();
    const auto why = one.meter->add(page.message.size());
    if (!why) {
      one.joined += page.message.view();
      return true;
    }
    if (why->code != errc::overloaded) {
      drop(one.id, 0,
           "the events of one revision are longer than 64 MiB, or than --memory allows; watch fewer keys, or without prev_kv");
      return false;
    }
    forget_pages(one);
    read_later(one.id);
    return false;
  }

  static void forget_pages(watched& one) {
    std::string().swap(one.joined);
    one.meter.reset();
    one.asked.position = 1;
  }

  void read_later(std::int64_t id) {
    timers_[id] = asking_->thread().after(pause_without_leader, [self = shared_from_this(), id] { self->read(id); });
  }

  void drop(std::int64_t id, std::int64_t compacted, std::string why) {
    asking_->forget_wait(all_.at(id).asked.watch);
    all_.erase(id);
    timers_.erase(id);
    messages::watch_response told;
    told.watch_id = id;
    told.canceled = true;
    told.compact_revision = compacted;
    told.cancel_reason.value = std::move(why);
    send(std::move(told), newest_);
    answer_progress();
  }

  // --- the caller

  // `events`: as encoded by the partition's leader.
  void send(messages::watch_response told, const kv::etcd_response& at, std::function<void()> taken = {},
            std::string_view events = {}) {
    told.header = asking_->header_of(at);
    auto message = protobuf::encode(told);
    message += events;
    asking_->send(std::move(message), std::move(taken));
  }

  void send_fragments(messages::watch_response told, const kv::etcd_response& at, const std::function<void()>& taken) {
    auto rest = std::move(told.events);
    for (auto next = rest.begin(); next != rest.end();) {
      std::size_t bytes = 0;
      told.events.clear();
      do {
        bytes += next->kv->value.size() + next->kv->key.size() + (next->prev_kv ? next->prev_kv->value.size() : 0);
        told.events.push_back(std::move(*next++));
      } while (next != rest.end() && bytes < fragment_bytes);
      told.fragment = next != rest.end();
      send(told, at, told.fragment ? std::function<void()>() : taken);
    }
    if (rest.empty()) send(std::move(told), at, taken);
  }

  // --- the cluster

  template <class Then>
  void ask(kv::etcd_watch_request question, Then then) {
    asking_->submit(std::move(question), [self = shared_from_this(), then](const result<kv::etcd_response>& told) {
      if (!self->is_over_) then(*self, told);
    });
  }

  // Ends the stream after a lasting error, or if the caller does not want to wait for a leader. Returns whether it did.
  bool is_to_end(const error& why) {
    const bool is_passing =
        why.code != errc::invalid_argument && why.code != errc::data_corrupted && why.code != errc::unauthenticated;
    if (why.code == errc::overloaded) return false;
    const auto now = asking_->thread().now();
    if (!leaderless_since_) leaderless_since_ = now;
    if (is_passing && !(asking_->requires_leader() && now - *leaderless_since_ >= leaderless_max)) return false;
    end(status_of(why));
    return true;
  }

  void end(const status& why) {
    asking_->end(why);
    stop();
  }

  void stop() {
    is_over_ = true;
    timer_.reset();
    timers_.clear();
    all_.clear();
  }

  const call_pointer asking_;
  std::deque<stream_request> orders_;
  std::map<std::int64_t, watched> all_;
  std::int64_t next_id_ = 0;
  std::uint64_t questions_ = 0;
  kv::etcd_response newest_{};  // the last answer of a leader, for headers
  std::optional<kv::etcd_response> progress_;
  std::optional<executor::clock::time_point> leaderless_since_;
  std::map<std::int64_t, executor::timer> timers_;
  executor::timer timer_;
  bool is_over_ = false;
};

}  // namespace

std::optional<std::string> watch_message_of(std::string_view json, std::size_t& items_left) {
  return common::message_of_json<watch_request>(json, items_left);
}

void serve_watch(const call_pointer& call, std::string) { std::make_shared<watch_stream>(call)->start(); }

}  // namespace kahuna::ports::etcd
