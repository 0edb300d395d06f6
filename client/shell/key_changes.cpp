#include "client/shell/key_changes.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "client/internal/answers.hpp"
#include "client/shell/cluster_description.hpp"
#include "client/shell/etcd_reading.hpp"
#include "client/shell/language/command_lexer.hpp"
#include "client/shell/language/text_lists.hpp"
#include "client/shell/output/output.hpp"
#include "core/api/collected_history.hpp"
#include "core/base/protobuf.hpp"
#include "core/base/refusals.hpp"
#include "core/base/text/ascii.hpp"
#include "core/routing/history_rules.hpp"
#include "core/routing/internal_keys.hpp"
#include "core/routing/partition_map.hpp"
#include "persistence/backup/etcd_keys.hpp"

namespace kahuna::shell {

namespace {

constexpr std::chrono::seconds transaction_time{60};

using key_batch = result<std::vector<kv::listed_key>>;

// Turns batches of keys into a source of single keys.
class batch_source {
 public:
  explicit batch_source(std::function<key_batch()> next) : next_(std::move(next)) {}

  result<const kv::listed_key*> operator()() {
    while (at_ == batch_.size()) {
      if (has_ended_) return nullptr;
      auto found = next_();
      if (!found) return found.error();
      has_ended_ = found->empty();
      batch_ = std::move(*found);
      at_ = 0;
    }
    return &batch_[at_++];
  }

 private:
  std::function<key_batch()> next_;
  std::vector<kv::listed_key> batch_;
  std::size_t at_ = 0;
  bool has_ended_ = false;
};

backup::key_source one_by_one(std::function<key_batch()> next) {
  // Sources are copied, and all copies must continue from the same place.
  return [source = std::make_shared<batch_source>(std::move(next))] { return (*source)(); };
}

// Returns everything at the first call, and then nothing.
std::function<key_batch()> once(std::function<key_batch()> read) {
  return [read = std::move(read), is_read = false]() mutable {
    return std::exchange(is_read, true) ? key_batch(std::vector<kv::listed_key>()) : read();
  };
}

key_batch read_key(client::client& connection, const std::string& key, timestamp moment) {
  auto found = connection.get({.key = key, .as_of = moment});
  if (!found) return found.error();
  std::vector<kv::listed_key> keys;
  if (found->is_found)
    keys.push_back(
        {key, std::move(found->value), found->revision, found->expires_at_ms, found->modified, found->is_of_session});
  return keys;
}

// A page has as many keys as the bytes of the one before it suggest.
std::function<key_batch()> bucket_pages(client::client& connection, const std::string& bucket, client::list_options options) {
  constexpr std::size_t page_keys_first = 16;
  static constexpr std::size_t page_keys_max = 10'000;
  options.limit = page_keys_first;
  return [&connection, bucket, options, has_more = true]() mutable -> key_batch {
    if (!has_more) return std::vector<kv::listed_key>();
    auto found = connection.get_by_bucket(bucket, options);
    if (!found) return found.error();
    has_more = found->has_more && !found->items.empty();
    if (has_more) {
      std::size_t bytes = 1;
      for (const auto& item : found->items) bytes += item.key.size() + item.value.size();
      options.after = found->items.back().key;
      options.limit = static_cast<std::uint32_t>(
          std::clamp(found->items.size() * kv::page_bytes_max / bytes, std::size_t{1}, page_keys_max));
    }
    return std::move(found->items);
  };
}

// Returns the keys of a bucket or a prefix that are in the part, except the part's first key: lists begin after a key.
std::function<key_batch()> pages_after_first(client::client& connection, const key_selection& range, const key_range& part,
                                             timestamp moment, std::uint32_t limit = 0) {
  const client::list_options options{.limit = limit, .after = part.from, .as_of = moment, .before = part.to};
  if (range.kind == kv::watched_kind::bucket) return bucket_pages(connection, range.name, options);
  return [reading = connection.read_prefix(range.name, options)] {
    return client::wait_for<key_batch>([&](auto done) { reading->next(std::move(done)); });
  };
}

// Whether the keys that are both selected and in `parts` have lost the history of a moment. A single key is known to have.
bool has_lost_history(client::client& connection, const key_selection& range, const range_set& parts, timestamp moment) {
  return std::ranges::any_of(intersection_of(keys_around(range), parts), [&](const key_range& part) {
    if (range.kind == kv::watched_kind::key) return true;
    const auto page = pages_after_first(connection, range, part, moment, 1)();
    return !page && is_history_gone(page.error());
  });
}

backup::key_source state_without(client::client& connection, const key_selection& range, const range_set& unread,
                                 timestamp moment) {
  if (unread.empty()) return state_of(connection, range, moment);
  return state_within(connection, range, difference_of({key_range{}}, unread), moment);
}

std::size_t bytes_of(const backup::difference& what) {
  return what.key().size() + (what.wanted ? what.wanted->value.size() : 0);
}

using difference_iterator = std::vector<backup::difference>::const_iterator;

kv::step_operation step_for(const backup::difference& what) {
  return std::visit([](auto write) { return kv::step_operation(std::move(write)); }, backup::write_for(what));
}

// Returns whether all were written; false: a key has changed since it was compared, and nothing was written.
result<bool> write_together(client::client& connection, difference_iterator from, difference_iterator end) {
  auto open = connection.begin({.timeout = transaction_time});
  if (!open) return open.error();
  while (from != end) {
    std::vector<kv::step_operation> step;
    for (; from != end && step.size() < kv::operations_max; ++from) step.push_back(step_for(*from));
    const auto answers = open->run(std::move(step));
    if (!answers) return answers.error();
    const auto is_done = [](const kv::step_answer& answer) {
      return std::visit(
          [](const auto& told) {
            if constexpr (requires { told.is_done(); })
              return told.is_done();
            else
              return true;
          },
          answer);
    };
    if (!std::all_of(answers->begin(), answers->end(), is_done)) return false;
  }
  const auto committed = open->commit();
  if (!committed) return committed.error();
  return true;
}

// The same for keys of etcd's clients, in one revision.
result<bool> write_to_etcd(client::client& connection, difference_iterator from, difference_iterator end) {
  kv::etcd_replace_request asked;
  for (; from != end; ++from) asked.records.push_back(backup::etcd_write_for(*from));
  const auto answer = client::wait_for<kv::operation_response>([&](auto done) {
    connection.submit(kv::etcd_write_request{kv::etcd_method::replace, protobuf::encode(asked)}, std::move(done));
  });
  const auto* refused = std::get_if<error>(&answer);
  if (refused == nullptr) return true;
  return has_etcd_key_changed(*refused) ? result<bool>(false) : result<bool>(*refused);
}

// Repeats a transaction that lost a conflict, which is safe: its conditions show whether its keys have changed.
result<bool> write_transaction(client::client& connection, kv::durability space, const std::vector<backup::difference>& all) {
  constexpr int attempts_max = 10;
  for (int attempt = 1;; ++attempt) {
    auto is_done = space == kv::durability::etcd ? write_to_etcd(connection, all.begin(), all.end())
                                                 : write_together(connection, all.begin(), all.end());
    if (is_done || is_done.error().code != errc::aborted || attempt == attempts_max) return is_done;
  }
}

// Returns the first key of `stopped` after those that were written whose difference is not the same in `now`; "": there is
// none, or a list cannot be read.
std::string first_changed_key(const difference_list& stopped, std::uint64_t written, const difference_list& now) {
  const auto next_stopped = stopped.read(), next_now = now.read();
  auto later = next_now();
  for (std::uint64_t number = 0;; ++number) {
    const auto what = next_stopped();
    if (!what || *what == nullptr) return {};
    if (number < written) continue;
    while (later && *later != nullptr && (*later)->key() < (*what)->key()) later = next_now();
    if (!later) return {};
    if (*later == nullptr || **later != **what) return (*what)->key();
  }
}

bool is_excepted_by(const key_selection& exception, std::string_view key) {
  return exception.kind == kv::watched_kind::key ? key == exception.name : key.starts_with(exception.name);
}

// Returns the same keys, and removes the exceptions that they match from `idle`.
backup::key_source noting_matches(backup::key_source keys, std::vector<key_selection>& idle) {
  return [keys = std::move(keys), &idle] {
    auto next = keys();
    if (next && *next != nullptr)
      std::erase_if(idle, [&](const key_selection& exception) { return is_excepted_by(exception, (*next)->key); });
    return next;
  };
}

}  // namespace

backup::key_source keys_of(std::shared_ptr<client::prefix_reading> reading) {
  return one_by_one([reading = std::move(reading)] {
    return client::wait_for<key_batch>([&](auto done) { reading->next(std::move(done)); });
  });
}

backup::key_source state_of(client::client& connection, const key_selection& range, timestamp moment) {
  if (range.space == kv::durability::etcd) return backup::with_values(etcd_records(connection, range, moment));
  if (range.kind == kv::watched_kind::key)
    return one_by_one(once([&connection, key = range.name, moment] { return read_key(connection, key, moment); }));
  if (range.kind == kv::watched_kind::bucket) return one_by_one(bucket_pages(connection, range.name, {.as_of = moment}));
  return keys_of(connection.read_prefix(range.name, {.as_of = moment}));
}

backup::key_source state_within(client::client& connection, const key_selection& range, const range_set& parts,
                                timestamp moment) {
  return one_by_one([&connection, range, moment, left = intersection_of(keys_around(range), parts),
                     pages = std::function<key_batch()>()]() mutable -> key_batch {
    for (;;) {
      if (pages)
        if (auto page = pages(); !page || !page->empty()) return page;
      pages = nullptr;
      if (left.empty()) return std::vector<kv::listed_key>();
      const auto part = left.front();
      left.erase(left.begin());
      pages = pages_after_first(connection, range, part, moment);
      const bool is_selected = range.kind != kv::watched_kind::bucket ||
                               keys_around(range).front().from == std::string(routing::bucket_of(part.from)) + '/';
      if (!is_selected || part.from.empty() || part.from.starts_with(routing::reserved_prefix) ||
          routing::is_hidden(part.from, range.name))
        continue;
      if (auto first = read_key(connection, part.from, moment); !first || !first->empty()) return first;
    }
  });
}

range_set keys_around(const key_selection& range) {
  if (range.kind == kv::watched_kind::key) return {range_of_key(range.name)};
  const bool lacks_slash = range.kind == kv::watched_kind::bucket && !range.name.ends_with('/');
  return {range_of_prefix(lacks_slash ? range.name + '/' : range.name)};
}

bool is_history_gone(const error& why) {
  return why.code == errc::view_lost || why.code == errc::history_collected || kv::is_moment_collected(why);
}

error blame_rules(client::client& connection, const key_selection& range, const range_set& unread, timestamp moment, error why,
                  bool may_except) {
  if (!is_history_gone(why) || range.space != kv::durability::persistent) return why;
  const auto overview = inspect_patiently(connection);
  if (!overview && may_except && range.kind != kv::watched_kind::key)
    why.message += "; if some of the keys keep less history than others, leave them out by adding: except prefix PREFIX";
  if (!overview) return why;
  auto rules = overview->history.rules;
  for (const auto& loss : client::losses_of_removed_rules(*overview)) rules.push_back({.prefix = loss.prefix});
  std::ranges::sort(rules, {}, &routing::history_rule::prefix);
  const auto has_lost = [&](const std::string& prefix) {
    return has_lost_history(connection, range, difference_of(routing::keys_under(rules, prefix), unread), moment);
  };
  if (rules.empty() || has_lost("")) return why;
  std::vector<std::string> blamed;
  std::string exceptions;
  for (const auto& rule : rules) {
    if (!has_lost(rule.prefix)) continue;
    const bool is_removed = routing::find_rule(overview->history.rules, rule.prefix) == nullptr;
    blamed.push_back(escape_text(rule.prefix) + ' ' + (is_removed ? "(since removed)" : routing::terms_of(rule)));
    exceptions += " except prefix " + (is_bare_word(rule.prefix) ? rule.prefix : quote(rule.prefix));
    may_except &= !keys_around(range).front().from.starts_with(rule.prefix);
  }
  if (blamed.empty()) return why;
  return {errc::invalid_argument,
          std::string(kv::moment_collected_text) + " under the " + std::string(blamed.size() == 1 ? "rule " : "rules ") +
              joined(blamed) +
              (may_except ? "; leave those keys out by adding:" + exceptions : "; choose a later moment, or use a backup")};
}

result<change_plan> plan_changes(client::client& connection, const key_selection& range, const backup::key_source& wanted,
                                 timestamp compared_at, const change_limits& limits) {
  const auto now = connection.read_clock_for(
      range.space == kv::durability::persistent ? std::optional(keys_around(range).front()) : std::nullopt);
  if (!now) return now.error();
  change_plan plan{.range = range, .compared_at = compared_at != timestamp{} ? compared_at : *now};
  auto idle_then = limits.excepted;
  std::erase_if(idle_then, [&](const key_selection& exception) { return is_among(limits.unread, exception.name); });
  auto idle_now = idle_then;
  backup::difference_reader all(noting_matches(wanted, idle_then),
                                noting_matches(state_without(connection, range, limits.unread, plan.compared_at), idle_now),
                                unix_ms(*now));
  for (std::size_t bytes = 0;;) {
    auto next = all.next();
    if (!next) return next.error();
    if (!*next) break;
    const auto excepts = [&](const key_selection& exception) { return is_excepted_by(exception, (*next)->key()); };
    if ((limits.if_absent && (*next)->present) || std::ranges::any_of(limits.excepted, excepts) ||
        (limits.is_unknown && limits.is_unknown((*next)->key()))) {
      ++plan.left_out;
      continue;
    }
    const auto more = bytes_of(**next) + ((*next)->present ? (*next)->present->value.size() : 0);
    bytes += more;
    // As a difference, as JSON, and as text.
    if (auto why = limits.meter != nullptr ? limits.meter->reserve(4 * (sizeof **next + more)) : std::nullopt)
      return std::move(*why);
    if (auto failure = plan.differences.add(std::move(**next), limits.keys == 0 && limits.meter == nullptr)) return *failure;
    if ((limits.keys != 0 && plan.differences.size() > limits.keys) || (limits.bytes != 0 && bytes > limits.bytes))
      return error{errc::invalid_argument,
                   "there are too many differences for one answer; name a longer prefix, or use kahuna-cli"};
  }
  plan.compared = all.compared();
  plan.of_sessions = all.of_sessions();
  for (const auto& exception : limits.excepted)
    if (std::ranges::count(idle_now, exception) == 0)
      plan.kept_exceptions.push_back(exception);
    else if (!plan.idle_exception && std::ranges::count(idle_then, exception) != 0)
      plan.idle_exception = exception;
  return plan;
}

result<change_plan> plan_undo(client::client& connection, const key_selection& range, timestamp moment, timestamp compared_at,
                              const change_limits& limits) {
  auto narrowed = limits;
  const auto compare = [&] {
    return plan_changes(connection, range, state_without(connection, range, narrowed.unread, moment), compared_at, narrowed);
  };
  // Excepted keys are read as long as that is possible, because this finds a mistyped exception.
  auto plan = compare();
  if (!plan && is_history_gone(plan.error()) && range.space == kv::durability::persistent &&
      range.kind != kv::watched_kind::key) {
    for (const auto& exception : limits.excepted)
      if (exception.kind == kv::watched_kind::prefix && has_lost_history(connection, range, keys_around(exception), moment))
        narrowed.unread = union_of(narrowed.unread, keys_around(exception));
    if (narrowed.unread != limits.unread) plan = compare();
  }
  if (!plan) return blame_rules(connection, range, narrowed.unread, moment, plan.error(), true);
  plan->wanted = moment;
  return plan;
}

result<change_result> write_changes(client::client& connection, const change_plan& plan) {
  change_result written;
  const auto failed = [&](const error& why) {
    const auto count = (plan.written_before + written.written).all();
    if (count == 0) return why;
    return error{why.code, std::to_string(count) + " keys were written, then: " + why.message +
                               "; repeat the command to write the rest; to undo this: " + command_that_reverts(plan)};
  };
  transaction_divider divider;
  std::vector<backup::difference> together;
  for (const auto next = plan.differences.read();;) {
    const auto what = next();
    if (!what) return failed(what.error());
    if ((*what == nullptr || divider.begins_with(**what)) && !together.empty()) {
      const auto is_done = write_transaction(connection, plan.range.space, together);
      if (!is_done) return failed(is_done.error());
      written.is_stopped = !*is_done;
      if (written.is_stopped) return written;
      for (const auto& one : together) written.written.add(one);
      together.clear();
    }
    if (*what == nullptr) return written;
    // The condition of a write needs only the present revision.
    if (auto& present = together.emplace_back(**what).present) present->value = {};
  }
}

void follow(change_plan& plan, const change_plan& stopped, const change_result& written) {
  plan.written_before = stopped.written_before + written.written;
  plan.written_after = stopped.before_writes();
  if (plan.written_before.all() != 0) plan.kept_exceptions = stopped.kept_exceptions;
  const auto found = first_changed_key(stopped.differences, written.written.all(), plan.differences);
  plan.changed_key = !found.empty() ? found : stopped.changed_key;
}

std::string earlier_writes_of(const change_plan& plan) {
  const auto count = plan.written_before.all();
  if (count == 0) return "nothing was written";
  return std::to_string(count) + (count == 1 ? " key was" : " keys were") +
         " written; to undo this: " + command_that_reverts(plan);
}

error too_busy(const change_plan& plan, const std::string& advice) {
  return {errc::aborted, "the keys change faster than they can be restored" +
                             (plan.changed_key.empty() ? "" : ", such as " + escape_text(plan.changed_key)) +
                             "; stop the programs that write them" + advice + "; " + earlier_writes_of(plan)};
}

std::string command_that_reverts(const change_plan& plan) {
  const auto& range = plan.range;
  const auto name = is_bare_word(range.name) && to_lower(range.name) != "by" ? range.name : quote(range.name);
  auto command = std::string(range.space == kv::durability::etcd ? "etcd " : "") + "undo " +
                 (range.kind == kv::watched_kind::key      ? ""
                  : range.kind == kv::watched_kind::bucket ? "by bucket "
                                                           : "by prefix ") +
                 name + " as of " + std::to_string(plan.before_writes().value);
  for (const auto& exception : plan.kept_exceptions)
    command += (exception.kind == kv::watched_kind::key ? " except " : " except prefix ") + quote(exception.name);
  return command;
}

}  // namespace kahuna::shell
