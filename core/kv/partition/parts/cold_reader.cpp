#include "core/kv/partition/parts/cold_reader.hpp"

#include <algorithm>
#include <memory>
#include <type_traits>
#include <utility>

#include "core/base/overloaded.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/txn/participant.hpp"

namespace kahuna::kv {

namespace {

// A request that has missed so often waits for the disk, since its data may not fit in memory at once.
constexpr std::uint8_t misses_max = 32;

// The version is dropped if the budget has no room for its value. Its request then finds it in the kernel's page cache.
struct claimed_version {
  explicit claimed_version(std::shared_ptr<memory_budget> budget) : claim(std::move(budget)) {}

  std::optional<bounded_version> found;
  memory_claim claim;
};

// Calls `visit` for each persistent key whose newest version the request reads, with the bound on its value.
template <class Visit>
void for_each_read_key(const participant_request& asked, const Visit& visit) {
  const auto of_read = [&](const participant_read& read) {
    if (read.space == durability::persistent && !read.is_bucket) visit(read.key, read.value_bytes_max);
  };
  std::visit(overloaded{of_read,
                        [&](const participant_reserve& several) {
                          for (const auto& one : several.keys) of_read({one.space, one.key});
                          if (several.mode != reserve_mode::given_back) std::ranges::for_each(several.reads, of_read);
                        },
                        [&](const auto& body) {
                          if constexpr (requires { body.seen; })
                            for (const auto& was : body.seen.keys)
                              if (was.space == durability::persistent) visit(was.key, value_bytes_validated(was));
                        }},
             asked.body);
}

template <class Visit>
void for_each_read_key(const operation& op, const Visit& visit) {
  std::visit(
      [&]<class Request>(const Request& request) {
        if constexpr (std::is_same_v<Request, participant_request>) {
          for_each_read_key(request, visit);
        } else if constexpr (std::is_same_v<Request, restore_request>) {
          for (const auto& one : request.keys) visit(one.key, 0);
        } else if constexpr (requires { request.key; }) {
          if (space_of(op) == durability::persistent) visit(request.key, value_bytes_wanted(request));
        }
      },
      op);
}

value_room room_of(const operation& op) {
  const auto* asked = std::get_if<participant_request>(&op);
  const auto* several = asked != nullptr ? std::get_if<participant_reserve>(&asked->body) : nullptr;
  return several != nullptr ? value_room(voted_bytes_max, several->keys.size() + several->reads.size()) : value_room();
}

// Loads keys of one partition for one request, and notes in `lacked` what has to be fetched.
class value_loader {
 public:
  // `waiting` has the orders of the partition if the request will wait there. With nullptr, nothing that is fetched is kept.
  value_loader(const partition_context& context, persistent_space& keys, const cold_requests* waiting, lacked_reads& lacked)
      : context_(context), keys_(keys), waiting_(waiting), lacked_(lacked) {}

  // After a miss, the room that is left is unknown. A further value is then read only if it is within its share, or once its
  // size is known and fits.
  void load(const std::string& key, std::uint32_t value_bytes_max) {
    if (lacked_.room.is_full()) return;
    if (const auto order = keeps_fetched() ? waiting_->order_for(key) : 0; order != 0) {
      lacked_.awaited = order;
      return;
    }
    auto found = keys_.cached(key);
    if (!found)
      found = read_or_fetch(key, lacked_.is_empty() ? value_bytes_max : std::min(value_bytes_max, lacked_.room.share()));
    if (!found) return;
    const auto bytes = found->value_bytes();
    if (bytes <= value_bytes_max && lacked_.room.take(bytes) && found->omitted_bytes != 0) read_or_fetch(key, any_value_bytes);
  }

 private:
  bool keeps_fetched() const { return waiting_ != nullptr; }

  // Returns nullopt if the key has to be fetched, or is damaged.
  std::optional<bounded_version> read_or_fetch(const std::string& key, std::uint32_t value_bytes_max) {
    auto attempted = keys_.load(key, value_bytes_max);
    if (attempted.rest == nullptr) return std::move(attempted.found);
    const auto fetched = std::make_shared<claimed_version>(context_.options.request_budget);
    lacked_.missed.emplace_back([rest = std::move(attempted.rest), fetched, value_bytes_max, is_kept = keeps_fetched()] {
      auto found = rest();
      if (!found || !is_kept) return;
      found->omit_above(value_bytes_max);
      if (fetched->claim.resize(found->held_bytes())) fetched->found = std::move(found);
    });
    if (keeps_fetched()) lacked_.keys.push_back({key, {fetched, &fetched->found}});
    return std::nullopt;
  }

  const partition_context& context_;
  persistent_space& keys_;
  const cold_requests* const waiting_;
  lacked_reads& lacked_;
};

}  // namespace

// --- loading ------------------------------------------------------------------------------------------------------

bool cold_reader::may_miss(const partition_request& request) { return !request.is_internal && request.misses < misses_max; }

void cold_reader::load(const std::string& key, std::uint32_t value_bytes_max, lacked_reads& lacked) {
  value_loader(context_, contents_.persistent, &requests_, lacked).load(key, value_bytes_max);
}

void cold_reader::load_for_other(const std::string& key, std::uint32_t value_bytes_max, lacked_reads& lacked) {
  value_loader(context_, contents_.persistent, nullptr, lacked).load(key, value_bytes_max);
}

void cold_reader::load_named_keys(const operation& op, lacked_reads& lacked) {
  lacked.room = room_of(op);
  for_each_read_key(op, [&](const std::string& key, std::uint32_t bytes_max) { load(key, bytes_max, lacked); });
}

void cold_reader::await_fetches(partition_request request, lacked_reads lacked) {
  context_.memory.hold(bytes_while_waiting(request));
  requests_.add(std::move(request), std::move(lacked), context_.ready.fetches);
}

// --- evaluating ---------------------------------------------------------------------------------------------------

bool cold_reader::is_attempted(const operation& op) {
  using enum etcd_method;
  return std::visit(
      overloaded{[](const get_request& get) {
                   return get.at_revision.has_value() || get.as_of != timestamp{} || get.space == durability::etcd;
                 },
                 [](const exists_request& exists) { return exists.as_of != timestamp{} || exists.space == durability::etcd; },
                 [](const set_request& set) { return set.space == durability::etcd; },
                 [](const delete_request& erase) { return erase.space == durability::etcd; },
                 [](const participant_request& asked) { return std::holds_alternative<participant_list>(asked.body); },
                 [](const etcd_read_request& read) { return read.method == range || read.method == txn; },
                 [](const etcd_write_request& write) {
                   return write.method == put || write.method == delete_range || write.method == txn;
                 },
                 []<class Request>(const Request&) {
                   return std::is_same_v<Request, get_by_bucket_request> || std::is_same_v<Request, scan_by_prefix_request> ||
                          std::is_same_v<Request, changes_request> || std::is_same_v<Request, etcd_watch_request> ||
                          std::is_same_v<Request, locks_request>;
                 }},
      op);
}

std::uint64_t cold_reader::order_ahead_of(const partition_request& request) const {
  const auto* step = std::get_if<participant_request>(&request.op);
  return step != nullptr ? requests_.order_for(step->id) : 0;
}

bool cold_reader::abandons(std::uint64_t origin, const operation_response& response) {
  auto& [attempt, attempted_origin, is_abandoned] = attempted_;
  if (attempt == nullptr || origin != attempted_origin || !attempt->has_missed()) return false;
  is_abandoned = std::holds_alternative<error>(response) && !KAHUNA_PLANTED("cold.miss_taken_for_damage");
  return is_abandoned;
}

void cold_reader::end_attempt() {
  if (const auto* attempt = std::exchange(attempted_.attempt, nullptr)) attempt->end();
}

// After a miss, the work goes on at the first sweep after its fetches.
std::optional<error> cold_reader::read_in_background(background_work kind, const background_reading& work) {
  if (requests_.is_waiting(kind)) return std::nullopt;
  // The compaction of etcd's key space looks up single versions, which are followed by those that it has just erased.
  read_attempt attempt(context_.store,
                       kind == background_work::etcd_history ? read_attempt::ahead::few : read_attempt::ahead::many);
  auto damage = work(attempt);
  attempt.end();
  if (!attempt.has_missed()) return damage;
  requests_.add(kind, std::move(attempt.missed), context_.ready.fetches);
  return std::nullopt;
}

cold_requests::order cold_reader::take_fetched(std::uint64_t number) {
  auto ended = requests_.take(number);
  for (const auto& [key, fetched] : std::exchange(ended.keys, {}))
    if (fetched != nullptr && *fetched) contents_.persistent.on_loaded(key, **fetched);
  for (auto& request : ended.requests) {
    context_.memory.let_go(bytes_while_waiting(request));
    // A follower has applied more entries meanwhile, and asks its leader again.
    request.read_index = {};
    // A bulk request has paid for a lagging store already.
    if (request.cost) request.cost->stored_bytes = 0;
  }
  return ended;
}

}  // namespace kahuna::kv
