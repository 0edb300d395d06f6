#include "cli/transfer/checked_backup.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "cli/transfer/backup_commands.hpp"
#include "cli/transfer/backup_files.hpp"
#include "client/shell/language/text_lists.hpp"
#include "client/shell/output/output.hpp"
#include "core/base/text/moment.hpp"
#include "persistence/backup/saved_state.hpp"

namespace kahuna::cli {

result<checked_backup> checked_backup::open(const std::vector<std::string>& places, timestamp as_of) {
  auto found = find_backups(places);
  if (!found) return found.error();
  return open(std::move(*found), as_of);
}

result<checked_backup> checked_backup::open(backup::archive found, timestamp as_of) {
  checked_backup opened;
  opened.found_ = std::move(found);
  opened.as_of_ = as_of;
  const auto& files = opened.found_.files();
  for (std::size_t file = 0; file < files.size(); ++file)
    if (files[file].head.kind == backup::file_kind::rescue) opened.rescued_.push_back(file);
  if (opened.is_rescue() && as_of != timestamp{})
    return error{errc::invalid_argument, "files of --rescue contain only the last moment; leave out \"as of\""};
  if (opened.rescued_.size() != files.size() || files.empty()) {
    auto chain = opened.found_.files_for(as_of);
    if (!chain && opened.is_rescue())
      return error{chain.error().code,
                   chain.error().message + "; with files of --rescue, move the unusable backups away instead"};
    if (!chain) return chain.error();
    opened.chain_ = std::move(*chain);
  }
  if (opened.is_rescue() && !opened.chain_.empty()) {
    const auto& saved = files[opened.chain_.back()].head;
    if (!saved.prefix.empty())
      return error{errc::invalid_argument, "a backup of a prefix cannot complete a rescue; name a backup of all keys"};
    if (!backup::is_same_cluster(saved, files[opened.rescued_.front()].head))
      return error{errc::invalid_argument,
                   "the backup and the files of --rescue are from different clusters; leave the backup out"};
  }
  auto needed = opened.chain_;
  needed.insert(needed.end(), opened.rescued_.begin(), opened.rescued_.end());
  const auto verified = verify_files(opened.found_, needed);
  if (!verified) return verified.error();
  opened.value_bytes_max = verified->value_bytes_max;
  return opened;
}

const backup::file_head& checked_backup::last() const {
  // Files are sorted by their moments.
  const auto saved = chain_.empty() ? 0 : chain_[found_.position_of(chain_, as_of_)];
  return found_.files()[is_rescue() ? std::max(rescued_.back(), saved) : saved].head;
}

bool checked_backup::has_outdated_users() const {
  const auto end = chain_.begin() + static_cast<std::ptrdiff_t>(found_.position_of(chain_, as_of_));
  return lacks_users() &&
         std::any_of(chain_.begin(), end, [&](std::size_t file) { return found_.files()[file].head.users_version != 0; });
}

std::int64_t checked_backup::etcd_revision() const {
  std::int64_t newest = 0;
  for (const auto* files : {&chain_, &rescued_})
    for (const auto file : *files) newest = std::max(newest, found_.files()[file].head.etcd_revision);
  return newest;
}

std::vector<backup::file_head> checked_backup::rescued_heads() const {
  std::vector<backup::file_head> heads;
  heads.reserve(rescued_.size());
  for (const auto file : rescued_) heads.push_back(found_.files()[file].head);
  return heads;
}

result<backup::rescued_state> checked_backup::open_rescued() const {
  return backup::rescued_state::open(opener_of(found_, rescued_), rescued_heads(),
                                     chain_.empty() ? timestamp{} : found_.files()[chain_.back()].head.as_of);
}

kept_state checked_backup::saved_state(const std::string& prefix) const {
  const auto open = [&](backup::saved_keys which) {
    return std::make_shared<backup::saved_state>(opener_of(found_, chain_), chain_.size(), as_of_, prefix, which);
  };
  const auto own = open(backup::saved_keys::own);
  own->note_users_upto(found_.position_of(chain_, as_of_));
  return {[own] { return own->next(); }, [etcd = open(backup::saved_keys::etcd)] { return etcd->next(); },
          [own] { return own->users(); },
          [omitted = shortfall().omitted](std::string_view key) { return is_among(omitted, key); }};
}

result<kept_state> checked_backup::state(const std::string& prefix) const {
  if (!is_rescue()) return saved_state(prefix);
  auto opened = open_rescued();
  if (!opened) return opened.error();
  const auto rescued = std::make_shared<backup::rescued_state>(std::move(*opened));
  kept_state all{[rescued] { return rescued->next(); }, []() -> result<const kv::listed_key*> { return nullptr; },
                 [rescued] { return rescued->users(); }};
  if (!chain_.empty()) {
    auto saved = saved_state(prefix);
    all.keys = backup::joined(std::move(all.keys), std::move(saved.keys),
                              [rescued](std::string_view key) { return rescued->is_lost(key); });
    all.etcd = std::move(saved.etcd);
    all.lacks_key = [rescued, is_omitted = std::move(saved.lacks_key)](std::string_view key) {
      return rescued->is_lost(key) && is_omitted(key);
    };
    all.users = [rescued, of_backup = std::move(saved.users)] {
      const auto users = of_backup();
      const auto& other = rescued->users();
      return users && (!other || users->version > other->version) ? users : other;
    };
  } else {
    all.lacks_key = [rescued](std::string_view key) { return rescued->is_lost(key); };
    all.lacks_etcd = !rescued->etcd_source();
  }
  if (const auto source = rescued->etcd_source()) {
    const auto etcd = std::make_shared<backup::saved_state>(opener_of(found_, {rescued_[*source]}), 1, timestamp{}, prefix,
                                                            backup::saved_keys::etcd);
    all.etcd = [etcd] { return etcd->next(); };
  }
  return all;
}

result<checked_backup::description> checked_backup::describe_rescue() const {
  const auto state = open_rescued();
  if (!state) return state.error();
  std::vector<std::string> lines;
  std::vector<std::string> missing;
  std::size_t superseded = 0;
  std::map<std::size_t, std::size_t> taken;  // partitions, by file
  for (std::size_t partition = 0; partition < state->sources().size(); ++partition) {
    if (const auto& source = state->sources()[partition])
      ++taken[*source];
    else if (state->is_superseded(partition))
      ++superseded;
    else
      missing.push_back(std::to_string(partition));
  }
  const auto tell_source = [&](std::size_t partitions, const backup::archived_file& file, const std::string& when) {
    lines.push_back(number_of(partitions, "partition") + " from " + escape_text(file.name) + when +
                    write_date(unix_ms(file.head.as_of)));
  };
  for (const auto& [file, partitions] : taken) tell_source(partitions, found_.files()[rescued_[file]], ", last written ");
  if (superseded != 0) {
    tell_source(superseded, found_.files()[chain_.back()], ", as of ");
    lines.back() += ", because no node has later writes in them";
  }
  if (!missing.empty() && !chain_.empty()) {
    tell_source(missing.size(), found_.files()[chain_.back()], ", as of ");
    lines.back() += ", because no node has them: " + joined(missing) + "; later changes of their keys are lost";
  } else if (!missing.empty()) {
    lines.push_back("no file has the partitions " + joined(missing) + ": their keys are lost, unless you also name a backup");
  }
  const bool is_incomplete = !missing.empty() && (chain_.empty() || !taken.empty());
  std::vector<std::string> doubtful;
  for (const auto partition : backup::partitions_without_majority(rescued_heads()))
    doubtful.push_back(std::to_string(partition));
  if (!doubtful.empty())
    lines.push_back("the files are from fewer than a majority of the replicas of the partitions " + joined(doubtful) +
                    ", so acknowledged writes may be missing there");
  const bool is_mixed = is_incomplete || (superseded != 0 && !taken.empty());
  if (is_mixed || (!doubtful.empty() && !taken.empty()))
    lines.push_back(
        std::string(is_mixed ? "the partitions are not" : "the partitions may not be") +
        " from one moment, so a transaction on several of them may be restored only in part; check keys that depend "
        "on each other");
  std::vector<std::string> undecided;
  for (const auto& key : state->undecided()) undecided.push_back(escape_text(key));
  if (!undecided.empty())
    lines.push_back("transactions on these keys may have committed, which no file shows; their former values are restored: " +
                    joined(undecided));
  return description{std::move(lines), is_incomplete};
}

}  // namespace kahuna::cli
