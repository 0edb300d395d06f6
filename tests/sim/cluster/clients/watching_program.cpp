#include "tests/sim/cluster/clients/watching_program.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t timeout_of_program_us = 300'000;
constexpr std::int64_t timeout_of_writer_us = 2'500'000;

}  // namespace

// --- the watch ----------------------------------------------------------------------------------------------------

void watching_program::draw_range() {
  auto& dice = board_.w.dice;
  query_ = {};
  query_.with_state = dice.chance(3, 4);
  if (what_ == watched::lock) {
    query_.lock = coordination_history::lock_name(static_cast<int>(dice.below(coordination_history::locks)));
    return;
  }
  query_.space = kv::durability::ephemeral;
  query_.with_previous = dice.chance(1, 4);
  switch (dice.below(5)) {
    case 0:
      query_.key = "e/k0";
      break;
    case 1:
      query_.prefix = "";
      break;
    case 2:
      query_.prefix = "e";
      break;
    default:
      query_.bucket = "e";
  }
  if (!query_.prefix || !dice.chance(1, 3)) query_.order = kahuna::client::watch_order::partition;
}

void watching_program::make_core() {
  auto& w = board_.w;
  ++life_;
  looks_at_.reset();
  syncing_since_.reset();
  core_ = std::make_unique<library_core>(query_, routing::hash_slices{static_cast<std::uint32_t>(w.options.partitions)},
                                         w.dice.next() | 1);
}

void watching_program::begin_work() {
  is_idle_ = false;
  draw_range();
  make_core();
  seen_ = {};
  seen_.who = "program " + std::to_string(id_);
  seen_.kind = query_.lock     ? kv::watched_kind::lock
               : query_.key    ? kv::watched_kind::key
               : query_.bucket ? kv::watched_kind::bucket
                               : kv::watched_kind::prefix;
  for (const auto& name : {query_.lock, query_.key, query_.bucket, query_.prefix})
    if (name) seen_.name = *name;
  seen_.partitions = core_->partitions();
  seen_.with_state = query_.with_state;
  seen_.began = board_.w.now();
  go_on();
}

void watching_program::end_watch() {
  ++life_;
  core_.reset();
  told_.copies.take_watch(std::move(seen_));
  rest();
}

// --- asking -------------------------------------------------------------------------------------------------------

void watching_program::go_on() {
  if (!take_batches()) return;
  auto requests = core_->take_requests(now());
  core_->check_invariants();
  for (auto& request : requests) send(std::move(request));
  if (const auto when = core_->next_look()) look_later(*when);
}

void watching_program::look_later(instant when) {
  if (looks_at_ && *looks_at_ <= when) return;
  looks_at_ = when;
  board_.w.at((when - now()).count(), [this, life = life_, when] {
    if (life != life_ || looks_at_ != when) return;
    looks_at_.reset();
    go_on();
  });
}

void watching_program::send(kahuna::client::watch_request request) {
  auto& w = board_.w;
  // Waits are short: broken connections are not reported here.
  if (auto* changes = std::get_if<kv::changes_request>(&request.op))
    changes->wait_ms = std::min(changes->wait_ms, static_cast<std::uint32_t>(w.draw(50, 1'200)));
  ask(std::move(request.op), timeout_of_program_us, [this, life = life_, number = request.number](const outcome& o) {
    if (life != life_) return;
    // All known members may be gone.
    if (!is_working_ && !o.response && board_.w.options.has_members()) return end_watch();
    core_->answer_came(number, o.response ? *o.response : error{errc::timeout, "no answer came in time"}, now());
    if (is_working_ && board_.w.dice.chance(1, 20)) return look_later(now() + duration(board_.w.draw(1, 1'000'000)));
    go_on();
  });
}

// --- received batches ---------------------------------------------------------------------------------------------

void watching_program::begin_sync() {
  syncing_since_ = board_.w.now();
  core_->begin_sync();
}

bool watching_program::take_batches() {
  while (auto batch = core_->take_batch()) {
    if (!*batch) {
      if (batch->error().code != errc::history_collected)
        throw violation("watch: the library gives up: " + batch->error().message);
      end_watch();
      return false;
    }
    if (!take(batch->value())) return false;
  }
  // Ends after it has received everything.
  if (!is_working_ && !syncing_since_) {
    begin_sync();
    return take_batches();
  }
  if (syncing_since_) return true;
  auto standing = core_->standing();
  const bool is_new = seen_.batches.empty() || seen_.batches.back().batch.position != standing.position;
  if (is_new && !standing.position.stamps.empty()) seen_.batches.push_back({std::move(standing), {}});
  return true;
}

bool watching_program::take(const kahuna::client::watch_batch& batch) {
  auto& dice = board_.w.dice;
  if (batch.is_reset) KAHUNA_SOMETIMES("watch.reset_told");
  if (!batch.position.stamps.empty()) board_.w.note(batch.position.stamps.front().value);
  const auto synced = std::exchange(syncing_since_, std::nullopt);
  seen_.batches.push_back({batch, synced});
  if (!is_working_ ? synced.has_value() : dice.chance(1, 40)) {
    end_watch();
    return false;
  }
  if (dice.chance(1, 20)) {
    begin_sync();
  } else if (!batch.position.stamps.empty() && dice.chance(1, 20)) {
    query_.with_state = false;
    query_.after = batch.position;
    make_core();
  }
  return true;
}

// --- the writer ---------------------------------------------------------------------------------------------------

void ephemeral_writer::begin_work() {
  is_idle_ = false;
  auto& w = board_.w;
  const auto number = std::to_string(w.dice.below(3));
  const auto key = (w.dice.chance(1, 5) ? "e/lower/k" : "e/k") + number;
  const auto length_ms = w.draw(1, 1'500);
  const auto kind = w.dice.below(10);
  constexpr auto space = kv::durability::ephemeral;
  kv::operation op;
  if (kind < 2)
    op = kv::delete_request{.key = key, .space = space};
  else if (kind < 4)
    op = kv::extend_request{.key = key, .space = space, .expires = std::chrono::milliseconds(length_ms)};
  else
    op = kv::set_request{.key = key,
                         .value = std::to_string(w.now()) + " by " + std::to_string(id_),
                         .space = space,
                         .expires = std::chrono::milliseconds(kind < 8 ? length_ms : 0)};
  ask(std::move(op), timeout_of_writer_us, [this](const outcome&) { rest(); });
}

}  // namespace kahuna::testing
