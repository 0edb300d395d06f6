#include "core/kv/partition/parts/leader_services.hpp"

#include <string>
#include <utility>

#include "core/base/check.hpp"
#include "core/etcd/state_machine.hpp"

namespace kahuna::kv {

leader_services::leader_services(partition_context& context, partition_contents& contents, ephemeral_space& ephemeral,
                                 etcd::host& host)
    : transactions(host, contents.transactions),
      sessions(host, transactions, contents.sessions, context.options.slice_keys),
      feed(host, context.store, contents.transactions, ephemeral, transactions, contents.held),
      etcd_keys(std::make_unique<etcd::state_machine>(host, context.store, contents.persistent)),
      context_(context),
      contents_(contents),
      host_(host) {}

leader_services::~leader_services() = default;

void leader_services::begin(term_id term, instant now) {
  has_begun_ = true;
  manager_news::leadership change{term, {}};
  for (const auto& [id, record] : contents_.transactions.records()) change.records.push_back(record);
  context_.ready.manager.changes.push_back(std::move(change));
  transactions.begin(now);
  sessions.begin(now);
  feed.begin(term);
  // Searching the other partitions for leases would read a block of each file, and could delay the first heartbeats.
  const auto& slices = context_.options.slices;
  if (!slices || routing::partition_of_bucket(*slices, routing::etcd_prefix) == context_.id) etcd_keys->begin(now);
}

void leader_services::end() {
  const error why{errc::not_leader, "this node does not lead partition " + std::to_string(context_.id.value) + " any more"};
  transactions.end(why);
  sessions.end(why);
  feed.end(why);
  etcd_keys->end(why);
  auto& manager = context_.ready.manager;
  for (const auto& request : std::exchange(manager.requests, {})) host_.reply_now(request.origin, why);
  manager.questions.clear();
  if (std::exchange(has_begun_, false)) manager.changes.push_back({});
}

void leader_services::finish_batch(write_batch& batch) {
  etcd_keys->finish_batch(batch);
  transactions.finish_batch(batch);
}

void leader_services::on_proposal_applied(proposal_number proposal) {
  transactions.on_applied(proposal);
  sessions.on_applied(proposal);
  etcd_keys->on_applied(proposal);
}

void leader_services::sweep(instant now) {
  auto& time = context_.time;
  transactions.sweep(time.last_ms(), now);
  time.begin(now);
  sessions.sweep(time.last_ms(), now);
  feed.sweep(time.last_ms(), now);
  etcd_keys->sweep(time.last_ms(), now);
}

void leader_services::refuse_waiting(const error& why) {
  sessions.refuse_claims(why);
  feed.refuse_all(why);
  etcd_keys->refuse_watches(why);
}

void leader_services::forget(std::uint64_t origin) {
  feed.forget(origin);
  sessions.forget(origin);
  etcd_keys->forget(origin);
}

void leader_services::check_invariants() const {
  transactions.check_invariants(context_.proposals.applied());
  sessions.check_invariants();
  feed.check_invariants();
  KAHUNA_CHECK(has_begun_ || transactions.is_idle(), context_.id, transactions.describe());
}

}  // namespace kahuna::kv
