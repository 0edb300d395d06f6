// The table of requests that wait for changes, in any key space.
//
// A watch_table adds to it what positions in time need, and etcd's state_machine uses it with revisions. A written key costs
// one look-up for the watches of single keys, and one for each length of watched prefixes.
//
// Invariant: a wait is in exactly one range, and a range has at least one wait.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include "core/api/coordination_operation.hpp"
#include "core/base/check.hpp"
#include "core/base/time.hpp"

namespace kahuna::kv {

struct range_name {
  watched_kind kind = watched_kind::key;
  std::string_view name{};
};

// A `Wait` has the members `origin`, `client`, `asked.watch`, `over` and `awaited`, and its function `filed_under()` returns
// a range_name. `Notes` is what the owner keeps for each range.
template <class Wait, class Notes = std::monostate>
class basic_watch_table {
 public:
  using wait = Wait;
  using position = decltype(Wait::awaited);

  struct range : Notes {
    std::map<std::uint64_t, wait> waits{};  // by origin
  };

  bool is_empty() const { return places_.empty(); }
  std::size_t size() const { return places_.size(); }

  // Requires that `w.origin` is not waiting. The range is valid until its last wait is taken.
  range& add(wait w) {
    const auto origin = w.origin;
    KAHUNA_CHECK(!places_.contains(origin), origin);
    const auto filed = w.filed_under();
    if (filed.kind == watched_kind::prefix) prefixes_.try_emplace(filed.name.size());
    auto& place = (*names_of(*this, filed))[std::string(filed.name)];
    if (!place) place = std::make_unique<range>();
    places_[origin] = place.get();
    // A delayed request may find its watch replaced: then it waits without an entry here.
    if (w.asked.watch != 0) watches_.try_emplace({w.client, w.asked.watch}, origin);
    ends_.emplace(w.over, origin);
    if (w.awaited != position{}) awaiting_.emplace(w.awaited, origin);
    place->waits.emplace(origin, std::move(w));
    return *place;
  }

  std::optional<wait> take(std::uint64_t origin) {
    const auto found = places_.find(origin);
    if (found == places_.end()) return std::nullopt;
    auto& place = *found->second;
    places_.erase(found);
    auto taken = std::move(place.waits.extract(origin).mapped());
    if (const auto watch = watches_.find({taken.client, taken.asked.watch}); watch != watches_.end() && watch->second == origin)
      watches_.erase(watch);
    ends_.erase({taken.over, origin});
    awaiting_.erase({taken.awaited, origin});
    if (!place.waits.empty()) return taken;

    const auto filed = taken.filed_under();
    auto& names = *names_of(*this, filed);
    names.erase(names.find(filed.name));
    if (filed.kind == watched_kind::prefix && names.empty()) prefixes_.erase(filed.name.size());
    return taken;
  }

  const wait* find(std::uint64_t origin) const {
    const auto* of = range_of(origin);
    return of == nullptr ? nullptr : &of->waits.at(origin);
  }

  // Returns the origin of this watch's waiting request; nullopt also for a watch without a number.
  std::optional<std::uint64_t> waiting_for(std::uint64_t client, std::uint64_t watch) const {
    const auto found = watches_.find({client, watch});
    return found == watches_.end() ? std::nullopt : std::optional(found->second);
  }

  // Visits the range of the key itself and those of its prefixes, until `visit` returns false.
  template <class Visit>
  void visit_ranges_of(std::string_view key, Visit visit) const {
    if (auto* of = look_up(keys_, key); of != nullptr && !visit(*of)) return;
    for (const auto& [length, names] : prefixes_) {
      if (length > key.size()) return;
      if (auto* of = look_up(names, key.substr(0, length)); of != nullptr && !visit(*of)) return;
    }
  }

  // Makes the request wait for this position too.
  void await(std::uint64_t origin, position awaited) {
    auto& waiting = wait_of(origin);
    awaiting_.erase({waiting.awaited, origin});
    waiting.awaited = awaited;
    awaiting_.emplace(awaited, origin);
  }
  // Returns the origins of the requests that await a position, each after that position.
  const std::set<std::pair<position, std::uint64_t>>& awaiting() const { return awaiting_; }

  // Returns the origins of the waits that are over by now, in the order of their ends.
  std::vector<std::uint64_t> over_by(instant now) const {
    std::vector<std::uint64_t> over;
    for (auto end = ends_.begin(); end != ends_.end() && end->first <= now; ++end) over.push_back(end->second);
    return over;
  }

  // Returns all origins in rising order.
  std::vector<std::uint64_t> origins() const {
    std::vector<std::uint64_t> all;
    all.reserve(places_.size());
    for (const auto& [origin, of] : places_) all.push_back(origin);
    return all;
  }

  // Also calls `check_notes` for each range.
  template <class Check>
  void check_invariants(Check check_notes) const {
    std::size_t waits = 0;
    const auto check = [&](const ranges_by_name& names) {
      for (const auto& [name, of] : names) {
        KAHUNA_CHECK(!of->waits.empty(), name);
        for (const auto& [origin, w] : of->waits) {
          KAHUNA_CHECK(w.filed_under().name == name && places_.at(origin) == of.get(), name, origin);
          KAHUNA_CHECK(ends_.contains({w.over, origin}), name, origin);
          KAHUNA_CHECK((w.awaited != position{}) == awaiting_.contains({w.awaited, origin}), name, origin);
        }
        waits += of->waits.size();
        check_notes(*of);
      }
    };
    for (const auto* names : {&keys_, &buckets_, &locks_}) check(*names);
    for (const auto& [length, names] : prefixes_) {
      KAHUNA_CHECK(!names.empty(), length);
      check(names);
    }
    KAHUNA_CHECK(waits == places_.size() && waits == ends_.size(), waits, places_.size(), ends_.size());
    KAHUNA_CHECK(watches_.size() <= waits && awaiting_.size() <= waits, waits);
  }

 protected:
  // These two return nullptr if there is no such range.
  range* range_of(std::uint64_t origin) const {
    const auto found = places_.find(origin);
    return found == places_.end() ? nullptr : found->second;
  }
  range* range_named(range_name filed) const {
    const auto* names = names_of(*this, filed);
    return names == nullptr ? nullptr : look_up(*names, filed.name);
  }

  wait& wait_of(std::uint64_t origin) { return places_.at(origin)->waits.at(origin); }

  void move_end(wait& of, instant over) {
    ends_.erase({of.over, of.origin});
    of.over = over;
    ends_.emplace(over, of.origin);
  }

 private:
  struct name_hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view name) const { return std::hash<std::string_view>{}(name); }
  };
  using ranges_by_name = std::unordered_map<std::string, std::unique_ptr<range>, name_hash, std::equal_to<>>;

  // Returns nullptr if no request waits for a prefix of this length.
  template <class Table>
  static auto* names_of(Table& table, range_name filed) {
    switch (filed.kind) {
      case watched_kind::key:
        return &table.keys_;
      case watched_kind::bucket:
        return &table.buckets_;
      case watched_kind::lock:
        return &table.locks_;
      case watched_kind::prefix:
        break;
    }
    const auto found = table.prefixes_.find(filed.name.size());
    return found == table.prefixes_.end() ? nullptr : &found->second;
  }

  static range* look_up(const ranges_by_name& names, std::string_view name) {
    if (names.empty()) return nullptr;
    const auto found = names.find(name);
    return found == names.end() ? nullptr : found->second.get();
  }

  ranges_by_name keys_;
  ranges_by_name buckets_;
  ranges_by_name locks_;
  std::map<std::size_t, ranges_by_name> prefixes_;  // by length

  std::map<std::uint64_t, range*> places_;  // by origin
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> watches_;
  std::set<std::pair<instant, std::uint64_t>> ends_;
  std::set<std::pair<position, std::uint64_t>> awaiting_;
};

}  // namespace kahuna::kv
