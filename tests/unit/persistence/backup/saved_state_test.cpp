#define CAF_SUITE saved_state
#include "persistence/backup/saved_state.hpp"

#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <map>
#include <vector>

#include "core/base/prng.hpp"
#include "persistence/backup/archive.hpp"
#include "tests/unit/persistence/backup/backup_files_in_memory.hpp"

using namespace kahuna;
using namespace kahuna::backup;

namespace {

// A stored version of a key.
struct version {
  timestamp created{};
  bool is_deletion = false;
  std::int64_t revision = 0;
  std::string value{};
  std::uint64_t first_expiry_ms = 0;
  std::map<timestamp, std::uint64_t> extended{};

  std::uint64_t expiry_at(timestamp moment) const {
    const auto later = extended.upper_bound(moment);
    return later == extended.begin() ? first_expiry_ms : std::prev(later)->second;
  }
};

bool is_live(const version& v, timestamp at) {
  return !v.is_deletion && (v.expiry_at(at) == 0 || unix_ms(at) < v.expiry_at(at));
}

using history = std::map<std::string, std::vector<version>>;

const version* newest_by(const std::vector<version>& versions, timestamp moment) {
  const version* found = nullptr;
  for (const auto& v : versions)
    if (v.created <= moment) found = &v;
  return found;
}

std::vector<kv::listed_key> state_at(const history& all, timestamp moment) {
  std::vector<kv::listed_key> keys;
  for (const auto& [key, versions] : all)
    if (const auto* v = newest_by(versions, moment); v != nullptr && is_live(*v, moment))
      keys.push_back({key, v->value, v->revision, v->expiry_at(moment), v->created, false});
  return keys;
}

// As a node lists them, each key's in the order of their stamps.
std::vector<file_line> changes_between(const history& all, timestamp from, timestamp upto) {
  std::vector<std::pair<timestamp, file_line>> found;
  const auto add = [&](timestamp at, key_record record) {
    if (at > from && at <= upto) found.emplace_back(at, std::move(record));
  };
  for (const auto& [key, versions] : all)
    for (std::size_t i = 0; i < versions.size(); ++i) {
      const auto& v = versions[i];
      if (v.is_deletion) {
        add(v.created, {.what = key_event::deleted, .key = key, .revision = v.revision, .modified = v.created});
        continue;
      }
      add(v.created,
          {.key = key, .value = v.value, .revision = v.revision, .expires_at_ms = v.first_expiry_ms, .modified = v.created});
      for (const auto [at, expiry_ms] : v.extended)
        add(at, {.what = key_event::extended, .key = key, .revision = v.revision, .expires_at_ms = expiry_ms, .modified = at});
      const auto last_ms = v.expiry_at(upto);
      const auto expiry = timestamp_at(last_ms);
      const bool is_last = i + 1 == versions.size() || versions[i + 1].created > expiry;
      if (last_ms != 0 && is_last)
        add(expiry, {.what = key_event::deleted, .key = key, .revision = v.revision, .modified = expiry});
    }
  std::stable_sort(found.begin(), found.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
  std::vector<file_line> lines;
  for (auto& [at, line] : found) lines.push_back(std::move(line));
  return lines;
}

void do_something(history& all, timestamp now, prng& draw) {
  const std::string key(1, static_cast<char>('a' + draw.below(6)));
  auto& versions = all[key];
  const bool is_there = !versions.empty() && is_live(versions.back(), now);
  const auto expiry = draw.below(2) == 0 ? 0 : unix_ms(now) + 1 + draw.below(60);
  const auto action = draw.below(4);
  if (action == 0 && is_there) {
    versions.push_back({now, true, versions.back().revision});
  } else if (action <= 2 && is_there) {
    versions.back().extended[now] = expiry;
  } else {
    const auto revision = versions.empty() ? 0 : versions.back().revision + 1;
    versions.push_back({now, false, revision, std::to_string(draw.below(1'000)), expiry});
  }
}

std::vector<kv::listed_key> read_all(saved_state& state) {
  std::vector<kv::listed_key> keys;
  for (;;) {
    const auto next = state.next();
    CAF_REQUIRE(next.has_value());
    if (*next == nullptr) return keys;
    keys.push_back(**next);
  }
}

}  // namespace

// The model: the whole history of the keys.
CAF_TEST(full backups and the changes after them give the state of every moment) {
  constexpr std::uint64_t begin_ms = 1'000'000;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    prng draw(seed);
    history all;
    std::vector<archived_file> files;
    std::vector<std::string> texts;
    timestamp last{};
    for (int step = 0; step < 60; ++step) {
      const auto now = timestamp_at(begin_ms + static_cast<std::uint64_t>(step) * 5) + draw.below(1 << 16);
      do_something(all, now, draw);
      if (draw.below(5) != 0) continue;
      file_head head;
      head.kind = last == timestamp{} || draw.below(4) == 0 ? file_kind::full : file_kind::changes;
      head.as_of = timestamp_at(unix_ms(now) + 3);
      head.from = last;
      std::vector<file_line> lines;
      if (head.kind == file_kind::full)
        for (const auto& key : state_at(all, head.as_of)) lines.emplace_back(record_of(key));
      else
        lines = changes_between(all, last, head.as_of);
      last = head.as_of;
      files.push_back({std::to_string(files.size()), head, 0});
      texts.push_back(kahuna::testing::written(head, lines));
    }
    if (files.empty()) continue;
    const archive found(files);
    for (int i = 0; i < 8; ++i) {
      const auto moment = timestamp_at(begin_ms + draw.below(300)) + draw.below(1 << 16);
      auto chain = found.files_for(moment);
      if (!chain) continue;
      const auto number_of = [&](std::size_t file) { return static_cast<std::size_t>(std::stoi(found.files()[file].name)); };
      const auto opener = [&, chain = *chain](std::size_t number) -> result<std::unique_ptr<file_reader>> {
        auto reader = kahuna::testing::reader_of(texts[number_of(chain[number])]);
        CAF_REQUIRE(reader->read_head().has_value());
        return reader;
      };
      const auto expected = state_at(all, moment);
      for (const std::size_t bytes_max : {1u << 30, 600u, 1u}) {
        saved_state state(opener, chain->size(), moment, "", saved_keys::own, bytes_max);
        const auto keys = read_all(state);
        if (keys != expected)
          CAF_FAIL("seed " << seed << ", moment " << moment << ", " << keys.size() << " of " << expected.size() << " keys");
      }
    }
  }
}

CAF_TEST(a prefix is read alone and users come with the full backup) {
  access::access_record users;
  users.version = 7;
  const auto file =
      kahuna::testing::written({}, {key_record{.key = "a/1"}, key_record{.key = "b/1"}, key_record{.key = "b/2"}, users});
  saved_state state(
      [&](std::size_t) -> result<std::unique_ptr<file_reader>> {
        auto reader = kahuna::testing::reader_of(file);
        static_cast<void>(reader->read_head());
        return reader;
      },
      1, {}, "b/");
  CAF_CHECK_EQUAL(read_all(state).size(), 2u);
  CAF_REQUIRE(state.users().has_value());
  CAF_CHECK_EQUAL(state.users()->version, 7u);
}
