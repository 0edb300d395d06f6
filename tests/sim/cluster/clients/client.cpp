#include "tests/sim/cluster/clients/client.hpp"

#include <algorithm>
#include <iterator>
#include <sstream>
#include <utility>

#include "core/base/test_hooks/sometimes.hpp"
#include "tests/sim/cluster/clients/client_network.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t patience_us = 2'500'000;

// Whether it says something about the operation, and not only that the cluster could not serve it.
bool is_judgment(const kv::operation_response& response) {
  const auto* failure = std::get_if<error>(&response);
  if (failure == nullptr) return true;
  constexpr errc final_codes[] = {errc::aborted, errc::invalid_argument, errc::lost, errc::view_lost, errc::history_collected};
  return std::find(std::begin(final_codes), std::end(final_codes), failure->code) != std::end(final_codes);
}

}  // namespace

std::uint64_t client::wall_ms() const { return 1'700'000'010'000 + static_cast<std::uint64_t>(board_.w.now() / 1'000); }

void client::rest() {
  is_idle_ = true;
  if (!is_working_) return;
  auto& w = board_.w;
  shared_ = nullptr;
  if (w.percent(w.options.one_node_percent))
    shared_ = &board_.outside->through(static_cast<int>(w.dice.below(board_.node_count())));
  else if (w.percent(w.options.follower_percent))
    shared_ = &board_.outside->in_zone(static_cast<int>(w.dice.below(client_network::zones)));
  w.at(w.draw(0, w.options.think_ms_max * 1'000), [this] {
    if (is_working_) begin_work();
  });
}

void client::ask(kv::operation op, std::int64_t patience, outcome_handler done) {
  auto& w = board_.w;
  if (shared_ == nullptr && own_ == nullptr) own_ = &board_.outside->open();
  auto& library = shared_ != nullptr ? *shared_ : *own_;
  // Clients that share a library must not use the same numbers.
  if (auto* step = std::get_if<kv::transaction_request>(&op)) step->transaction.id.number += id_ << 32;
  if (w.is_faulty && w.percent(w.options.short_timeout_percent)) patience = std::min(patience, w.draw(1'000, 100'000));
  library.submit(std::move(op), patience, [this, &library, done = std::move(done)](library_answer got) {
    clock_.observe(library.observed());
    if (is_judgment(got.response)) return done({std::move(got.response), false, got.era, got.meant_for, got.issued_at});
    // The shared library's only node may be cut off for good.
    shared_ = nullptr;
    const outcome failed{std::nullopt, is_outcome_unknown(std::get<error>(got.response).code), {}, got.meant_for, got.issued_at};
    if (failed.may_be_applied) KAHUNA_SOMETIMES("client.outcome_unknown");
    board_.w.at(board_.w.draw(1'000, 30'000), [done, failed] { done(failed); });
  });
}

// --- single keys --------------------------------------------------------------------------------------------------

std::string register_client::key_name(int number) { return "r" + std::to_string(number); }

void register_client::begin_work() {
  is_idle_ = false;
  auto& w = board_.w;
  const auto key = key_name(static_cast<int>(w.dice.below(static_cast<std::uint64_t>(w.options.keys))));
  const bool is_ephemeral = w.percent(w.options.ephemeral_percent);
  const auto space = is_ephemeral ? kv::durability::ephemeral : kv::durability::persistent;
  const auto& last = seen_[{key, is_ephemeral}];
  using what = key_operation_record::what;
  using when = key_operation_record::when;
  auto record = std::make_shared<key_operation_record>();
  record->began = w.now();
  kv::operation op;
  const auto kind = w.dice.below(100);
  if (kind < 40) {
    op = kv::get_request{.key = key, .space = space};
  } else if (kind < 45) {
    record->asked = what::exists;
    op = kv::exists_request{.key = key, .space = space};
  } else if (kind < 53) {
    record->asked = what::erase;
    op = kv::delete_request{.key = key, .space = space};
  } else {
    record->asked = what::set;
    record->value = history_.next_value();
    kv::set_request set{.key = key, .value = std::to_string(record->value), .space = space};
    if (kind >= 90) {
      record->condition = when::value_is;
      record->condition_number = last.value;
      set.if_value = shared_bytes(std::to_string(last.value));
    } else if (kind >= 75) {
      record->condition = when::revision_is;
      record->condition_number = last.revision;
      set.if_revision = last.revision;
    } else if (kind >= 72) {
      record->condition = when::absent;
      set.if_absent = true;
    } else if (kind >= 69) {
      record->condition = when::present;
      set.if_present = true;
    }
    op = std::move(set);
  }
  ask(std::move(op), patience_us, [this, record, key, is_ephemeral](const outcome& o) {
    record->ended = board_.w.now();
    record->note = "client " + std::to_string(id_);
    auto& seen = seen_[{key, is_ephemeral}];
    if (o.response && !std::holds_alternative<error>(*o.response)) {
      record->is_known = true;
      if (const auto* got = std::get_if<kv::get_response>(&*o.response)) {
        record->is_done = got->is_found;
        record->revision = got->revision;
        if (got->is_found) record->value = std::stoll(std::string(got->value.view()));
        seen = {got->revision, got->is_found ? record->value : 0};
      } else if (const auto* set = std::get_if<kv::set_response>(&*o.response)) {
        record->is_done = set->is_set;
        record->revision = set->revision;
        seen.revision = set->revision;
        if (set->is_set) seen.value = record->value;
      } else if (const auto* exists = std::get_if<kv::exists_response>(&*o.response)) {
        record->is_done = exists->is_found;
        record->revision = exists->revision;
      } else if (const auto* erased = std::get_if<kv::delete_response>(&*o.response)) {
        record->is_done = erased->is_deleted;
        record->revision = erased->revision;
        seen.revision = -1;
      }
      board_.w.note(static_cast<std::uint64_t>(record->revision + 2) * 31 + id_);
    }
    board_.w.note(static_cast<std::uint64_t>(record->ended));
    if (record->is_known || o.may_be_applied) {
      if (is_ephemeral)
        history_.add_ephemeral(key, record->is_known ? o.era : o.meant_for, *record);
      else
        history_.add(key, *record);
    }
    rest();
  });
}

}  // namespace kahuna::testing
