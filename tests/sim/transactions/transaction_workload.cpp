#include "tests/sim/transactions/transaction_workload.hpp"

#include <algorithm>
#include <set>
#include <sstream>

#include "core/base/check.hpp"
#include "core/api/answer_digest.hpp"
#include "core/api/operation_routing.hpp"
#include "core/api/request_digest.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::testing {

namespace {

constexpr std::chrono::milliseconds attempt_timeout(300);
constexpr std::int64_t visit_us = 3'000'000;
constexpr std::chrono::milliseconds transaction_timeout(3'000);
// The number of each commit with a receipt, as in ports/api/transactions.cpp.
constexpr std::uint64_t receipt_sequence = std::uint64_t{1} << 32;
constexpr std::string_view never_written = "what nobody has written";

std::vector<std::uint64_t> parse(std::string_view text) {
  std::vector<std::uint64_t> list;
  std::istringstream in{std::string(text)};
  for (std::uint64_t value = 0; in >> value;) list.push_back(value);
  return list;
}

std::string print(const std::vector<std::uint64_t>& list) {
  std::string out;
  for (const auto value : list) out += (out.empty() ? "" : " ") + std::to_string(value);
  return out;
}

}  // namespace

struct transaction_workload::client {
  std::uint64_t id = 0;
  std::uint64_t next_sequence = 1;
  std::uint64_t next_transaction = 1;
  hlc clock;  // the highest stamp that it has heard of
  append_transaction work;
  std::map<std::string, std::vector<std::uint64_t>> lists;  // as the transaction sees them
  kv::transaction_header header;
  std::uint32_t number = 0;
  std::uint64_t heard = 0;
  std::vector<std::string> keys;  // still to be touched
  std::optional<std::string> reading;
  bool is_bucket = false;
  std::vector<kv::step_operation> several;  // that are under way, in one step
  instant deadline;
  std::int64_t echo_us = 0;  // the requests of the transaction come again so much later
};

// --- clients ------------------------------------------------------------------------------------------------------

std::string transaction_workload_options::describe() const {
  std::ostringstream out;
  out << "partitions " << partitions << " clients " << clients << " buckets " << buckets << " keys " << keys_per_bucket << " optimistic "
      << optimistic_percent << "% snapshots " << snapshot_percent << "% single " << single_percent << "% several " << several_percent << "% swaps " << swap_percent << "% echoes " << echo_percent << "% give up "
      << give_up_percent << "% tries " << tries_percent << "% reused numbers " << reuse_percent << '%';
  return out.str();
}

transaction_workload::transaction_workload(transaction_workload_options options, std::uint64_t seed, virtual_time& time, ask_function ask)
    : options_(options), dice_(seed), time_(time), ask_(std::move(ask)) {
  for (int i = 0; i < options_.clients; ++i) {
    clients_.push_back(std::make_unique<client>());
    clients_.back()->id = static_cast<std::uint64_t>(i) + 100;
  }
}

transaction_workload::~transaction_workload() = default;

void transaction_workload::start() {
  for (auto& c : clients_) time_.at(static_cast<std::int64_t>(dice_.below(5'000)), [this, working = c.get()] { begin_work(*working); });
}

void transaction_workload::calm_down(bool is_over) {
  is_faulty_ = false;
  is_working_ = !is_over;
}

void transaction_workload::note(const std::string& what) {
  for (const auto c : what) digest_ = (digest_ ^ static_cast<unsigned char>(c)) * 1099511628211ull;
}

bool transaction_workload::happens(int percent) { return percent != 0 && dice_.chance(static_cast<std::uint64_t>(percent), 100); }

void transaction_workload::note_wrong(const std::string& what) {
  if (wrong_.empty()) wrong_ = what + ", at " + std::to_string(time_.now_us());
}

std::string transaction_workload::check() const {
  if (!wrong_.empty()) return wrong_;
  std::multiset<std::uint64_t> written;
  for (const auto& [key, list] : final_lists_) written.insert(list.begin(), list.end());
  for (const auto& values : rival_values_) {
    std::size_t times = 0;
    for (const auto value : values) times += written.count(value);
    if (times > 1) return "a request was applied " + std::to_string(times) + " times: its tries appended " + print(values);
  }
  return history_.check(final_lists_);
}

std::string transaction_workload::read_final_lists() {
  for (int b = 0; b < options_.buckets; ++b)
    for (int k = 0; k < options_.keys_per_bucket; ++k) {
      const auto key = "b" + std::to_string(b) + "/k" + std::to_string(k);
      kv::partition_request read;
      read.op = kv::get_request{.key = key};
      bool is_over = false, is_answered = false;
      ask_again(*clients_.front(), read, time_.steady_now() + std::chrono::seconds(2), [&, key](const kv::operation_response& response) {
        const auto* got = std::get_if<kv::get_response>(&response);
        is_over = true;
        is_answered = got != nullptr;
        if (got != nullptr) final_lists_[key] = parse(got->value.view());
      });
      while (!is_over) time_.run(std::chrono::milliseconds(5));
      if (!is_answered) return "key " + key + " can't be read";
    }
  return "";
}

std::string transaction_workload::random_key() {
  return "b" + std::to_string(dice_.below(static_cast<std::uint64_t>(options_.buckets))) + "/k" +
         std::to_string(dice_.below(static_cast<std::uint64_t>(options_.keys_per_bucket)));
}

// Repeats the request under its identity until it is answered for good, or the deadline has passed.
void transaction_workload::ask_again(client& c, kv::partition_request request, instant deadline, response_handler done, bool is_first) {
  const auto partition = *kv::partition_of(routing::partition_map{0, static_cast<std::uint32_t>(options_.partitions), 1, {}}, request.op);
  const bool has_echo = c.echo_us != 0 && is_first && std::holds_alternative<kv::transaction_request>(request.op);
  if (has_echo) ++request.attempt;  // the echo is the attempt before
  ask_(partition, request, attempt_timeout, c.clock, [this, &c, request, deadline, done](const kv::operation_response& response) {
    const auto* failure = std::get_if<error>(&response);
    const bool is_worth_repeating = failure != nullptr && failure->code != errc::aborted && failure->code != errc::invalid_argument;
    if (!is_worth_repeating || time_.steady_now() >= deadline) return done(response);
    time_.at(static_cast<std::int64_t>(dice_.between(1'000, 30'000)), [this, &c, request, deadline, done] {
      auto again = request;
      ++again.attempt;
      ask_again(c, again, deadline, done, false);
    });
  }, has_echo ? c.echo_us : 0);
}

void transaction_workload::begin_work(client& c) {
  // The first one goes away for good after a while: what is remembered of it must be kept without its help.
  const bool is_gone = &c == clients_.front().get() && clients_.size() > 3 && time_.now_us() > visit_us;
  if (!is_working_ || is_gone) return;
  ++busy_;
  c.work = {};
  c.work.began = time_.now_us();
  c.deadline = time_.steady_now() + std::chrono::duration_cast<duration>(transaction_timeout);
  const auto kind = static_cast<int>(dice_.below(100));
  if (kind < options_.single_percent) return run_single(c);
  if (kind < options_.single_percent + options_.snapshot_percent) return run_snapshot(c);
  if (happens(options_.tries_percent)) return run_retried(c);
  if (dice_.chance(static_cast<std::uint64_t>(options_.swap_percent), 100)) return run_swap(c);
  run_transaction(c);
}

void transaction_workload::end_work(client& c) {
  --busy_;
  c.work.ended = time_.now_us();
  switch (c.work.ended_as) {
    case append_transaction::outcome::committed: ++committed_; break;
    case append_transaction::outcome::aborted: ++aborted_; break;
    case append_transaction::outcome::unknown: ++unknown_; break;
  }
  note(std::to_string(c.id) + ':' + std::to_string(static_cast<int>(c.work.ended_as)) + '@' + std::to_string(time_.now_us()));
  if (!c.work.reads.empty() || !c.work.appends.empty()) history_.add(std::move(c.work));
  time_.at(static_cast<std::int64_t>(dice_.below(10'000)), [this, &c] { begin_work(c); });
}

// Reads a key and appends to it if nobody has changed it since: two operations, of which the second is a transaction by itself.
void transaction_workload::run_single(client& c) {
  c.work.note = "single";
  const auto key = random_key();
  kv::partition_request read;
  read.client = c.id;
  read.op = kv::get_request{.key = key};
  ask_again(c, read, c.deadline, [this, &c, key](const kv::operation_response& response) {
    const auto* got = std::get_if<kv::get_response>(&response);
    if (got == nullptr) return end_work(c);
    auto list = parse(got->value.view());
    append_transaction seen = c.work;
    seen.reads[key] = list;
    seen.ended = time_.now_us();
    seen.ended_as = append_transaction::outcome::committed;
    history_.add(seen);
    c.work.began = time_.now_us();
    const auto value = next_value_++;
    c.work.reads[key] = list;
    c.work.appends[key] = {value};
    list.push_back(value);
    kv::partition_request write;
    write.client = c.id;
    write.sequence = c.next_sequence++;
    write.floor = write.sequence;
    write.issued_at = timestamp_at(time_.wall_now_ms());
    write.op = kv::set_request{.key = key, .value = print(list), .if_revision = got->revision};
    ask_again(c, write, c.deadline, [this, &c, write](const kv::operation_response& answer) {
      expect_valid(answer);
      const auto* set = std::get_if<kv::set_response>(&answer);
      if (set != nullptr) c.work.ended_as = set->is_set ? append_transaction::outcome::committed : append_transaction::outcome::aborted;
      if (set != nullptr && set->is_set) return maybe_reuse_number(c, write, [this, &c] { end_work(c); });
      end_work(c);
    });
  });
}

// All partitions are asked for their clocks, and then some keys and a bucket are read as of the latest.
void transaction_workload::run_snapshot(client& c) {
  c.work.note = "snapshot";
  c.work.is_snapshot = true;
  struct round {
    std::size_t missing = 0;
    timestamp moment;
    bool has_failed = false;
  };
  auto clocks = std::make_shared<round>();
  clocks->missing = static_cast<std::size_t>(options_.partitions);
  for (int p = 0; p < options_.partitions; ++p) {
    kv::partition_request question;
    question.client = c.id;
    question.op = kv::read_clock_request{partition_id{static_cast<std::uint32_t>(p)}};
    ask_again(c, question, c.deadline, [this, &c, clocks](const kv::operation_response& response) {
      const auto* clock = std::get_if<kv::clock_response>(&response);
      if (clock != nullptr)
        clocks->moment = std::max(clocks->moment, clock->now);
      else
        clocks->has_failed = true;
      if (--clocks->missing != 0) return;
      if (clocks->has_failed) return end_work(c);
      auto reads = std::make_shared<round>();
      std::set<std::string> keys;
      for (int i = 0; i < 3; ++i) keys.insert(random_key());
      reads->missing = keys.size();
      for (const auto& key : keys) {
        kv::partition_request read;
        read.client = c.id;
        read.op = kv::get_request{.key = key, .as_of = clocks->moment};
        ask_again(c, read, c.deadline, [this, &c, key, reads](const kv::operation_response& answer) {
          const auto* got = std::get_if<kv::get_response>(&answer);
          if (got != nullptr)
            c.work.reads[key] = parse(got->value.view());
          else
            reads->has_failed = true;
          if (--reads->missing != 0) return;
          if (reads->has_failed) c.work.reads.clear();
          if (!reads->has_failed) c.work.ended_as = append_transaction::outcome::committed;
          end_work(c);
        });
      }
    });
  }
}

void transaction_workload::begin_transaction(client& c) {
  c.lists.clear();
  c.several.clear();
  c.number = 0;
  c.heard = 0;
  c.header.id = {timestamp_at(time_.wall_now_ms()), c.id, c.next_transaction++};
  c.header.anchor = routing::partition_of_key(routing::hash_slices{static_cast<std::uint32_t>(options_.partitions)}, c.keys.back());
  c.header.locking = dice_.chance(static_cast<std::uint64_t>(options_.optimistic_percent), 100) ? kv::locking_mode::optimistic
                                                                                                : kv::locking_mode::pessimistic;
  c.echo_us = dice_.chance(static_cast<std::uint64_t>(options_.echo_percent), 100) ? static_cast<std::int64_t>(dice_.below(400'000)) : 0;
  c.header.timeout_ms = static_cast<std::uint32_t>(transaction_timeout.count());
  c.reading.reset();
  c.is_bucket = false;
  c.work.note = c.header.locking == kv::locking_mode::optimistic ? "optimistic" : "pessimistic";
}

void transaction_workload::run_transaction(client& c) {
  c.keys.clear();
  for (auto count = dice_.between(1, 4); count > 0; --count) c.keys.push_back(random_key());
  begin_transaction(c);
  next_step(c);
}

// Reads two keys, and then appends to both if nobody has changed either since: a transaction that is one step.
void transaction_workload::run_swap(client& c) {
  c.keys = {random_key(), random_key()};
  begin_transaction(c);
  c.work.note += " swap";
  auto swap = std::make_shared<kv::write_and_commit_step>();
  const auto read = [this, &c, swap](const auto& self) -> void {
    if (c.keys.empty()) {
      c.work.began = time_.now_us();
      return ask_step(c, std::move(*swap));
    }
    const auto key = c.keys.back();
    c.keys.pop_back();
    if (c.lists.contains(key)) return self(self);
    kv::partition_request get;
    get.client = c.id;
    get.op = kv::get_request{.key = key};
    ask_again(c, get, c.deadline, [this, &c, key, swap, self](const kv::operation_response& response) {
      const auto* got = std::get_if<kv::get_response>(&response);
      if (got == nullptr) {
        c.work.ended_as = append_transaction::outcome::aborted;
        return end_work(c);
      }
      c.work.reads[key] = c.lists[key] = parse(got->value.view());
      append(c, key);
      swap->writes.push_back(kv::set_request{.key = key, .value = print(c.lists[key]), .if_revision = got->revision});
      self(self);
    });
  };
  read(read);
}

void transaction_workload::append(client& c, const std::string& key) {
  const auto value = next_value_++;
  c.lists[key].push_back(value);
  c.work.appends[key].push_back(value);
}

// What it has read it may append to; and what it reads it may lock for writing, or read once more.
kv::several_step transaction_workload::draw_several(client& c) {
  kv::several_step step;
  if (c.reading && !c.is_bucket && dice_.chance(1, 2)) {
    append(c, *c.reading);
    step.operations.push_back(kv::set_request{.key = *c.reading, .value = print(c.lists[*c.reading])});
    if (dice_.chance(1, 2)) step.operations.push_back(kv::get_request{.key = *c.reading});
  }
  c.reading.reset();
  c.is_bucket = false;
  for (auto count = dice_.between(1, c.keys.size()); count > 0; --count) {
    const auto key = c.keys.back();
    c.keys.pop_back();
    if (dice_.chance(1, 4)) step.operations.push_back(kv::wanted_lock{.key = key});
    step.operations.push_back(kv::get_request{.key = key});
    c.reading = key;
  }
  c.several = step.operations;
  return step;
}

// Some of what it has read it appends to with the commit, if it still reads as it was read, which it does. Now and then it asks for what
// can't be: then nothing of the commit may be done.
kv::transaction_step transaction_workload::draw_commit(client& c) {
  kv::write_and_commit_step last;
  const bool is_with_writes = dice_.chance(static_cast<std::uint64_t>(options_.several_percent), 100);
  for (auto& [key, list] : c.lists) {
    if (!is_with_writes || dice_.chance(1, 2)) continue;
    kv::set_request set{.key = key};
    if (!list.empty() && dice_.chance(1, 3)) set.if_value = print(list);
    if (dice_.chance(1, 20)) set.if_value = shared_bytes(std::string(never_written));
    append(c, key);
    set.value = print(list);
    last.writes.push_back(std::move(set));
  }
  if (last.writes.empty()) return kv::commit_step{};
  return last;
}

void transaction_workload::next_step(client& c) {
  if (is_faulty_ && dice_.chance(static_cast<std::uint64_t>(options_.give_up_percent), 100)) {
    c.work.ended_as = append_transaction::outcome::aborted;
    return end_work(c);
  }
  c.several.clear();
  if (!c.keys.empty() && dice_.chance(static_cast<std::uint64_t>(options_.several_percent), 100)) return ask_step(c, draw_several(c));
  if (c.reading && dice_.chance(2, 3)) {
    // What it has read it appends to.
    const auto key = *std::exchange(c.reading, std::nullopt);
    c.is_bucket = false;
    append(c, key);
    return ask_step(c, kv::set_request{.key = key, .value = print(c.lists[key])});
  }
  if (c.number == 0 && dice_.chance(1, 4)) {
    kv::lock_step ahead;
    for (const auto& key : c.keys) ahead.locks.push_back({.key = key, .lock = dice_.chance(1, 2) ? kv::lock_demand::shared : kv::lock_demand::exclusive});
    // A retry also locks keys that it does not use again.
    for (auto count = dice_.below(6); count > 0; --count) ahead.locks.push_back({.key = random_key()});
    return ask_step(c, std::move(ahead));
  }
  if (!c.keys.empty()) {
    const auto key = c.keys.back();
    c.keys.pop_back();
    c.is_bucket = dice_.chance(1, 5);
    c.reading = key;
    if (c.is_bucket) return ask_step(c, kv::get_by_bucket_request{.bucket = std::string(routing::bucket_of(key))});
    return ask_step(c, kv::get_request{.key = key});
  }
  c.reading.reset();
  if (dice_.chance(1, 20)) return ask_step(c, kv::rollback_step{});
  ask_step(c, draw_commit(c));
}

void transaction_workload::ask_step(client& c, kv::transaction_step step) {
  const bool is_commit = kv::is_commit(step);
  const bool is_writing = std::holds_alternative<kv::write_and_commit_step>(step);
  kv::partition_request request;
  request.client = c.id;
  if (is_commit) {
    request.sequence = c.next_sequence++;
    request.floor = request.sequence;
    request.issued_at = timestamp_at(time_.wall_now_ms());
  }
  request.op = kv::transaction_request{c.header, ++c.number, c.heard, std::move(step)};
  ask_again(c, request, c.deadline, [this, &c, request, is_commit, is_writing](const kv::operation_response& response) {
    expect_valid(response);
    if (std::holds_alternative<kv::commit_response>(response)) {
      if (is_writing) ++written_and_committed_;
      c.work.ended_as = append_transaction::outcome::committed;
      return maybe_reuse_number(c, request, [this, &c] { end_work(c); });
    }
    const auto* failure = std::get_if<error>(&response);
    const bool is_refused = std::holds_alternative<kv::commit_refusal>(response);
    if (failure != nullptr || is_refused || std::holds_alternative<kv::rollback_response>(response)) {
      if (is_refused) ++refused_;
      // Only of a commit can it be unknown whether it was done.
      const bool is_known = !is_commit || is_refused || (failure != nullptr && failure->code == errc::aborted);
      c.work.ended_as = is_known ? append_transaction::outcome::aborted : append_transaction::outcome::unknown;
      return end_work(c);
    }
    c.heard = kv::digest_of(c.heard, response);
    take_step_answer(c, response);
    maybe_reuse_number(c, request, [this, &c] { next_step(c); });
  });
}

void transaction_workload::take_step_answer(client& c, const kv::operation_response& response) {
  const auto took = [&](const std::string& key, const std::vector<std::uint64_t>& list) {
    // Its own appends it sees too; what stood before them was read.
    if (const auto known = c.lists.find(key); known != c.lists.end()) {
      KAHUNA_CHECK(known->second == list, "a transaction does not see what it saw before: " + key + " had " + print(known->second) + " has " + print(list), options_.describe(), c.id, c.number, c.is_bucket, c.header.id, static_cast<int>(c.header.locking));
      return;
    }
    c.lists[key] = list;
    c.work.reads[key] = list;
  };
  if (const auto* got = std::get_if<kv::get_response>(&response)) return took(*c.reading, parse(got->value.view()));
  if (const auto* several = std::get_if<kv::several_response>(&response)) {
    ++several_;
    KAHUNA_CHECK(several->answers.size() == c.several.size(), several->answers.size(), c.several.size());
    for (std::size_t i = 0; i < c.several.size(); ++i)
      if (const auto* get = std::get_if<kv::get_request>(&c.several[i]))
        took(get->key, parse(std::get<kv::get_response>(several->answers[i]).value.view()));
  }
  const auto* page = std::get_if<kv::list_response>(&response);
  if (page == nullptr) return;
  std::map<std::string, std::vector<std::uint64_t>> found;
  for (const auto& item : page->items) found[item.key] = parse(item.value.view());
  const std::string bucket(routing::bucket_of(*c.reading));
  for (int i = 0; i < options_.keys_per_bucket; ++i) {
    const auto key = bucket + "/k" + std::to_string(i);
    took(key, found[key]);
  }
}

// --- used numbers -------------------------------------------------------------------------------------------------

// No request of these clients is invalid, so such an error means that a retry was taken for a different request.
void transaction_workload::expect_valid(const kv::operation_response& response) {
  const auto* failure = std::get_if<error>(&response);
  if (failure != nullptr && failure->code == errc::invalid_argument) note_wrong("a valid request was refused: " + failure->message);
}

// `used` was done. The different request changes nothing if it is done as a new one, and its own answer differs from the first one's.
void transaction_workload::maybe_reuse_number(client& c, kv::partition_request used, std::function<void()> then) {
  if (!happens(options_.reuse_percent)) return then();
  const auto impossible_write = [](const std::string& key) {
    return kv::set_request{.key = key, .if_value = shared_bytes(std::string(never_written))};
  };
  auto* asked = std::get_if<kv::transaction_request>(&used.op);
  if (asked == nullptr)
    used.op = impossible_write(std::get<kv::set_request>(used.op).key);
  else if (kv::is_commit(asked->step))
    asked->step = kv::write_and_commit_step{{impossible_write(random_key())}};
  else
    asked->step = kv::exists_request{.key = random_key()};
  // During the pause the leader may change, or drop the first answer from its memory.
  time_.at(static_cast<std::int64_t>(dice_.below(40'000)), [this, &c, used, then] {
    ask_again(c, used, c.deadline, [this, &c, then](const kv::operation_response& response) {
      const auto* failure = std::get_if<error>(&response);
      if (failure != nullptr && (*failure == kv::reused_number() || *failure == kv::reused_step())) ++reuses_refused_;
      // A later leader does not know the steps of a transaction, and may take this one as new. It does know a write.
      const bool is_own = std::holds_alternative<kv::exists_response>(response) || std::holds_alternative<kv::commit_refusal>(response);
      if (failure == nullptr && !is_own)
        note_wrong("a different request under a used number was not refused: client " + std::to_string(c.id) + ", " + c.work.note);
      then();
    });
  });
}

// --- one request, several tries -----------------------------------------------------------------------------------

// A definite answer. Its receipt has all of it but the timestamp.
struct transaction_workload::try_answer {
  int status = 0;             // of HTTP
  std::uint64_t run = 0;      // with 200: the place of the committed work in retried_request::runs
  std::uint64_t results = 0;  // the digest of the steps' answers
  timestamp modified{};       // with 200

  friend bool operator==(const try_answer&, const try_answer&) = default;
  std::vector<std::uint64_t> numbers() const { return {static_cast<std::uint64_t>(status), run, results, modified.value}; }
};

struct transaction_workload::retried_request {
  client* caller = nullptr;  // null once it has gone on to other work
  std::uint64_t since_ms = 0;
  bool is_writing = false;
  bool is_conditional = false;  // some states of its keys refuse its writes, so that tries differ in their outcome
  bool is_continued = false;    // an earlier request has begun the transaction and read the keys; all tries go on with that one
  std::size_t open_tries = 0;
  std::vector<append_transaction> runs;  // of each try that came to its writes; of a continued transaction there is only one
  std::optional<try_answer> answer;
  std::int64_t answered_at = 0;
};

// The work of one node. Its `id` is the client number of the request's transactions.
struct transaction_workload::one_try : client {
  std::shared_ptr<retried_request> request;
  std::uint32_t tries = 1;
  std::uint64_t run = 0;
  std::chrono::milliseconds patience = transaction_timeout;  // for each step
};

void transaction_workload::run_retried(client& c) {
  auto first = std::make_shared<one_try>();
  const auto request = first->request = std::make_shared<retried_request>();
  request->caller = &c;
  request->since_ms = time_.wall_now_ms();
  request->is_writing = dice_.chance(7, 8);
  request->is_conditional = dice_.chance(1, 3);
  request->is_continued = dice_.chance(1, 3);
  first->id = c.id << 32 | c.next_transaction++;
  first->clock = c.clock;
  std::set<std::string> keys;
  for (auto count = dice_.between(1, 3); count > 0; --count) keys.insert(random_key());
  first->keys.assign(keys.begin(), keys.end());
  begin_transaction(*first);
  first->work.began = time_.now_us();
  first->work.note += request->is_continued ? " continued by tries" : " try";
  ++busy_;
  if (!request->is_continued) return start_tries(*first);
  request->open_tries = 1;
  read_in_try(first, [this, first] {
    draw_writes(*first);
    start_tries(*first);
  });
}

// Tries run at the same time, one after the other, and long after the caller has its answer.
void transaction_workload::start_tries(const one_try& model) {
  auto& request = *model.request;
  request.open_tries = dice_.between(2, 4);
  std::uint32_t tries = 1;
  for (std::size_t i = 0; i < request.open_tries; ++i) {
    auto t = std::make_shared<one_try>(model);
    // A proxy that doubles a try leaves its number as it is.
    if (i != 0 && dice_.chance(3, 4)) ++tries;
    t->tries = tries;
    if (dice_.chance(1, 4)) t->patience = std::chrono::milliseconds(dice_.below(300));
    if (!request.is_continued) t->header.id = {timestamp_at(request.since_ms - (tries - 1) * 1000), t->id, dice_.next() >> 1};
    constexpr std::uint64_t delays_us_max[] = {2'000, 30'000, 300'000, 2'500'000};
    const auto delay_us = i == 0 ? 0 : dice_.below(delays_us_max[dice_.below(std::size(delays_us_max))]);
    time_.at(static_cast<std::int64_t>(delay_us), [this, t] {
      if (t->request->is_continued) return write_in_try(t);
      t->work.began = time_.now_us();
      read_in_try(t, [this, t] {
        draw_writes(*t);
        write_in_try(t);
      });
    });
  }
}

void transaction_workload::read_in_try(const try_pointer& t, std::function<void()> then) {
  t->several.clear();
  for (const auto& key : t->keys) t->several.push_back(kv::get_request{.key = key});
  take_step_in_try(t, kv::several_step{t->several}, [this, t, then](const kv::operation_response& response) {
    take_step_answer(*t, response);
    then();
  });
}

// Like an `add`, the writes follow from what the try has read. Each run appends values of its own, which show whose commit it was.
void transaction_workload::draw_writes(one_try& t) {
  auto& request = *t.request;
  t.several = {kv::exists_request{.key = request.is_continued ? random_key() : t.keys.front()}};
  for (auto& [key, list] : t.lists) {
    if (!request.is_writing) break;
    kv::set_request set{.key = key};
    if (request.is_conditional && list.size() % 3 == 1) set.if_value = shared_bytes(std::string(never_written));
    append(t, key);
    set.value = print(list);
    t.several.push_back(std::move(set));
  }
  t.run = request.runs.size();
  request.runs.push_back(t.work);
}

void transaction_workload::write_in_try(const try_pointer& t) {
  take_step_in_try(t, kv::several_step{t->several}, [this, t](const kv::operation_response& response) {
    const bool is_refused = std::ranges::any_of(std::get<kv::several_response>(response).answers, [](const kv::step_answer& answer) {
      const auto* set = std::get_if<kv::set_response>(&answer);
      return set != nullptr && !set->is_set;
    });
    is_refused ? record_failure(t, 412) : offer(t, {200, t->run, t->heard});
  });
}

// Numbers the request as transacting::ask() and call::submit_as() do.
void transaction_workload::ask_in_try(const try_pointer& t, kv::transaction_step step, response_handler done) {
  const auto number = t->number + 1;
  const bool is_commit = kv::is_commit(step);
  kv::partition_request request;
  request.client = t->id;
  request.sequence = is_commit ? receipt_sequence : number;
  request.floor = number;
  request.attempt = std::max(t->tries, is_commit ? 2u : 1u);
  request.issued_at = timestamp_at(t->request->since_ms);
  request.op = kv::transaction_request{t->header, number, t->heard, std::move(step)};
  ask_again(*t, request, time_.steady_now() + t->patience, [t, done](const kv::operation_response& response) { done(response); });
}

// Calls `done` if the step was taken; otherwise the try ends as in transacting::fail().
void transaction_workload::take_step_in_try(const try_pointer& t, kv::transaction_step step, response_handler done) {
  ask_in_try(t, std::move(step), [this, t, done](const kv::operation_response& response) {
    // The node has died, and leaves its transaction open.
    if (is_faulty_ && happens(options_.give_up_percent)) return end_try(*t, std::nullopt);
    const auto* failure = std::get_if<error>(&response);
    if (failure == nullptr) {
      ++t->number;
      t->heard = kv::digest_of(t->heard, response);
      return done(response);
    }
    // Tries that share a transaction may find that another one has gone on with it, or has committed it.
    const bool is_shared = t->request->is_continued && t->number != 0;
    if (!is_shared || *failure == kv::reused_step()) expect_valid(response);
    // The request that only begins a transaction has no receipt.
    if (t->request->is_continued && !is_shared) return end_try(*t, std::nullopt);
    if (failure->code == errc::aborted || *failure == kv::outdated_step()) return record_failure(t, 409);
    if (failure->code == errc::invalid_argument) return record_failure(t, 400);
    end_try(*t, std::nullopt);
  });
}

void transaction_workload::record_failure(const try_pointer& t, int status) {
  const try_answer own{status, 0, status == 412 ? t->heard : 0};
  ask_in_try(t, kv::rollback_step{}, [](const kv::operation_response&) {});
  t->header.id.number = dice_.next() >> 1;
  t->header.timeout_ms = kv::transaction_timeout_ms_default;
  t->number = 0;
  t->heard = 0;
  offer(t, own);
}

void transaction_workload::offer(const try_pointer& t, const try_answer& own) {
  ask_in_try(t, kv::commit_with_receipt{print(own.numbers())}, [this, t, own](const kv::operation_response& response) {
    expect_valid(response);
    const auto* committed = std::get_if<kv::commit_response>(&response);
    if (committed == nullptr) {
      const bool is_aborted = std::get<error>(response).code == errc::aborted;
      return end_try(*t, is_aborted ? std::optional(try_answer{409}) : std::nullopt);
    }
    auto answer = own;
    if (const auto first = parse(committed->receipt.view()); !first.empty())
      answer = {static_cast<int>(first.at(0)), first.at(1), first.at(2)};
    if (answer.status == 200) answer.modified = committed->modified;
    end_try(*t, answer);
  });
}

// `answer`: nullopt if the try has left the outcome open.
void transaction_workload::end_try(const one_try& t, const std::optional<try_answer>& answer) {
  auto& request = *t.request;
  if (answer && request.answer) {
    ++repeated_answers_[answer->status];
    if (*answer != *request.answer)
      note_wrong("tries got different answers (status, run, results, timestamp): " + print(request.answer->numbers()) + " and " +
                 print(answer->numbers()) + ", " + t.work.note);
  } else if (answer) {
    request.answer = answer;
    request.answered_at = time_.now_us();
  }
  const bool is_last = --request.open_tries == 0;
  if (is_last) end_request(request);
  if (request.caller == nullptr || (!answer && !is_last)) return;
  auto& c = *std::exchange(request.caller, nullptr);
  if (answer) c.work.ended_as = answer->status == 200 ? append_transaction::outcome::committed : append_transaction::outcome::aborted;
  end_work(c);
}

// A definite answer speaks for all runs: the one that it names has committed, and no other has.
void transaction_workload::end_request(retried_request& request) {
  --busy_;
  auto& values = rival_values_.emplace_back();
  for (std::size_t i = 0; i < request.runs.size(); ++i) {
    auto& work = request.runs[i];
    if (!work.appends.empty()) values.push_back(work.appends.begin()->second.front());
    work.ended = request.answer ? request.answered_at : time_.now_us();
    if (request.answer) {
      const bool is_named = request.answer->status == 200 && request.answer->run == i;
      work.ended_as = is_named ? append_transaction::outcome::committed : append_transaction::outcome::aborted;
    }
    history_.add(std::move(work));
  }
}

}  // namespace kahuna::testing
