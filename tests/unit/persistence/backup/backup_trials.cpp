#include "tests/unit/persistence/backup/backup_trials.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/prng.hpp"
#include "core/routing/hash_slices.hpp"
#include "persistence/backup/difference.hpp"
#include "persistence/backup/rescued_state.hpp"
#include "tests/unit/persistence/backup/backup_files_in_memory.hpp"

namespace kahuna::testing {

namespace {

using namespace backup;

constexpr std::uint64_t now_ms = 1'000;

using state = std::map<std::string, kv::listed_key>;

key_source source_of(const state& keys) {
  return [&keys, at = keys.begin()]() mutable -> result<const kv::listed_key*> {
    return at == keys.end() ? nullptr : &(at++)->second;
  };
}

std::vector<difference> differences(const state& wanted, const state& present) {
  difference_reader reader(source_of(wanted), source_of(present), now_ms);
  std::vector<difference> found;
  for (auto next = reader.next(); next && *next; next = reader.next()) found.push_back(std::move(**next));
  return found;
}

const kv::listed_key* live(const state& keys, const std::string& key) {
  const auto found = keys.find(key);
  const bool is_live = found != keys.end() && (found->second.expires_at_ms == 0 || found->second.expires_at_ms > now_ms);
  return is_live ? &found->second : nullptr;
}

state random_state(prng& draw) {
  state keys;
  for (char name = 'a'; name <= 'h'; ++name) {
    if (draw.below(3) == 0) continue;
    const std::string key(1, name);
    const std::uint64_t expiries[] = {0, 0, now_ms - 1, now_ms, now_ms + 1};
    keys[key] = {key,
                 std::string(1, static_cast<char>('0' + draw.below(2))),
                 static_cast<std::int64_t>(draw.below(5)),
                 expiries[draw.below(5)],
                 {},
                 draw.below(8) == 0};
  }
  return keys;
}

std::optional<std::int64_t> condition_of(const kv::write_request& write) {
  return std::visit(
      [](const auto& request) -> std::optional<std::int64_t> {
        if constexpr (requires { request.if_revision; }) return request.if_revision;
        return std::nullopt;
      },
      write);
}

// As a transaction does it: everything, or nothing if a condition does not hold.
void write_together(state& keys, const std::vector<difference>& all) {
  for (const auto& what : all) {
    const auto* present = live(keys, what.key());
    const auto wanted = condition_of(write_for(what));
    if (wanted && *wanted != (present != nullptr ? present->revision : kv::no_revision)) return;
  }
  for (const auto& what : all) {
    const auto write = write_for(what);
    if (const auto* set = std::get_if<kv::set_request>(&write))
      keys[set->key] = {set->key, set->value, set->restored->revision_min, set->restored->expires_at_ms, {}, false};
    else
      keys.erase(what.key());
  }
}

}  // namespace

// The model: a map of each state, and every key that is in one of them.
std::string try_differences(std::uint64_t seed) {
  prng draw(seed);
  const auto wanted = random_state(draw);
  const auto present = random_state(draw);
  const auto found = differences(wanted, present);
  if (!std::is_sorted(found.begin(), found.end(), [](const auto& a, const auto& b) { return a.key() < b.key(); }))
    return "the differences are in no order";
  auto after = present;
  write_together(after, found);
  for (char name = 'a'; name <= 'h'; ++name) {
    const std::string key(1, name);
    const bool is_of_session =
        (wanted.contains(key) && wanted.at(key).is_of_session) || (present.contains(key) && present.at(key).is_of_session);
    const bool is_only_renewed = wanted.contains(key) && present.contains(key) && live(wanted, key) == nullptr &&
                                 wanted.at(key).revision == present.at(key).revision &&
                                 wanted.at(key).value == present.at(key).value;
    const auto* expected = live(is_of_session || is_only_renewed ? present : wanted, key);
    const auto* is = live(after, key);
    if ((is != nullptr) != (expected != nullptr)) return key + (is != nullptr ? " is there" : " is not there");
    if (is != nullptr && (is->value != expected->value || is->expires_at_ms != expected->expires_at_ms))
      return key + " has another value or expiry";
  }
  return differences(wanted, after).empty() ? "" : "the states differ afterwards";
}

std::string try_undo(std::uint64_t seed) {
  prng draw(seed);
  const auto wanted = random_state(draw);
  auto present = random_state(draw);
  const auto shown = differences(wanted, present);
  if (shown.empty()) return "";
  const auto& key = shown[draw.below(shown.size())].key();
  const auto* before = live(present, key);
  present[key] = {key, "of another client", before != nullptr ? before->revision + 1 : 0, 0, {}, false};
  write_together(present, shown);
  const auto* after = live(present, key);
  return after != nullptr && after->value == shared_bytes("of another client") ? "" : "what another client set is lost";
}

std::string try_restore(std::uint64_t seed) {
  prng draw(seed);
  const auto saved = random_state(draw);
  for (const auto& what : differences(saved, {})) {
    // Programs may know of changes after the backup.
    const auto remembered = what.wanted->revision + static_cast<std::int64_t>(draw.below(1'000));
    if (restored(what).revision <= remembered)
      return "revision " + std::to_string(restored(what).revision) + " of " + what.key() + " is used again";
  }
  return "";
}

std::string try_cut_file(std::uint64_t seed) {
  constexpr std::size_t more_than_a_frame = 1 << 20;
  std::string pieces;
  file_writer writer({}, [&](std::string_view bytes) {
    pieces += bytes;
    return std::nullopt;
  });
  writer.put(kv::listed_key{"k" + std::to_string(seed), std::string(more_than_a_frame, 'v'), 0, 0, {}, false});
  return read_whole(*reader_of(pieces)) ? "a backup without its end is taken for a whole one" : "";
}

std::string try_rescue(std::uint64_t seed) {
  constexpr std::uint32_t partitions = 4;
  prng draw(seed);
  std::vector<file_head> heads;
  std::vector<std::string> files;
  std::map<std::uint32_t, std::pair<std::uint64_t, std::uint64_t>> newest;
  for (int survivor = 0; survivor < 3; ++survivor) {
    file_head head{.kind = file_kind::rescue, .cluster = "00ff", .partitions = partitions};
    std::map<std::string, std::string> keys;
    for (std::uint32_t partition = 0; partition < partitions; ++partition) {
      const log_end end{partition, draw.below(3), draw.below(100)};
      head.logs.push_back(end);
      newest[partition] = std::max(newest[partition], {end.term, end.index});
    }
    for (int i = 0; i < 20; ++i) {
      const auto key = "k" + std::to_string(i);
      const auto& end = head.logs[routing::partition_of_key(routing::hash_slices{partitions}, key).value];
      keys[key] = std::to_string(end.term) + "." + std::to_string(end.index);
    }
    std::vector<file_line> lines;
    for (const auto& [key, value] : keys) lines.emplace_back(key_record{.key = key, .value = value, .revision = 0});
    files.push_back(written(head, lines));
    heads.push_back(std::move(head));
  }
  auto state = rescued_state::open(
      [&](std::size_t number) -> result<std::unique_ptr<file_reader>> {
        auto reader = reader_of(files[number]);
        if (const auto head = reader->read_head(); !head) return head.error();
        return reader;
      },
      heads);
  if (!state) return state.error().message;
  for (;;) {
    const auto next = state->next();
    if (!next) return next.error().message;
    if (*next == nullptr) return "";
    const auto& [term, index] = newest[routing::partition_of_key(routing::hash_slices{partitions}, (*next)->key).value];
    if ((*next)->value.view() != std::to_string(term) + "." + std::to_string(index))
      return (*next)->key + " comes from a log that others have gone beyond";
  }
}

}  // namespace kahuna::testing
