#include "tests/checkers/backup_checker.hpp"

#include <algorithm>
#include <memory>

#include "core/routing/partition_map.hpp"
#include "persistence/backup/saved_state.hpp"

namespace kahuna::testing {

namespace {

std::unique_ptr<backup::file_reader> reader_of(const std::string& bytes) {
  return std::make_unique<backup::file_reader>([&bytes, is_read = false]() mutable -> result<std::string> {
    return std::exchange(is_read, true) ? std::string() : bytes;
  });
}

std::string print(const kv::listed_key& key) {
  return key.key + "=" + key.value.str() + " r" + std::to_string(key.revision) + " expires " +
         std::to_string(key.expires_at_ms) + (key.is_of_session ? " of a session" : "");
}

}  // namespace

void backup_checker::take_written(const kv::write_batch& batch) {
  if (batch.sessions)
    for (const auto& hold : batch.sessions->holds) of_sessions_.emplace(hold.key, hold.created);
  for (const auto& [key, version, replaced] : batch.mutations) {
    if (key.starts_with(routing::reserved_prefix)) continue;
    auto& versions = keys_[key];
    const bool is_extension = !versions.empty() && !version.is_tombstone && version.created != version.modified;
    if (!is_extension) versions.push_back({version});
    versions.back().expiries.push_back({version.modified, version.expires_at_ms, replaced.has_value()});
  }
}

void backup_checker::take_file(const std::string& client, const backup::file_head& head, std::string bytes) {
  auto& made = archives_[client];
  made.files.push_back({std::to_string(made.bytes.size()), head, bytes.size()});
  made.bytes.push_back(std::move(bytes));
}

std::size_t backup_checker::files() const {
  std::size_t count = 0;
  for (const auto& [client, made] : archives_) count += made.files.size();
  return count;
}

const backup_checker::written_version* backup_checker::live_at(const std::string& key, timestamp moment) const {
  const auto known = keys_.find(key);
  if (known == keys_.end()) return nullptr;
  const written_version* newest = nullptr;
  for (const auto& one : known->second)
    if (one.version.created <= moment) newest = &one;
  if (newest == nullptr || newest->version.is_tombstone) return nullptr;
  std::uint64_t expires_at_ms = 0;
  for (const auto& [from, expiry, has_left_former] : newest->expiries)
    if (from <= moment) expires_at_ms = expiry;
  return expires_at_ms == 0 || expires_at_ms > unix_ms(moment) ? newest : nullptr;
}

std::string backup_checker::judge_key(const kv::listed_key& found, timestamp moment) const {
  const auto* then = live_at(found.key, moment);
  if (then == nullptr) return "has " + print(found) + ", which was not there";
  const auto& version = then->version;
  // An extension that has left no former expiry passes its own expiry on to the moments before it.
  std::vector<std::uint64_t> expiries;
  for (const auto& [from, expiry, has_left_former] : then->expiries) {
    if (from <= moment)
      expiries.clear();
    else if (has_left_former)
      break;
    expiries.push_back(expiry);
  }
  const bool is_so = found.value == version.value && found.revision == version.revision &&
                     found.is_of_session == of_sessions_.contains({found.key, version.created}) &&
                     std::ranges::contains(expiries, found.expires_at_ms);
  return is_so ? ""
               : "has " + print(found) + " instead of " +
                     print({found.key, version.value, version.revision, expiries.front(), version.created,
                            of_sessions_.contains({found.key, version.created})});
}

std::string backup_checker::judge(const written_archive& made, const backup::archive& files, timestamp moment) const {
  const auto chain = files.files_for(moment);
  if (!chain) return chain.error().message;
  const auto open = [&](std::size_t number) -> result<std::unique_ptr<backup::file_reader>> {
    auto reader = reader_of(made.bytes[std::stoul(files.files()[(*chain)[number]].name)]);
    if (const auto head = reader->read_head(); !head) return head.error();
    return reader;
  };
  backup::saved_state state(open, chain->size(), moment);
  std::set<std::string> found;
  for (;;) {
    const auto key = state.next();
    if (!key) return key.error().message;
    if (*key == nullptr) break;
    if (auto wrong = judge_key(**key, moment); !wrong.empty()) return wrong;
    found.insert((*key)->key);
  }
  for (const auto& [key, versions] : keys_)
    if (!found.contains(key) && live_at(key, moment) != nullptr) return "lacks " + key;
  return "";
}

std::string backup_checker::check() const {
  for (const auto& [client, made] : archives_) {
    const backup::archive files(made.files);
    std::vector<timestamp> moments;
    for (const auto& file : made.files) {
      moments.push_back(file.head.as_of);
      if (file.head.kind == backup::file_kind::changes)
        moments.push_back(timestamp{file.head.from.value + (file.head.as_of.value - file.head.from.value) / 2});
    }
    for (const auto moment : moments)
      if (const auto wrong = judge(made, files, moment); !wrong.empty())
        return "backup: that of " + client + " as of " + std::to_string(moment.value) + ' ' + wrong;
  }
  return "";
}

}  // namespace kahuna::testing
