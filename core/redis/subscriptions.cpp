#include "core/redis/subscriptions.hpp"

#include <algorithm>
#include <array>

namespace kahuna::redis {

namespace {

// Consecutive messages of a channel share a chunk of about this size, so that a subscriber costs one step for all of them.
constexpr std::size_t run_bytes_max = 16 << 10;
// Work is counted in subscriptions that are served, patterns that are tried, and bytes that are encoded. No subscriber can read
// within a slice, so its bytes must be far fewer than those that may wait.
constexpr std::size_t slice_work_max = 20'000;
constexpr std::size_t encoded_bytes_for_work = 64;
constexpr std::size_t bytes_of_subscription = 256;

// With the string itself, its count of references, and what the allocator adds to both. That is most of a short message.
std::size_t memory_of_chunk(const std::string& bytes) { return bytes.capacity() + 96; }

// With the name of the node, which has up to 20 digits.
std::size_t bytes_of_count(const topic& of) { return count_prefix(of).size() + 20; }

std::string confirmation(std::string_view command, const topic* what, std::size_t count, bool is_resp3) {
  std::string out;
  put_head(out, is_resp3 ? '>' : '*', 3);
  put_bulk(out, command);
  put(out, what != nullptr ? bulk(what->name) : reply{}, is_resp3);
  put_head(out, ':', static_cast<std::int64_t>(count));
  return out;
}

std::string encoded_run(std::span<const message> run, const topic& by, bool is_resp3) {
  std::string head, out;
  put_head(head, is_resp3 ? '>' : '*', by.is_pattern ? 4 : 3);
  put_bulk(head, by.is_pattern ? "pmessage" : "message");
  if (by.is_pattern) put_bulk(head, by.name);
  put_bulk(head, run.front().channel.view());
  constexpr std::size_t bulk_frame_bytes = 16;
  std::size_t bytes = 0;
  for (const auto& one : run) bytes += head.size() + one.payload.size() + bulk_frame_bytes;
  out.reserve(bytes);
  for (const auto& one : run) {
    out += head;
    put_bulk(out, one.payload.view());
  }
  return out;
}

}  // namespace

std::string unsubscribed(bool is_pattern, const topic* from, std::size_t left, bool is_resp3) {
  return confirmation(is_pattern ? "punsubscribe" : "unsubscribe", from, left, is_resp3);
}

// --- subscribers --------------------------------------------------------------------------------------------------

std::optional<reply> subscriptions::why_no_room(subscriber_id id, const std::vector<topic>& topics) const {
  auto count = topics_.size(), patterns = patterns_, bytes = topic_bytes_, all = subscriptions_;
  for (const auto& one : std::set(topics.begin(), topics.end())) {
    const auto found = topics_.find(one);
    all += found == topics_.end() || !found->second.members.contains(id);
    if (found != topics_.end()) continue;
    ++count;
    patterns += one.is_pattern;
    bytes += bytes_of_count(one);
  }
  const auto beyond = [](std::size_t bound, const std::string& what) {
    return failure("ERR a node serves at most " + std::to_string(bound) + ' ' + what + "; use fewer, or another node");
  };
  if (patterns > patterns_max) return beyond(patterns_max, "patterns");
  if (count > topics_max) return beyond(topics_max, "channels and patterns");
  if (bytes > topic_bytes_max) return beyond(topic_bytes_max, "bytes of channels and patterns");
  if (all > subscriptions_max) return beyond(subscriptions_max, "subscriptions");
  return std::nullopt;
}

std::string subscriptions::subscribe(const caller& who, const std::vector<topic>& topics, timestamp since) {
  auto& self = subscribers_[who.id];
  self.who = who;
  since_max_ = std::max(since_max_, since);
  std::string replies;
  for (const auto& one : topics) {
    const auto [found, is_new] = topics_.try_emplace(one);
    patterns_ += is_new && one.is_pattern;
    topic_bytes_ += is_new ? bytes_of_count(one) : 0;
    if (found->second.members.emplace(who.id, subscription{&self, since}).second) {
      self.topics.insert(&found->first);
      ++subscriptions_;
      changed_.insert(one);
    }
    replies += confirmation(one.is_pattern ? "psubscribe" : "subscribe", &one, self.topics.size(), who.is_resp3);
  }
  return replies;
}

std::vector<topic> subscriptions::topics_of(subscriber_id id, bool is_pattern) const {
  std::vector<topic> found;
  for (const auto* one : subscribers_.at(id).topics)
    if (one->is_pattern == is_pattern) found.push_back(*one);
  std::ranges::sort(found);
  return found;
}

void subscriptions::leave(subscriber_id id, const std::vector<topic>& topics) {
  for (const auto& one : topics) {
    const auto found = topics_.find(one);
    if (found == topics_.end() || !found->second.members.contains(id)) continue;
    found->second.leaving += !std::exchange(found->second.members.at(id).is_leaving, true);
    changed_.insert(one);
  }
}

void subscriptions::end(subscriber& of, topic_map::iterator what) {
  if (what == topics_.end() || of.topics.erase(&what->first) == 0) return;
  auto& [name, listening] = *what;
  if (listening.members.extract(of.who.id).mapped().is_leaving)
    --listening.leaving;
  else
    changed_.insert(name);
  --subscriptions_;
  if (!listening.members.empty()) return;
  patterns_ -= name.is_pattern;
  topic_bytes_ -= bytes_of_count(name);
  topics_.erase(what);
}

std::size_t subscriptions::unsubscribe(subscriber_id id, bool is_pattern, const std::vector<topic>& topics) {
  auto& self = subscribers_.at(id);
  auto replies = topics.empty() ? unsubscribed(is_pattern, nullptr, self.topics.size(), self.who.is_resp3) : "";
  for (const auto& one : topics) {
    end(self, topics_.find(one));
    replies += unsubscribed(is_pattern, &one, self.topics.size(), self.who.is_resp3);
  }
  auto bytes = make_chunk(std::move(replies));
  append(self, bytes);
  release(bytes);
  self.owed_chunks = self.waiting.size();
  return self.topics.size();
}

void subscriptions::remove(subscriber_id id) {
  auto& self = subscribers_.at(id);
  while (!self.topics.empty()) end(self, topics_.find(**self.topics.begin()));
  discard_output(self);
  subscribers_.erase(id);
}

// --- output -------------------------------------------------------------------------------------------------------

subscriptions::chunk subscriptions::make_chunk(std::string bytes) {
  waiting_bytes_ += memory_of_chunk(bytes);
  return std::make_shared<const std::string>(std::move(bytes));
}

void subscriptions::release(chunk& held) {
  if (held.use_count() == 1) waiting_bytes_ -= memory_of_chunk(*held);
  held.reset();
}

void subscriptions::append(subscriber& to, const chunk& bytes) {
  if (to.is_dropped) return;
  if (to.waiting.empty()) woken_.push_back(to.who.id);
  to.waiting.push_back(bytes);
  to.waiting_bytes += bytes->size();
  waiting_bytes_ += sizeof bytes;
}

// It divides only a chunk that does not fit by itself, so that the subscriber's commands get their turn between two chunks.
subscriptions::output subscriptions::take_output(subscriber_id id, std::string& out, std::size_t bytes_max) {
  auto& self = subscribers_.at(id);
  if (self.is_dropped) return output::dropped;
  while (!self.waiting.empty()) {
    const auto rest = std::string_view(*self.waiting.front()).substr(self.taken_bytes);
    if (!out.empty() && out.size() + rest.size() > bytes_max) break;
    const auto taken = rest.substr(0, bytes_max);
    out += taken;
    self.waiting_bytes -= taken.size();
    self.taken_bytes += taken.size();
    if (taken.size() < rest.size()) break;
    release(self.waiting.front());
    self.waiting.pop_front();
    waiting_bytes_ -= sizeof(chunk);
    self.taken_bytes = 0;
    self.owed_chunks -= self.owed_chunks != 0;
  }
  return self.taken_bytes != 0 || self.owed_chunks != 0 ? output::unfinished : output::may_reply;
}

void subscriptions::discard_output(subscriber& of) {
  for (auto& held : of.waiting) release(held);
  waiting_bytes_ -= of.waiting.size() * sizeof(chunk);
  of.waiting.clear();
  of.waiting_bytes = 0;
}

void subscriptions::drop(subscriber& who) {
  discard_output(who);
  if (!std::exchange(who.is_dropped, true)) woken_.push_back(who.who.id);
}

void subscriptions::drop_if(const std::function<bool(const std::string&, const topic&)>& is_barred) {
  for (auto& entry : subscribers_)
    if (auto& one = entry.second;
        std::ranges::any_of(one.topics, [&](const topic* what) { return is_barred(one.who.user, *what); }))
      drop(one);
}

void subscriptions::drop_slowest() {
  std::vector<subscriber*> lagging;
  for (auto& [id, one] : subscribers_)
    if (!one.waiting.empty()) lagging.push_back(&one);
  std::ranges::stable_sort(lagging, std::greater(), &subscriber::waiting_bytes);
  for (auto* one : lagging) {
    if (waiting_bytes_ <= waiting_bytes_max_) return;
    drop(*one);
    ++dropped_as_slow_;
  }
}

// --- messages -----------------------------------------------------------------------------------------------------

std::vector<const subscriptions::topic_map::value_type*> subscriptions::matching(std::string_view channel) const {
  std::vector<const topic_map::value_type*> all;
  if (const auto found = topics_.find({false, std::string(channel)}); found != topics_.end()) all.push_back(&*found);
  for (auto next = topics_.lower_bound({true, {}}); next != topics_.end(); ++next)
    if (matches_channel(next->first.name, channel)) all.push_back(&*next);
  return all;
}

std::size_t subscriptions::receivers(std::string_view channel) const {
  std::size_t count = 0;
  for (const auto* found : matching(channel)) count += found->second.members.size();
  return count;
}

std::size_t subscriptions::send(std::span<const message> run, const topic_map::value_type& to) {
  std::array<chunk, 2> by_protocol;
  for (const auto& [id, member] : to.second.members) {
    if (run.front().committed <= member.since) continue;
    const bool is_resp3 = member.of->who.is_resp3;
    auto& bytes = by_protocol.at(is_resp3 ? 1 : 0);
    if (bytes == nullptr) bytes = make_chunk(encoded_run(run, to.first, is_resp3));
    append(*member.of, bytes);
  }
  auto work = to.second.members.size();
  for (auto& bytes : by_protocol) {
    if (bytes != nullptr) work += bytes->size() / encoded_bytes_for_work;
    release(bytes);
  }
  if (waiting_bytes_ > waiting_bytes_max_) drop_slowest();
  return work;
}

std::size_t subscriptions::deliver(std::span<const message> messages) {
  std::size_t done = 0;
  for (std::size_t work = 0; done < messages.size() && work < slice_work_max; work += 1 + patterns_) {
    const auto& first = messages[done];
    const auto topics = matching(first.channel.view());
    // No subscription may begin within a run. A subscriber of two topics would get the whole run by one before the other.
    const auto may_join = [&](const message& next) {
      return topics.size() < 2 && next.channel == first.channel &&
             (first.committed > since_max_ || next.committed == first.committed);
    };
    std::size_t count = 0, bytes = 0;
    do bytes += sizeof(message) + first.channel.size() + messages[done + count++].payload.size();
    while (done + count < messages.size() && bytes < run_bytes_max && may_join(messages[done + count]));
    for (const auto* found : topics) work += send(messages.subspan(done, count), *found);
    done += count;
  }
  return done;
}

// --- counts -------------------------------------------------------------------------------------------------------

std::vector<std::pair<topic, std::size_t>> subscriptions::take_counts() {
  std::vector<std::pair<topic, std::size_t>> counts;
  for (const auto& one : std::exchange(changed_, {})) {
    const auto found = topics_.find(one);
    counts.emplace_back(one, found != topics_.end() ? found->second.members.size() - found->second.leaving : 0);
  }
  return counts;
}

void subscriptions::note_all_counts() {
  for (const auto& [one, listening] : topics_) changed_.insert(one);
}

std::size_t subscriptions::held_bytes() const { return waiting_bytes_ + topic_bytes_ + subscriptions_ * bytes_of_subscription; }

}  // namespace kahuna::redis
