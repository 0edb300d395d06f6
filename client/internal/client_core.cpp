#include "client/internal/client_core.hpp"

#include <algorithm>
#include <utility>

#include "core/base/check.hpp"
#include "core/api/operation_routing.hpp"
#include "core/api/request_route.hpp"
#include "core/api/validation.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/text/units.hpp"
#include "messages/connection/certificate_rules.hpp"
#include "messages/frame_table.hpp"

namespace kahuna::client {

namespace {

std::uint32_t milliseconds_of(duration d) {
  return static_cast<std::uint32_t>(std::max<std::int64_t>(1, std::chrono::ceil<std::chrono::milliseconds>(d).count()));
}

// An attempt after the first one waits for what the first has left, and for a moment at least: a claim that does not wait at all is one that
// is never asked again, which its partition would take back.
void limit_wait(kv::operation& op, duration left) {
  const auto most = static_cast<std::uint32_t>(std::max<std::int64_t>(1, std::chrono::floor<std::chrono::milliseconds>(left).count()));
  if (auto* changes = std::get_if<kv::changes_request>(&op)) changes->wait_ms = std::min(changes->wait_ms, most);
  if (auto* claim = std::get_if<kv::claim_request>(&op)) claim->wait_ms = std::min(claim->wait_ms, most);
}

// Where others refuse a user: how long a node has to be reached, and to let them in, for which a password may have to be stretched first.
constexpr std::chrono::seconds reached_within{1}, let_in_within{3};

constexpr std::chrono::milliseconds former_leader_answers_within{50};

// Whether it matters to whoever asked that it may have been done.
bool leaves_traces(const kv::operation& op) { return kv::is_write(op) || kv::is_claim(op); }

// A part of a long read. It gets slower under load and on a slow link, since a failure would waste the parts before it.
bool is_page(const kv::operation& op) {
  if (const auto* range = std::get_if<kv::etcd_read_request>(&op)) return !range->after.empty() || range->method == kv::etcd_method::state;
  // A list as of a moment begins with this read.
  if (const auto* exists = std::get_if<kv::exists_request>(&op)) return exists->as_of != timestamp{};
  const auto* changes = std::get_if<kv::changes_request>(&op);
  return std::holds_alternative<kv::scan_by_prefix_request>(op) || std::holds_alternative<kv::get_by_bucket_request>(op) ||
         (changes != nullptr && changes->until != timestamp{} && changes->wait_ms == 0);
}

// Whether a later attempt may be judged otherwise than the one that got this answer. The answer to an etcd write does not tell whether
// it changed anything, and a first attempt that changed nothing is not logged:
//   1. the first attempt of a deletion finds no key, and its answer is delayed.
//   2. another client puts the key, and the second attempt deletes it.
//   3. the first answer arrives, and says that nothing was deleted.
bool may_be_overruled(const kv::operation& op, const messages::client_reply& reply) {
  return kv::is_refusal(reply.response) || (reply.attempt == 1 && std::holds_alternative<kv::etcd_write_request>(op));
}

// Whether the request names a moment, and none after `reached`.
bool has_moment_by(const kv::operation& op, timestamp reached) {
  const auto* changes = std::get_if<kv::changes_request>(&op);
  const auto moment = std::max(kv::moment_read(op), changes != nullptr ? changes->after : timestamp{});
  return moment != timestamp{} && moment <= reached;
}

// Of a write that may have been applied, once nobody judges it any more: nodes refuse a user before they look for what became of it.
error unknown_before(const error& refusal) { return {errc::timeout, "the write may have been applied before this: " + refusal.message}; }

}  // namespace

client_core::client_core(client_core_options options, prng dice, instant now)
    : options_(std::move(options)), dice_(dice), now_(now), due_(now), replicas_(dice.next()) {
  for (const auto& endpoint : options_.endpoints) add_slot(endpoint, now).is_endpoint = true;
}

client_core::slot_state& client_core::add_slot(std::string address, instant now) {
  ready_.connect.emplace_back(static_cast<node_slot>(slots_.size()), address);
  auto& slot = slots_.emplace_back();
  slot.address = std::move(address);
  slot.undecided_since = now;
  return slot;
}

void client_core::give_up_slot(node_slot number, const error& reason, instant now) {
  slots_[number].is_left = true;
  ready_.disconnect.push_back(number);
  node_lost(number, reason, true, now);
}

// --- what applications ask ----------------------------------------------------------------------------------------

void client_core::submit(std::uint64_t token, kv::operation op, duration timeout, instant now, bool is_view_told,
                         const std::optional<request_origin>& origin) {
  const std::chrono::milliseconds wait{kv::wait_ms_of(op)};
  const bool is_long = wait.count() != 0;
  if ((is_long ? long_requests_ : requests_.size() - long_requests_) >= options_.pending_requests_max) {
    ready_.answers.emplace_back(token, overloaded_for(std::chrono::milliseconds(50), "the client has too many requests under way"));
    return;
  }
  auto& request = requests_.try_emplace(requests_.end(), next_sequence_)->second;
  request.sequence = next_sequence_++;
  request.token = token;
  request.op = std::move(op);
  request.deadline = now + wait + timeout;
  request.is_view_told = is_view_told;
  request.origin = origin;
  if (is_long) {
    request.waits_until = now + wait;
    ++long_requests_;
  }
  dispatch(request, now);
}

// --- sending ------------------------------------------------------------------------------------------------------

// To the leader where it is known and reached; otherwise to any node, which forwards it.
std::optional<node_slot> client_core::choose_slot(const pending_request& request) const {
  const auto level = kv::level_of(request.op);
  const auto is_possible = [&](const slot_state& slot) { return slot.is_open && slot.level >= level; };
  const auto can_take = [&](const slot_state& slot) { return is_possible(slot) && slot.silent_since == instant{}; };
  if (request.partition) {
    const auto leader = leaders_[request.partition->value].leader;
    if (leader != no_node)
      for (node_slot slot = 0; slot < slots_.size(); ++slot)
        if (slots_[slot].node == leader && can_take(slots_[slot])) return slot;
  }
  for (const bool is_silent_allowed : {false, true})
    for (std::size_t i = 0; i < slots_.size(); ++i) {
      const auto slot = static_cast<node_slot>(next_slot_++ % slots_.size());
      if (is_silent_allowed ? is_possible(slots_[slot]) : can_take(slots_[slot])) return slot;
    }
  return std::nullopt;
}

std::optional<node_slot> client_core::choose_follower(const pending_request& request) {
  if (request.attempts != 0) return std::nullopt;
  const bool is_read = kv::is_follower_read(request.op);
  replicas_.note_request(*request.partition, is_read);
  const auto leader = leaders_[request.partition->value].leader;
  if (!is_read || leader == no_node) return std::nullopt;
  const client_place place{options_.zone, options_.is_hosted ? slots_.front().node : no_node};
  const auto node = replicas_.choose(*map_, *request.partition, leader, place, requests_.size() - long_requests_ == 1);
  for (node_slot slot = 0; node != leader && slot < slots_.size(); ++slot)
    if (slots_[slot].node == node && slots_[slot].is_open && slots_[slot].silent_since == instant{}) return slot;
  return std::nullopt;
}

// A node that is reached and does not know all of the request: then the whole cluster does not take it yet.
const client_core::slot_state* client_core::find_too_old(const pending_request& request) const {
  const auto level = kv::level_of(request.op);
  const auto found = std::find_if(slots_.begin(), slots_.end(), [&](const slot_state& slot) { return slot.is_open && slot.level < level; });
  return found == slots_.end() ? nullptr : &*found;
}

// Answers a request that is at no node, sends it, or leaves it waiting.
void client_core::dispatch(pending_request& request, instant now) {
  const auto sequence = request.sequence;
  KAHUNA_CHECK(!request.at, sequence);
  if (map_ && !request.partition) {
    // Looked at here too: what is too large for the node's frames would break the connection instead of being refused.
    if (auto wrong = kv::validate(request.op, {value_bytes_max_})) return answer(request, std::move(*wrong));
    assign_partition(request);
  }
  if (map_ && !request.partition) return answer(request, error{errc::invalid_argument, "there is no such partition"});
  if (request.issued_at == timestamp{} && time_.is_known()) {
    const auto current = time_.at(now);
    const auto age = timestamp_at(request.origin ? static_cast<std::uint64_t>(request.origin->age.count()) : 0);
    request.issued_at = timestamp{current.value - std::min(current.value, age.value)};
  }
  bool is_leader_needed = false;
  if (request.partition && kv::is_write(request.op) && kv::space_of(request.op) == kv::durability::ephemeral) {
    const auto term = leaders_[request.partition->value].term;
    if (!request.may_be_applied)
      request.term = term;
    else if (term > request.term)
      return answer(request, error{errc::timeout, "the leader changed while the ephemeral write was under way; it may have been applied: "
                                                   "read the key to find out"});
    is_leader_needed = request.term == term_id{};
    if (is_leader_needed)
      request.last_error = error{errc::unavailable, "no leader of partition " + std::to_string(request.partition->value) + " is known"};
  }
  auto slot = map_ ? choose_follower(request) : std::nullopt;
  request.is_at_follower = slot.has_value();
  if (!slot && map_ && !is_leader_needed) slot = choose_slot(request);
  if (!slot && !request.may_be_applied)
    if (const auto* old = find_too_old(request)) return answer(request, kv::unknown_to("node " + old->address));
  if (!slot)
    if (const auto* refusal = refusal_of_all()) {
      if (!request.may_be_applied) return answer(request, *refusal);
      return answer(request, unknown_before(*refusal));
    }
  if (const auto why = slot ? std::nullopt : final_error()) return answer(request, request.may_be_applied ? unknown_before(*why) : *why);
  if (!slot) {
    request.retry_at = request.deadline;  // until a node is reached, or a leader known
    waiting_.insert(sequence);
    due_.add(sequence, request.deadline);
    return;
  }
  waiting_.erase(sequence);
  ++slots_[*slot].under_way;
  request.at = slot;
  if (request.partition) request.sent_in = leaders_[request.partition->value].term;
  if (request.waits_until != instant{}) limit_wait(request.op, request.waits_until - now);
  const bool is_led_there = slots_[*slot].node == leaders_[request.partition->value].leader;
  const auto left_until = is_led_there ? request.waits_until : std::min(request.waits_until, now + options_.attempt_timeout);
  // A page may still be on its way: asking for it again at the same pace would only add to the load.
  auto attempt_time = options_.attempt_timeout * (is_page(request.op) ? 1 << std::min(request.silent_attempts, 5u) : 1);
  // A silent follower must leave time for the leader.
  if (request.is_at_follower) attempt_time = std::min(attempt_time, (request.deadline - now) / 2);
  request.attempt_ends = std::min(request.deadline, std::max(now, left_until) + attempt_time);
  ++request.attempts;
  slots_[*slot].outbox.push_back(sequence);
  due_.add(sequence, request.attempt_ends);
}

// After a pause that is drawn anew and grows, so that many clients of a cluster without a leader do not come in step.
void client_core::wait(pending_request& request, instant now, duration at_least) {
  leave_slot(request);
  waiting_.insert(request.sequence);
  const auto most = std::min(options_.backoff_max, options_.backoff_min * (1 << std::min(request.attempts, 6u)));
  const auto pause = duration(dice_.between(static_cast<std::uint64_t>(options_.backoff_min.count()),
                                            static_cast<std::uint64_t>(most.count())));
  request.retry_at = std::min(request.deadline, now + std::max(pause, at_least));
  due_.add(request.sequence, request.retry_at);
}

// After a refusal. One that was on its way while news of a leader came says nothing of that leader: without this, what was asked for just
// before an election ended would pause although its leader is known, and most of a failover's time past the election was such pauses.
void client_core::retry(pending_request& request, instant now) {
  if (!request.is_at_follower && (!request.partition || leaders_[request.partition->value].term <= request.sent_in)) return wait(request, now);
  leave_slot(request);
  dispatch(request, now);
}

void client_core::leave_slot(pending_request& request) {
  if (!request.at) return;
  auto& slot = slots_[*request.at];
  --slot.under_way;
  std::erase(slot.outbox, request.sequence);
  request.at.reset();
}

// A key's partition never changes. Requests get theirs in the order of their sequences: before the map is known none is
// sent, and then all that wait are looked at before any is.
void client_core::assign_partition(pending_request& request) {
  request.partition = kv::partition_of(*map_, request.op);
  if (request.partition && kv::has_kept_answer(request.op)) open_writes_[request.partition->value].insert(request.sequence);
}

// The program has the answers of all requests to the partition below the oldest one that is open, of those whose answers are kept.
std::uint64_t client_core::floor_of(partition_id partition) const {
  const auto& open = open_writes_[partition.value];
  return open.empty() ? next_sequence_ : *open.begin();
}

messages::client_requests client_core::make_batch(slot_state& slot, std::size_t& taken, instant now) {
  messages::client_requests batch;
  batch.observed = observed_;
  batch.requests.reserve(std::min(slot.outbox.size() - taken, options_.batch_requests_max));
  std::size_t bytes = 0;
  for (; taken < slot.outbox.size() && batch.requests.size() < options_.batch_requests_max && bytes < options_.batch_bytes_max;
       ++taken) {
    const auto sequence = slot.outbox[taken];
    const auto& request = requests_.at(sequence);
    bytes += kv::payload_bytes(request.op);
    batch.requests.push_back({sequence, request.issued_at, floor_of(*request.partition), request.attempts,
                              milliseconds_of(request.attempt_ends - now), request.term, request.op, std::nullopt, request.is_at_follower});
    if (const auto& origin = request.origin)
      batch.requests.back().origin = {origin->client, origin->number, origin->floor, origin->tries};
  }
  return batch;
}

client_ready client_core::take_ready() {
  for (node_slot number = 0; number < slots_.size(); ++number) {
    auto& slot = slots_[number];
    for (std::size_t taken = 0; taken < slot.outbox.size();) ready_.send.emplace_back(number, make_batch(slot, taken, now_));
    slot.outbox.clear();
  }
  return std::exchange(ready_, {});
}

// --- what nodes say -----------------------------------------------------------------------------------------------

// A node's certificate ends with its removal, and its key may be a thief's, in whose own map it is still a member. So the map that is known
// here decides. It may be too old to know that the node was added again: any other member tells that. A client that knows no map yet has
// nothing to judge by, and believes the first node that answers.
std::optional<error> client_core::objection_to(node_slot number, const messages::welcome& said) const {
  if (!map_) return std::nullopt;
  const auto& address = slots_.at(number).address;
  if (is_stranger(said))
    return error{errc::invalid_argument, address + " belongs to another cluster than the other endpoints"};
  if (slots_[number].is_scout) return error{errc::unavailable, address + " leads to a cluster that is closed"};
  if (!options_.are_nodes_certified) return std::nullopt;
  const auto& name = routing::find_member(said.map, said.node)->name;
  if (!messages::is_removed({security::owner_kind::node, name}, *map_)) return std::nullopt;
  return error{errc::unavailable, address + ": " + name + " answers there, which was removed from this cluster; reach another member, which knows whether " +
                                      name + " was added again"};
}

void client_core::node_opened(node_slot number, const messages::welcome& said, instant now) {
  KAHUNA_CHECK(!objection_to(number, said), number);
  now_ = std::max(now_, now);
  time_.hear(said.now, now, false);
  if (!map_) {
    map_ = said.map;
    value_bytes_max_ = said.value_bytes_max;
    for (std::uint32_t p = 0; p < map_->partitions; ++p) leaders_.push_back({partition_id{p}, {}, no_node});
    open_writes_.resize(map_->partitions);
    update_scouts(now);
  } else {
    take_map(said.map, now);
  }
  incarnations_.emplace(said.node, said.incarnation);
  for (const auto& known : said.known) incarnations_.emplace(known.node, known.incarnation);
  // Not before: new members get slots of their own, and all slots may move for that.
  auto& slot = slots_.at(number);
  slot.node = said.node;
  slot.level = said.version;
  slot.is_open = !slot.is_left;
  slot.refusal.reset();
  slot.refused_since = {};
  slot.silent_since = {};
  learn_members(now);
  retry_waiting(now);
}

void client_core::map_came(const messages::map_news& news, instant now) {
  now_ = std::max(now_, now);
  if (!map_ || !news.map || !routing::is_well_formed(*news.map)) return;
  take_map(*news.map, now);
  retry_waiting(now);
}

void client_core::take_map(const routing::partition_map& map, instant now) {
  if (map.cluster_id != map_->cluster_id || map.partitions != map_->partitions) return;
  // A map has its rules only for users who may observe, so a node sends it again after that right was granted.
  if (map.version == map_->version && map_->history.rules.empty()) map_->history.rules = map.history.rules;
  if (map.version <= map_->version) return;
  for (auto& slot : slots_) {
    const auto* before = routing::find_member(*map_, slot.node);
    const auto* after = routing::find_member(map, slot.node);
    slot.has_moved |= before != nullptr && after != nullptr && before->address != after->address && slot.address == before->address;
  }
  const auto former_map = std::exchange(*map_, map);
  for (node_slot number = 0; number < slots_.size(); ++number)
    if (slots_[number].has_moved && !slots_[number].is_open) leave_moved(number);
  for (node_slot number = 0; number < slots_.size(); ++number) {
    if (slots_[number].is_left || !routing::is_former(map, slots_[number].node)) continue;
    // Another member may be at its address, and answer there next. A connection that is open is still the removed one's: then this slot is
    // left, and the other member gets one of its own.
    const bool is_address_used = std::any_of(map.members.begin(), map.members.end(), [&](const auto& m) { return m.address == slots_[number].address; });
    if (is_address_used && !slots_[number].is_open) continue;
    // An endpoint such as a balancer may lead to another member next.
    const auto* gone = routing::find_member(former_map, slots_[number].node);
    if (slots_[number].is_endpoint && (gone == nullptr || gone->address != slots_[number].address))
      add_slot(slots_[number].address, now).is_endpoint = true;
    give_up_slot(number, {errc::unavailable, slots_[number].address + " is no longer a member of the cluster"}, now);
  }
  learn_members(now);
  if (map.move.is_decided != former_map.move.is_decided) update_scouts(now);
}

bool client_core::relays_changes(node_slot slot) const { return slots_[slot].node != leaders_.front().leader; }

std::vector<node_id> client_core::members_to_relay_to() const {
  std::vector<node_id> nodes;
  if (!map_) return nodes;
  for (const auto& member : map_->members)
    if (std::ranges::none_of(slots_, [&](const slot_state& slot) { return slot.is_open && slot.node == member.id; })) nodes.push_back(member.id);
  return nodes;
}

std::optional<node_slot> client_core::system_slot() const {
  const auto leader = leaders_.empty() ? no_node : leaders_.front().leader;
  std::optional<node_slot> any;
  for (node_slot slot = 0; slot < slots_.size(); ++slot) {
    if (!slots_[slot].is_open) continue;
    if (slots_[slot].node == leader) return slot;
    if (!any) any = slot;
  }
  return any;
}

// A connection to every member; to one that an endpoint leads to already, no second one.
void client_core::learn_members(instant now) {
  if (!options_.dials_members) return;
  for (const auto& member : map_->members) {
    const bool is_known = std::any_of(slots_.begin(), slots_.end(), [&](const slot_state& slot) {
      return !slot.is_left && !slot.is_scout && (slot.node == member.id || slot.address == member.address);
    });
    if (!is_known) add_slot(member.address, now);
  }
}

// Where it was there is nobody, or another node. While its connection is open it may be used.
void client_core::leave_moved(node_slot number) {
  if (slots_[number].is_left) return;
  slots_[number].is_left = true;
  ready_.disconnect.push_back(number);
}

void client_core::node_lost(node_slot number, const error& reason, bool is_final, instant now) {
  now_ = std::max(now_, now);
  auto& slot = slots_.at(number);
  slot.is_unreached = !slot.is_open && !slot.refusal;
  if (!slot.is_unreached) slot.undecided_since = now;
  if (slot.is_open) slot.let_in_until = now;
  if (is_final && slot.refused_since == instant{}) slot.refused_since = now;
  slot.is_open = false;
  slot.refusal = is_final ? std::optional(reason) : std::nullopt;
  last_failure_ = reason;
  slot.silent_since = {};
  const auto outbox = std::exchange(slot.outbox, {});
  for (auto next = requests_.begin(); slot.under_way != 0;) {
    auto& request = next++->second;
    if (request.at != number) continue;
    const bool is_unsent = std::find(outbox.begin(), outbox.end(), request.sequence) != outbox.end();
    request.may_be_applied |= !is_unsent && leaves_traces(request.op) && !KAHUNA_PLANTED("client.broken_connection_applies_nothing");
    if (!request.is_explained) request.last_error = reason;
    leave_slot(request);
    request.retry_at = now;
    dispatch(request, now);
  }
  if (refusal_of_all() != nullptr) retry_waiting(now);
  if (!slot.has_moved) return;
  leave_moved(number);
  learn_members(now);
}

void client_core::leaders_came(node_slot, const messages::leaders& news, instant now) {
  now_ = std::max(now_, now);
  if (!map_) return;
  bool is_any_replaced = false;
  for (const auto& entry : news.partitions) {
    if (entry.partition.value >= leaders_.size()) continue;
    auto& known = leaders_[entry.partition.value];
    // A node that has lost its leader says so under the term that it knows; the last leader is as good a guess.
    if (entry.leader == no_node || entry.term < known.term) continue;
    is_any_replaced = is_any_replaced || entry.term > known.term;
    known = entry;
  }
  // A former leader that runs refuses its requests at once. One whose machine has died closes no connection, and says nothing.
  // An ephemeral write is not repeated at another leader, so only its answer can help.
  if (const auto ends = now + former_leader_answers_within; is_any_replaced)
    for (auto& [sequence, request] : requests_) {
      if (!request.at || request.attempt_ends <= ends || request.term != term_id{} || request.sent_in == term_id{}) continue;
      const auto& known = leaders_[request.partition->value];
      if (known.term <= request.sent_in || slots_[*request.at].node == known.leader || request.waits_until != instant{}) continue;
      request.attempt_ends = ends;
      due_.add(sequence, ends);
    }
  hurry_waits_elsewhere(now);
  retry_waiting(now);
}

// A leader of before refuses what waits there. It may also have passed it on to the new one, whose answer may be lost on its way:
//   1. a node is killed, starts again, and reaches the new leader.
//   2. it passes a request on that waits there.
//   3. the new leader has not reached that node again, and drops the answer.
void client_core::hurry_waits_elsewhere(instant now) {
  if (long_requests_ == 0) return;
  const auto ends = now + options_.attempt_timeout;
  for (auto& [sequence, request] : requests_) {
    if (!request.at || request.waits_until == instant{} || request.attempt_ends <= ends) continue;
    if (slots_[*request.at].node == leaders_[request.partition->value].leader) continue;
    request.attempt_ends = ends;
    due_.add(sequence, ends);
  }
}

std::vector<client_core::pending_request*> client_core::waiting_requests() {
  std::vector<pending_request*> all;
  for (const auto sequence : waiting_) all.push_back(&requests_.at(sequence));
  return all;
}

// Something has changed for the better: what waits tries at once where a node that leads is reached.
void client_core::retry_waiting(instant now) {
  for (auto* request : waiting_requests())
    if (now < request->deadline) dispatch(*request, now);
}

void client_core::replies_came(node_slot slot, messages::client_replies replies, instant now) {
  now_ = std::max(now_, now);
  observed_ = std::max(observed_, replies.now);
  time_.hear(replies.now, now);
  slots_.at(slot).silent_since = {};
  if (ready_.answers.empty()) ready_.answers.reserve(replies.replies.size());
  for (auto& reply : replies.replies) take_reply(slot, reply, now);
}

void client_core::take_reply(node_slot slot, messages::client_reply& reply, instant now) {
  const auto found = requests_.find(reply.sequence);
  if (found == requests_.end()) return;  // answered already: a late answer of an earlier attempt
  auto& request = found->second;
  const auto* failure = std::get_if<error>(&reply.response);
  // What an earlier attempt was told about itself counts only if it is an answer; its refusal says nothing of the
  // attempt that is under way.
  const bool is_current = request.at && *request.at == slot && reply.attempt == request.attempts;
  if (failure == nullptr ? is_standby_ && !std::holds_alternative<kv::mode_request>(request.op) : !is_standby_ && is_closed_as_standby(*failure)) {
    is_standby_ = !is_standby_;
    update_scouts(now);
  }
  if (failure == nullptr) {
    // A later attempt may be judged otherwise than this one was: its answer is the one that holds.
    if (!is_current && may_be_overruled(request.op, reply)) return;
    // The frame has the time of the node that has forwarded the request, which may be behind.
    if (const auto* clock = std::get_if<kv::clock_response>(&reply.response)) observed_ = std::max(observed_, clock->now);
    return answer(request, std::move(reply.response));
  }
  // A moment that some node has reached is not in the future. The node that says so is behind, and will reach it too.
  if (is_current && is_in_future(*failure) && has_moment_by(request.op, observed_)) {
    request.last_error = clocks_differ();
    return wait(request, now);
  }
  if (is_current && request.is_at_follower && (failure->code == errc::not_leader || failure->code == errc::data_corrupted)) {
    replicas_.note_refusal();
    return retry(request, now);
  }
  const bool is_write = leaves_traces(request.op);
  switch (failure->code) {
    case errc::leadership_lost:
    case errc::timeout:
      request.may_be_applied |= is_write;
      [[fallthrough]];
    case errc::not_leader:
    case errc::unavailable:
      // A node may explain itself only when the time of its attempt is over.
      if (is_current || !request.is_explained) request.last_error = *failure;
      request.is_explained = true;
      if (!is_current) return;
      if (const auto why = is_closed_for_move(*failure) ? final_error() : std::nullopt)
        return answer(request, request.may_be_applied ? unknown_before(*why) : *why);
      if (failure->code == errc::not_leader && request.partition) {
        auto& known = leaders_[request.partition->value];
        if (known.leader == slots_[slot].node && known.term == request.sent_in) known.leader = no_node;  // until somebody says better
      }
      // The cluster was paused, or the first node's clock was wrong. The next attempt gets the estimate of its own time.
      if (!request.may_be_applied && is_request_ahead(*failure)) request.issued_at = {};
      return retry(request, now);
    case errc::overloaded:
      if (is_current && is_page(request.op)) {
        const auto pause = std::min<std::chrono::milliseconds>(pause_in(*failure).value_or(std::chrono::milliseconds(0)), std::chrono::minutes(1));
        if (now + pause + options_.backoff_max >= request.deadline) break;
        request.last_error = *failure;
        return wait(request, now, pause);
      }
      [[fallthrough]];
    case errc::read_only:
      if (!is_current) return;
      if (!request.may_be_applied) break;
      request.last_error = *failure;
      return wait(request, now);
    case errc::data_corrupted:
    case errc::permission_denied:
    case errc::unauthenticated:
      if (!is_current) return;
      if (!request.may_be_applied) break;
      return answer(request, unknown_before(*failure));
    default:
      if (!is_current) return;
      break;
  }
  answer(request, std::move(reply.response));
}

// --- time ---------------------------------------------------------------------------------------------------------

void client_core::tick(instant now) {
  now_ = std::max(now_, now);
  due_.advance(now, [&](std::uint64_t sequence) { on_due(sequence, now); });
  // The last one that might have let this user in has had its time.
  if (!waiting_.empty() && refusal_of_all() != nullptr) retry_waiting(now);
}

void client_core::on_due(std::uint64_t sequence, instant now) {
  const auto found = requests_.find(sequence);
  if (found == requests_.end()) return;
  auto& request = found->second;
  if (request.at) {
    if (now < request.attempt_ends) return;  // of an earlier attempt
    ++request.silent_attempts;
    // It was sent and not answered: whatever it was, it may have been done.
    request.may_be_applied |= leaves_traces(request.op);
    if (!request.last_error) request.last_error = error{errc::unavailable, slots_[*request.at].address + " did not answer in time"};
    // Of one that waits there this says nothing: others have been answered meanwhile, or the connection would be silent.
    if (request.waits_until == instant{}) slots_[*request.at].silent_since = now;
    leave_slot(request);
    request.retry_at = now;
  }
  if (now >= request.deadline) return answer(request, deadline_error(request));
  if (now >= request.retry_at) return dispatch(request, now);
  due_.add(sequence, request.retry_at);  // it lay beyond the wheel's span
}

error client_core::deadline_error(const pending_request& request) const {
  const auto reason = request.last_error ? request.last_error : last_failure();
  const auto why = reason ? ": " + reason->message : std::string();
  if (request.may_be_applied) return {errc::timeout, "the deadline passed; the write may have been applied" + why};
  return {errc::unavailable, "no node could serve it by the deadline" + why};
}

void client_core::answer(pending_request& request, kv::operation_response&& response) {
  const auto sequence = request.sequence;
  leave_slot(request);
  waiting_.erase(sequence);
  if (request.waits_until != instant{}) --long_requests_;
  if (request.partition && kv::has_kept_answer(request.op)) open_writes_[request.partition->value].erase(sequence);
  if (auto* failure = std::get_if<error>(&response); failure != nullptr && failure->code == errc::view_lost && !request.is_view_told)
    failure->code = errc::unavailable;
  ready_.answers.emplace_back(request.token, std::move(response));
  requests_.erase(requests_.find(sequence));
}

void client_core::close(const std::string& why) {
  while (!requests_.empty()) {
    auto& request = requests_.begin()->second;
    request.may_be_applied |= request.at.has_value() && leaves_traces(request.op);
    answer(request, error{request.may_be_applied ? errc::timeout : errc::unavailable, why});
  }
}

std::optional<error> client_core::last_failure() const {
  const auto* refusal = refusal_of_any();
  return refusal != nullptr ? std::optional(*refusal) : last_failure_;
}

const error* client_core::refusal_of_any() const {
  const error* last = nullptr;
  for (const auto& slot : slots_)
    if (!slot.is_left && slot.refusal) last = &*slot.refusal;
  return last;
}

// A node that refuses may be wrong, or slow to hear that a user was let in: it keeps nobody out while another one lets them in, or has not had
// the time to say so. One that is down has no say: it would hold up whoever is refused by all others until the deadline, each time.
const error* client_core::refusal_of_all() const {
  const bool is_any_hopeful = std::any_of(slots_.begin(), slots_.end(), [&](const slot_state& slot) { return may_let_in(slot); });
  return is_any_hopeful ? nullptr : refusal_of_any();
}

// A node that has let this user in will do so again, however long it is away, unless that was changed meanwhile: then most nodes have begun to
// refuse since. One that refused before, or does so alone, has a reason of its own, as a certificate that has expired.
bool client_core::may_let_in(const slot_state& slot) const {
  if (slot.is_left || slot.refusal) return false;
  if (slot.is_open || now_ - slot.undecided_since < (slot.is_unreached ? reached_within : let_in_within)) return true;
  if (slot.let_in_until == instant{} || slot.refused_since != instant{}) return false;
  std::size_t members = 0, turned = 0;
  for (const auto& other : slots_) {
    if (other.is_left) continue;
    ++members;
    if (other.refusal && other.refused_since >= slot.let_in_until) ++turned;
  }
  return 2 * turned <= members;
}

void client_core::check_invariants() const {
  std::size_t at_nodes = 0;
  for (const auto& slot : slots_) {
    at_nodes += slot.under_way;
    KAHUNA_CHECK(slot.is_open || slot.under_way == 0, slot.address);
  }
  KAHUNA_CHECK(long_requests_ <= requests_.size(), long_requests_, requests_.size());
  KAHUNA_CHECK(at_nodes + waiting_.size() == requests_.size(), at_nodes, waiting_.size(), requests_.size());
  for (const auto sequence : waiting_) KAHUNA_CHECK(!requests_.at(sequence).at, sequence);
}

}  // namespace kahuna::client
