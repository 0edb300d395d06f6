#include "core/kv/mvcc/history_sweep.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::kv {

namespace {

constexpr std::array pass_kinds{pass_kind::forget, pass_kind::replace, pass_kind::count};

// A pass waits until a sixteenth of the age limit is due, within these bounds, so that few writes need few entries.
constexpr std::uint64_t stretch_ms_min = 2'000;
constexpr std::uint64_t stretch_ms_max = 60'000;

// Returns the Unix time before which a change has at least this age.
std::uint64_t below_age(std::uint64_t now_ms, std::uint64_t age_ms) {
  age_ms = std::max(age_ms, history_sweep::grace_ms);
  return now_ms < age_ms ? 0 : now_ms - age_ms + 1;
}

}  // namespace

void history_sweep::reset() {
  for (auto& pass : passes_) pass.reset();
  scopes_.clear();
  plans_.clear();
  left_.clear();
  unstored_rows_ = 0;
  is_behind_ = false;
  has_news_ |= !std::exchange(progress_, {}).empty();
}

void history_sweep::limit(const routing::history_setting& said) {
  if (said == said_) return;
  said_ = said;
  for (auto& pass : passes_) pass.reset();
  plans_.clear();
}

// --- scopes -------------------------------------------------------------------------------------------------------

// A new scope takes over the state of its keys from the scope that had them.
void history_sweep::lay_out_scopes() {
  if (scopes_.empty()) scopes_ = store_.scopes();
  if (scopes_.empty()) scopes_.emplace_back();
  for (const auto& rule : said_.rules) {
    auto made = scopes_[scope_of(scopes_, rule.prefix)];
    if (made.prefix == rule.prefix) continue;
    if (KAHUNA_PLANTED("history.new_rule_forgets_losses")) made.collected_below_ms = made.unlisted_below_ms = 0;
    made.prefix = rule.prefix;
    scopes_.insert(std::ranges::lower_bound(scopes_, made.prefix, {}, &history_scope::prefix), std::move(made));
  }
  for (auto& scope : scopes_) {
    auto& made = plans_.emplace_back(scope_plan{.limits = limits_by(said_, own_), .rule = {}});
    if (const auto rule = routing::longest_match(said_.rules, scope.prefix); rule != said_.rules.end()) {
      made.limits = {rule->revisions_max, rule->age_ms_max};
      made.rule = rule->prefix;
    }
    if (std::exchange(scope.revisions_max, made.limits.revisions_max) != made.limits.revisions_max)
      scope.forgotten_below_ms = scope.replaced_below_ms = scope.counted_below_ms = 0;
  }
}

// A scope without a rule is needless once the scope around it says all that it says.
void history_sweep::drop_needless_scopes() {
  for (auto place = scopes_.size() - 1; place > 0; --place) {
    const auto& inner = scopes_[place];
    if (plans_[place].rule == inner.prefix) continue;
    const auto& outer = scopes_[scope_of(scopes_, std::string_view(inner.prefix).substr(0, inner.prefix.size() - 1))];
    const bool is_swept = std::ranges::all_of(pass_kinds, [&](pass_kind kind) { return inner.*cursor_of(kind) >= outer.*cursor_of(kind); });
    const bool has_lost_more = inner.collected_below_ms > outer.collected_below_ms || inner.unlisted_below_ms > outer.unlisted_below_ms;
    if ((!is_swept || has_lost_more) && !KAHUNA_PLANTED("history.losses_go_with_the_rule")) continue;
    scopes_.erase(scopes_.begin() + static_cast<std::ptrdiff_t>(place));
    plans_.erase(plans_.begin() + static_cast<std::ptrdiff_t>(place));
  }
}

// --- what is due --------------------------------------------------------------------------------------------------

std::optional<error> history_sweep::follow_pressure(std::size_t scope, const bounds& within) {
  auto& own = plans_[scope];
  const bool has_stepped = std::exchange(own.has_stepped, true);
  const auto pressed = room_.pressed.find(own.rule);
  if (pressed == room_.pressed.end()) {
    own.pressure.reset();
    return std::nullopt;
  }
  if (own.pressure && own.pressure->kept_ms == pressed->second) return std::nullopt;
  scope_pressure next{.kept_ms = pressed->second, .is_measured = has_stepped || pressed->second == 0};
  if (own.pressure) next.given_up_bytes = own.pressure->given_up_bytes + own.pressure->removed_bytes;
  if (next.kept_ms != 0) {
    next.wanted_ms = below_age(within.now_ms, next.kept_ms);
  } else {
    auto oldest_ms = std::max(scopes_[scope].replaced_below_ms, unix_ms(store_.cluster_since()));
    const auto first_row = [&](const change_row& row) {
      oldest_ms = unix_ms(row.stamp);
      return false;
    };
    if (is_listed(scope, pass_kind::replace))
      if (auto damage = store_.walk_changes(timestamp_at(std::exchange(oldest_ms, within.now_ms)), store_.applied_stamp(), first_row)) return damage;
    next.oldest_age_ms = within.now_ms - std::min(within.now_ms, oldest_ms);
    if (own.limits.age_ms_max != 0) next.oldest_age_ms = std::min(next.oldest_age_ms, own.limits.age_ms_max);
  }
  own.pressure = next;
  return std::nullopt;
}

// The scopes of removed rules count for the rule around them. A report no longer changes once its scopes are swept.
void history_sweep::note_progress(const bounds& within) {
  std::vector<routing::horizon_report> reports;
  for (const auto& [prefix, kept_ms] : room_.pressed) {
    // Another node may have heard of a new rule first.
    if (std::ranges::find(plans_, prefix, &scope_plan::rule) == plans_.end()) continue;
    routing::horizon_report report{.prefix = prefix, .kept_ms = kept_ms, .swept = 1, .measured = 1};
    std::uint64_t given_up_bytes = 0;
    for (std::size_t scope = 0; scope < scopes_.size(); ++scope) {
      auto& own = plans_[scope].pressure;
      if (!own || plans_[scope].rule != prefix) continue;
      const auto kind = due_below_ms(scope, pass_kind::replace) != 0 ? pass_kind::replace : pass_kind::forget;
      // Readers and promises may hold the history.
      const bool is_free = due_below_ms(scope, kind) >= own->wanted_ms;
      own->is_swept |= scopes_[scope].replaced_below_ms >= own->wanted_ms || (is_free && !is_due(scope, kind));
      if (!own->is_swept && is_free) report.sweeping = 1;
      if (!own->is_swept) report.swept = 0;
      if (!own->is_measured) report.measured = 0;
      report.oldest_age_ms = std::max(report.oldest_age_ms, own->oldest_age_ms);
      report.removed_bytes += own->removed_bytes;
      given_up_bytes += own->given_up_bytes;
    }
    const auto last = std::ranges::find(progress_, prefix, &routing::horizon_report::prefix);
    if (report.swept == 0) {
      report = {.prefix = prefix, .kept_ms = kept_ms, .sweeping = report.sweeping};
    } else if (last != progress_.end() && last->kept_ms == kept_ms && last->swept != 0) {
      report = *last;
    } else if (within.usage != nullptr) {
      // The census may still count what was removed for earlier horizons.
      if (const auto found = std::ranges::find(*within.usage, prefix, &routing::history_usage::prefix); found != within.usage->end())
        report.history_bytes = found->history_bytes - std::min(found->history_bytes, given_up_bytes);
    }
    reports.push_back(std::move(report));
  }
  has_news_ |= reports != progress_;
  progress_ = std::move(reports);
}

void history_sweep::plan(std::size_t scope, const bounds& within) {
  auto& own = plans_[scope];
  const auto now_ms = within.now_ms;
  const auto age_ms = own.limits.age_ms_max;
  auto forget_ms = age_ms == 0 ? 0 : below_age(now_ms, age_ms);
  std::uint64_t replace_ms = 0;
  auto allowed_ms = within.held_from_ms(scopes_[scope].collected_below_ms, own.rule);
  if (own.pressed_age_ms() != 0) {
    replace_ms = below_age(now_ms, own.pressed_age_ms());
    const bool is_short_lived = age_ms != 0 && age_ms <= hour_ms;
    forget_ms = std::max(forget_ms, is_short_lived ? replace_ms : std::min(replace_ms, below_age(now_ms, hour_ms)));
    allowed_ms = history_hold::nothing;
  }
  // The rows of a promised write will get a stamp that is not below the promise's.
  if (within.transactions != nullptr)
    for (const auto& [id, promise] : within.transactions->prepared()) {
      const auto is_here = [&](const intended_write& write) { return scope_of(scopes_, write.key) == scope; };
      if (unix_ms(promise.prepared) < std::min(allowed_ms, below_age(now_ms, 0)) && std::ranges::any_of(promise.writes, is_here))
        allowed_ms = unix_ms(promise.prepared);
    }
  const auto set = [&](pass_kind kind, std::uint64_t below_ms) { own.due_below_ms[static_cast<std::size_t>(kind)] = std::min(below_ms, allowed_ms); };
  set(pass_kind::forget, forget_ms);
  set(pass_kind::replace, replace_ms > forget_ms ? replace_ms : 0);
  set(pass_kind::count, own.limits.revisions_max == 0 ? 0 : below_age(now_ms, 0));
}

// A cursor before the beginning of the list moves only by a walk over all keys. Each such walk must at least halve the distance.
bool history_sweep::is_due(std::size_t scope, pass_kind kind) const {
  const auto& own = plans_[scope];
  const auto cursor_ms = scopes_[scope].*cursor_of(kind);
  const auto age_ms = kind == pass_kind::count ? 0 : own.pressed_age_ms() != 0 ? own.pressed_age_ms() : own.limits.age_ms_max;
  auto stretch_ms = std::clamp(age_ms / 16, stretch_ms_min, stretch_ms_max);
  if (cursor_ms < own.listed_from_ms) stretch_ms = std::max(stretch_ms, (own.listed_from_ms - cursor_ms) / 2);
  return due_below_ms(scope, kind) >= cursor_ms + (cursor_ms == 0 ? 1 : stretch_ms);
}

// --- passes -------------------------------------------------------------------------------------------------------

// The scopes take turns. All whose cursors lie in the span of a pass over the list share it.
void history_sweep::begin_pass(bool is_walk) {
  const auto turns = scopes_.size() * pass_kinds.size();
  for (std::size_t tried = 0; tried < turns; ++tried) {
    const auto turn = turn_++ % turns;
    const auto first = turn / pass_kinds.size();
    const auto kind = pass_kinds[turn % pass_kinds.size()];
    if (is_listed(first, kind) == is_walk || !is_due(first, kind)) continue;
    const auto from_ms = scopes_[first].*cursor_of(kind);
    std::vector<std::uint64_t> ends_ms(scopes_.size());
    for (std::size_t scope = 0; scope < scopes_.size(); ++scope)
      if (scope == first || (!is_walk && is_listed(scope, kind) && scopes_[scope].*cursor_of(kind) >= from_ms))
        ends_ms[scope] = due_below_ms(scope, kind);
    auto& pass = passes_[is_walk].emplace(kind, scopes_, std::move(ends_ms));
    is_walk ? pass.walk_keys(ranges_of(scopes_, first)) : pass.follow_list(from_ms, due_below_ms(first, kind));
    if (kind == pass_kind::count) return;
    std::erase_if(left_, [&](const std::string& key) {
      if (pass.end_ms(scope_of(scopes_, key)) == 0) return false;
      pass.retry(key);
      return true;
    });
    return;
  }
}

void history_sweep::end_pass(bool is_walk) {
  const auto& pass = *passes_[is_walk];
  for (std::size_t place = 0; place < scopes_.size(); ++place) {
    auto& scope = scopes_[place];
    auto end_ms = pass.end_ms(place);
    // A walk has seen that nothing more is due before the oldest remaining version. So the next one may be needless.
    if (is_walk && end_ms != 0 && pass.kind() != pass_kind::count)
      end_ms = std::max(end_ms, std::min({pass.oldest_kept_ms(), plans_[place].listed_from_ms, below_age(walked_at_ms_, 0)}));
    auto& cursor_ms = scope.*cursor_of(pass.kind());
    cursor_ms = std::max(cursor_ms, end_ms);
    scope.replaced_below_ms = std::max(scope.replaced_below_ms, scope.forgotten_below_ms);
  }
  passes_[is_walk].reset();
}

// A second pass would find again what the first one has found.
std::optional<error> history_sweep::run_passes(bool is_walk, const bounds& within, removed_history& found) {
  auto& pass = passes_[is_walk];
  while (found.is_empty() && !found.is_full()) {
    if (!pass) {
      begin_pass(is_walk);
      if (is_walk) walked_at_ms_ = within.now_ms;
    }
    if (!pass) break;
    if (auto damage = pass->step(store_, within.is_in_use, found, left_)) {
      if (within.attempt == nullptr || !within.attempt->has_missed()) return damage;
      KAHUNA_SOMETIMES("history.pass_misses");
      pass->look_ahead(store_);
      break;
    }
    if (pass->is_done()) end_pass(is_walk);
  }
  return std::nullopt;
}

result<std::optional<write_batch>> history_sweep::step(const bounds& within) {
  is_behind_ = false;
  if (plans_.empty()) lay_out_scopes();
  if (!passes_[0] && !passes_[1]) drop_needless_scopes();
  const auto since = store_.changes_since();
  const auto listed_from_ms = !store_.lists_all_expiries() ? within.now_ms : since == timestamp{} ? 0 : unix_ms(since - 1) + 1;
  for (std::size_t scope = 0; scope < scopes_.size(); ++scope) {
    plans_[scope].listed_from_ms = std::max(listed_from_ms, scopes_[scope].unlisted_below_ms);
    if (auto damage = follow_pressure(scope, within)) return *damage;
    plan(scope, within);
    for (auto& pass : passes_)
      if (pass) pass->end_by(scope, due_below_ms(scope, pass->kind()));
  }
  for (auto& pass : passes_)
    if (pass && !pass->has_span()) pass.reset();

  removed_history found;
  is_turn_of_walk_ = !is_turn_of_walk_;
  for (const bool is_walk : {is_turn_of_walk_, !is_turn_of_walk_})
    if (auto damage = run_passes(is_walk, within, found)) return *damage;
  is_behind_ = !found.is_empty() || (within.attempt != nullptr && within.attempt->has_missed());
  unstored_rows_ += found.rows + found.versions;
  const bool is_worth_storing = !passes_[1] && unstored_rows_ >= removed_history::rows_max;
  std::optional<write_batch> batch;
  if (!found.is_empty() || is_worth_storing) batch = batch_of(std::move(found), within.now_ms);
  note_progress(within);
  return batch;
}

write_batch history_sweep::batch_of(removed_history found, std::uint64_t now_ms) {
  write_batch batch;
  batch.removals = std::move(found.removals);
  batch.mutations = std::move(found.tombstones);
  for (const auto& [place, removed] : found.by_scope) {
    auto& scope = scopes_[place];
    auto& own = plans_[place];
    scope.collected_below_ms = std::max(scope.collected_below_ms, removed.below_ms);
    if (own.pressure) (own.pressure->is_swept ? own.pressure->given_up_bytes : own.pressure->removed_bytes) += removed.bytes;
    const bool is_within_rule = own.limits.age_ms_max == 0 || removed.below_ms > below_age(now_ms, own.limits.age_ms_max);
    if (own.pressed_age_ms() == 0 || !is_within_rule || found.kind == pass_kind::count) continue;
    KAHUNA_SOMETIMES("history.given_up");
    scope.given_up_ms = now_ms;
  }
  for (std::size_t place = 0; place < scopes_.size(); ++place) {
    auto& scope = scopes_[place];
    const auto& own = plans_[place];
    // The rows that a cursor has yet to read stay.
    auto below_ms = scope.collected_below_ms;
    if (own.limits.age_ms_max != 0 || own.pressed_age_ms() != 0) below_ms = std::min(below_ms, scope.forgotten_below_ms);
    if (own.limits.revisions_max != 0) below_ms = std::min(below_ms, scope.counted_below_ms);
    scope.unlisted_below_ms = std::max(scope.unlisted_below_ms, below_ms);
  }
  unstored_rows_ = 0;
  batch.scopes = scopes_;
  return batch;
}

}  // namespace kahuna::kv
