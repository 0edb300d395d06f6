#include "core/kv/partition/parts/housekeeper.hpp"

#include <string>
#include <string_view>
#include <utility>

#include "core/etcd/state_machine.hpp"
#include "core/routing/history_rules.hpp"

namespace kahuna::kv {

namespace {

// Ephemeral keys forgotten a sweep: at five sweeps a second, a million in ten seconds over 16 partitions.
constexpr std::size_t keys_forgotten_per_sweep_max = 2'000;
// An idle partition logs an empty entry so long after an expiry, and thus at most so often.
constexpr std::uint64_t idle_expiry_delay_ms = 3'000;

}  // namespace

housekeeper::housekeeper(partition_context& context, partition_contents& contents, const serving_state& serving,
                         cold_reader& cold, ephemeral_space& ephemeral, leader_services& services, batch_writer& writer)
    : context_(context),
      contents_(contents),
      serving_(serving),
      cold_(cold),
      ephemeral_(ephemeral),
      services_(services),
      writer_(writer),
      history_(context.store, context.options.history),
      census_(context.store) {}

void housekeeper::on_setting(const routing::history_setting& setting) {
  const auto in_force = routing::with_internal_rules(setting);
  history_.limit(in_force);
  contents_.held.on_rules(in_force.rules);
  // The limit on revisions does not apply to etcd's keys.
  const auto age_ms_max = limits_by(setting, context_.options.history).age_ms_max;
  services_.etcd_keys->limit_history(age_ms_max, !setting.may_give_way.value_or(age_ms_max == 0));
  if (!serving_.fault() && !contents_.is_storing_ahead()) context_.store.erase_old_changes();
}

void housekeeper::sweep(timestamp stamp, instant now) {
  auto& store = context_.store;
  auto& time = context_.time;
  writer_.read_in_background(background_work::expiries, [&](const read_attempt&) { return store.list_older_expiries(); });
  writer_.read_in_background(background_work::index, [&](const read_attempt&) { return store.tend_index(); });
  if (contents_.modes.wants_step()) context_.ready.fetches.push_back(contents_.modes.order_step(cold_.draw_number()));
  is_sweep_due_ = services_.has_begun() && (serving_.is_busy() || contents_.is_storing_ahead());
  if (serving_.is_serving() || is_sweep_due_) time.clock.observe(stamp);
  if (!serving_.is_serving()) return;
  // Watches are refused until the move is cancelled, and then return with their old positions.
  if (contents_.modes.current().mode == partition_mode::closed) contents_.held.hold_all();
  // While proposals wait, their application shows that the partition serves: the disk may hang.
  if (context_.proposals.is_empty()) contents_.kept.on_serving(time.last());
  services_.sweep(now);
  if (serving_.fault()) return;
  ephemeral_.store().sweep(time.last_ms(), keys_forgotten_per_sweep_max);
  writer_.read_in_background(background_work::history, [&](const read_attempt& attempt) { return sweep_history(attempt); });
  if (serving_.fault()) return;
  // Expired keys leave the index only after an entry with a later stamp, which an idle partition would never have.
  const auto expiry = store.next_indexed_expiry();
  if (expiry > store.applied_stamp() && unix_ms(expiry) + idle_expiry_delay_ms <= time.last_ms())
    context_.proposals.reach(expiry, time.last());
}

std::optional<error> housekeeper::sweep_history(const read_attempt& attempt) {
  const auto& proposals = context_.proposals;
  const auto now_ms = context_.time.last_ms();
  // The last piece must be applied first, or its versions would be found again. The rows of a proposal that has waited long
  // would come to lie behind the cursors.
  const bool is_stuck = proposals.has_closed() && unix_ms(proposals.first()->stamp) + history_sweep::grace_ms / 2 < now_ms;
  if (sweep_under_way_ <= proposals.applied() && !is_stuck) {
    const auto is_in_use = [&](std::string_view key) {
      return contents_.persistent.is_under_way(std::string(key)) ||
             services_.transactions.is_promised(durability::persistent, key);
    };
    services_.feed.hold_positions();
    const auto held_from_ms = [&](std::uint64_t lost_below_ms, std::string_view rule) {
      return contents_.held.held_from_ms(context_.is_disk_tight(), lost_below_ms, rule);
    };
    auto found = history_.step({now_ms, held_from_ms, &contents_.transactions, is_in_use, &census_.usage(), &attempt});
    attempt.end();
    if (!found) return found.error();
    if (!*found) return std::nullopt;
    // Gets an entry of its own: the bounds of a step fit one entry, but not with anything else in it.
    writer_.close_batch();
    auto& batch = writer_.open_batch();
    (*found)->stamp = batch.stamp;
    batch = std::move(**found);
    contents_.held.note_removing(batch);
    writer_.close_batch();
    sweep_under_way_ = proposals.last();
  }
  is_sweep_due_ |= history_.is_in_a_hurry();
  return std::nullopt;
}

void housekeeper::step_census(const kv::sweep& due) {
  writer_.read_in_background(background_work::census, [&](const read_attempt& attempt) {
    return census_.step(due.history.rules, unix_ms(due.stamp), context_.room.is_short_here, &attempt);
  });
}

void housekeeper::on_applied(const write_batch& batch) {
  versions_collected_ += batch.removals.size();
  if (!batch.mutations.empty() || !batch.removals.empty()) census_.note_changed();
}

// Other work goes on at the next regular sweep.
bool housekeeper::on_fetched(background_work kind) {
  const bool is_due = kind == background_work::etcd_history || (kind == background_work::history && history_.is_in_a_hurry());
  is_sweep_due_ |= is_due;
  return is_due;
}

void housekeeper::drop_sweep() {
  sweep_under_way_ = 0;
  is_sweep_due_ = false;
  history_.reset();
}

bool housekeeper::take_history_news() {
  const bool has_counted = census_.take_news();
  return history_.take_news() || has_counted;
}

std::optional<bool> housekeeper::take_index_news() {
  const bool is_building = context_.store.index_built_percent().has_value();
  return std::exchange(was_building_index_, is_building) != is_building ? std::optional(is_building) : std::nullopt;
}

}  // namespace kahuna::kv
