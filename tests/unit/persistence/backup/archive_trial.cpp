// A folder of backups suffers random accidents, and each restore from it is compared with a model of the clusters.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "core/base/prng.hpp"
#include "persistence/backup/archive.hpp"
#include "persistence/backup/rescued_state.hpp"
#include "persistence/backup/saved_state.hpp"
#include "tests/unit/persistence/backup/backup_files_in_memory.hpp"
#include "tests/unit/persistence/backup/backup_trials.hpp"

namespace kahuna::testing {

namespace {

using namespace backup;
using values = std::map<std::string, std::string>;

constexpr std::uint64_t minute_ms = 60'000;
constexpr std::uint64_t year_ms = minute_ms * 60 * 24 * 365;
constexpr std::uint64_t full_after_ms = 8 * minute_ms;
constexpr std::uint64_t keep_ms = 25 * minute_ms;
constexpr int steps = 80;

void require(bool is_so, const std::string& otherwise) {
  if (!is_so) throw std::runtime_error(otherwise);
}

// A cluster with its whole history.
struct model_cluster {
  file_head identity{};
  std::vector<key_record> changes{};
  std::map<timestamp, std::uint64_t> users{};  // the version from each moment on

  values keys_at(timestamp moment) const {
    values keys;
    for (const auto& change : changes) {
      if (change.modified > moment) break;
      if (change.what == key_event::set)
        keys[change.key] = change.value.str();
      else
        keys.erase(change.key);
    }
    return keys;
  }

  std::uint64_t users_at(timestamp moment) const {
    const auto later = users.upper_bound(moment);
    return later == users.begin() ? 0 : std::prev(later)->second;
  }

  file_head head_at(timestamp moment) const {
    auto head = identity;
    head.as_of = moment;
    head.users_version = users_at(moment);
    return head;
  }

  std::string file_of(const file_head& head, bool with_users) const {
    std::vector<file_line> lines;
    if (head.kind == file_kind::changes) {
      for (const auto& change : changes)
        if (change.modified > head.from && change.modified <= head.as_of) lines.emplace_back(change);
    } else {
      for (const auto& [key, value] : keys_at(head.as_of))
        lines.emplace_back(key_record{.key = key, .value = value, .revision = 0});
    }
    if (with_users) lines.emplace_back(access::access_record{.version = head.users_version});
    return written(head, lines);
  }
};

struct model_file {
  std::string bytes;
  std::size_t cluster = 0;
  timestamp as_of{};
  std::uint64_t true_ms = 0;  // when it was written, by a clock that is never wrong
};

result<std::unique_ptr<file_reader>> opened(const std::string& bytes) {
  auto reader = reader_of(bytes);
  if (const auto head = reader->read_head(); !head) return head.error();
  return reader;
}

// nullopt: the source fails.
std::optional<values> drained(const key_source& next) {
  for (values keys;;) {
    const auto key = next();
    if (!key) return std::nullopt;
    if (*key == nullptr) return keys;
    keys[(*key)->key] = (*key)->value.str();
  }
}

class archive_trial {
 public:
  explicit archive_trial(std::uint64_t seed) : draw_(seed) { form_cluster("aa"); }

  void step() {
    const auto passed_ms = 1'000 + draw_.below(minute_ms);
    true_ms_ += passed_ms;
    clock_ms_ += passed_ms;
    const auto choice = draw_.below(100);
    if (choice < 30) return write();
    if (choice < 36) return change_users();
    if (choice < 68) return back_up();
    if (choice < 74) return harm_file();
    if (choice < 75) return add_foreign_file();
    if (choice < 77) return lose_cluster();
    if (choice < 79) return set_clock_ahead();
    if (choice < 84) return move_damaged_files_away();
    if (choice < 88) return check_rescue();
    if (choice < 93 && !folder_.empty()) return check_restore(any_file().as_of - draw_.below(2));
    check_restore({});
  }

 private:
  struct restored {
    std::size_t cluster = 0;
    timestamp moment{};
    timestamp last_file{};
    values keys{};
    std::uint64_t users = 0;
  };

  timestamp now() const { return timestamp_at(clock_ms_); }
  model_cluster& serving() { return clusters_[serving_]; }
  model_file& any_file() { return folder_[draw_.below(folder_.size())]; }
  const model_file& file_of(const archive& found, std::size_t file) const {
    return folder_[std::stoul(found.files()[file].name)];
  }

  void form_cluster(const std::string& id) {
    serving_ = clusters_.size();
    auto& identity = clusters_.emplace_back().identity;
    identity.cluster = id;
    identity.partitions = 1;
    identity.formed_at_ms = clock_ms_;
  }

  void write() {
    const auto what = draw_.below(4) == 0 ? key_event::deleted : key_event::set;
    const auto value = what == key_event::set ? std::to_string(true_ms_) : "";
    serving().changes.push_back(
        {.what = what, .key = "k" + std::to_string(draw_.below(6)), .value = value, .revision = 0, .modified = now()});
  }

  void change_users() {
    const auto version = serving().users_at(now()) + 1;
    serving().users[now()] = version;
  }

  void set_clock_ahead() {
    if (!std::exchange(has_jumped_, true)) clock_ms_ += year_ms;
  }

  // The cluster is formed again with its old id. It is restored, or stays empty, perhaps with a clock that is behind.
  void lose_cluster() {
    const auto saved = draw_.below(2) == 0 ? restore({}) : std::nullopt;
    const bool is_restored = saved && saved->moment < now() && clusters_[saved->cluster].identity.cluster == "aa";
    if (!is_restored) is_unharmed_ = false;
    if (!is_restored && draw_.below(3) == 0) clock_ms_ -= 2 * year_ms;
    form_cluster("aa");
    if (!is_restored) return;
    serving().identity.restored_from = saved->moment;
    serving().users[now()] = saved->users;
    for (const auto& [key, value] : saved->keys)
      serving().changes.push_back({.key = key, .value = value, .revision = 0, .modified = now()});
  }

  void harm_file() {
    if (folder_.empty()) return;
    const auto at = draw_.below(folder_.size());
    const auto how = draw_.below(5);
    auto file = folder_[at];
    if (how == 0) return folder_.push_back(std::move(file));
    is_unharmed_ = false;
    folder_.erase(folder_.begin() + static_cast<std::ptrdiff_t>(at));
    if (how > 2 || file.bytes.empty()) return;
    const auto place = draw_.below(file.bytes.size());
    if (how == 1)
      file.bytes.resize(place);
    else
      file.bytes[place] = static_cast<char>(static_cast<unsigned char>(file.bytes[place]) ^ (1U << draw_.below(8)));
    folder_.push_back(std::move(file));
  }

  void add_foreign_file() {
    const auto ours = serving_;
    form_cluster(draw_.below(2) == 0 ? "aa" : "bb");
    write();
    folder_.push_back({serving().file_of(serving().head_at(now()), false), serving_, now(), true_ms_});
    serving_ = ours;
    is_unharmed_ = false;
  }

  void move_damaged_files_away() {
    std::erase_if(folder_, [](const model_file& file) { return !read_whole(*reader_of(file.bytes)); });
  }

  archive look() const {
    std::vector<archived_file> files;
    for (std::size_t i = 0; i < folder_.size(); ++i)
      if (const auto head = reader_of(folder_[i].bytes)->read_head(); head && has_last_line(folder_[i].bytes))
        files.push_back({std::to_string(i), *head, folder_[i].bytes.size()});
    return archive(std::move(files));
  }

  // Takes the same steps as the command `backup`.
  void back_up() {
    const auto found = look();
    auto head = found.next_head(serving().head_at(now()));
    require(head || !is_unharmed_, "a backup into an unharmed folder is refused");
    if (!head) return;
    delete_outdated(found);
    const auto save = [&] {
      folder_.push_back({serving().file_of(*head, found.needs_users(*head)), serving_, now(), true_ms_});
    };
    const bool has_history = head->kind == file_kind::changes && unix_ms(head->from) >= serving().identity.formed_at_ms;
    if (has_history) save();
    if (has_history && !found.is_full_due(clock_ms_, full_after_ms)) return;
    head->kind = file_kind::full;
    head->from = {};
    save();
  }

  void delete_outdated(const archive& found) {
    auto outdated = found.outdated(clock_ms_, keep_ms);
    if (outdated.empty()) return;
    // A jump of the clock may count as much as a true pause.
    std::vector<std::uint64_t> times{true_ms_};
    for (std::size_t file = 0; file < found.files().size(); ++file) times.push_back(file_of(found, file).true_ms);
    std::sort(times.begin(), times.end());
    std::uint64_t pause_ms = 0;
    for (std::size_t i = 1; i < times.size(); ++i) pause_ms = std::max(pause_ms, times[i] - times[i - 1]);
    require(file_of(found, outdated.size()).true_ms + keep_ms <= true_ms_ + pause_ms, "a backup is deleted before its time");
    for (auto& file : outdated) file = std::stoul(found.files()[file].name);
    std::sort(outdated.rbegin(), outdated.rend());
    for (const auto file : outdated) folder_.erase(folder_.begin() + static_cast<std::ptrdiff_t>(file));
  }

  // Takes the same steps as the command `restore`. nullopt: it fails.
  std::optional<restored> restore(timestamp as_of) const {
    const auto found = look();
    if (found.files().size() != folder_.size()) return std::nullopt;
    const auto chain = found.files_for(as_of);
    require(chain || !chain.error().message.empty(), "a restore fails without a reason");
    if (!chain) return std::nullopt;
    saved_state state([&](std::size_t number) { return opened(file_of(found, (*chain)[number]).bytes); }, chain->size(), as_of);
    state.note_users_upto(found.position_of(*chain, as_of));
    auto keys = drained([&] { return state.next(); });
    if (!keys) return std::nullopt;
    const auto& last = file_of(found, chain->back());
    const auto& users = state.users();
    return restored{last.cluster, as_of != timestamp{} ? as_of : last.as_of, last.as_of, std::move(*keys),
                    users ? users->version : 0};
  }

  void check_restore(timestamp as_of) const {
    const auto got = restore(as_of);
    require(got || !is_unharmed_ || folder_.empty() || as_of != timestamp{}, "a restore from an unharmed folder fails");
    if (!got) return;
    const auto& cluster = clusters_[got->cluster];
    require(got->keys == cluster.keys_at(got->moment), "the keys are not those of the moment");
    require(got->users >= cluster.users_at(got->moment), "revoked rights are back");
    require(got->users <= cluster.users_at(got->last_file), "the users are later than the files");
    if (as_of != timestamp{}) return;
    for (const auto& file : folder_) {
      require(file.as_of <= got->moment, "a newer file is passed over");
      require(file.cluster == got->cluster || file.as_of <= cluster.identity.restored_from,
              "the backups of another cluster are passed over");
    }
  }

  // The only remaining node has been down for some time.
  void check_rescue() {
    const auto saved = restore({});
    if (!saved || saved->cluster != serving_) return;
    const auto& cluster = serving();
    const auto down_at = timestamp_at(std::max(cluster.identity.formed_at_ms, clock_ms_ - draw_.below(5 * minute_ms)));
    auto head = cluster.head_at(down_at);
    head.kind = file_kind::rescue;
    head.logs = {{0, 1, 1, down_at}};
    const auto bytes = cluster.file_of(head, false);
    auto rescued = rescued_state::open([&](std::size_t) { return opened(bytes); }, {head}, saved->moment);
    require(rescued.has_value(), "the file of a stopped node is refused");
    kv::listed_key current;
    const auto of_backup = [&, at = saved->keys.begin()]() mutable -> result<const kv::listed_key*> {
      if (at == saved->keys.end()) return nullptr;
      current = {.key = at->first, .value = at->second};
      ++at;
      return &current;
    };
    const auto keys = drained(
        joined([&] { return rescued->next(); }, of_backup, [&](std::string_view key) { return rescued->is_lost(key); }));
    require(keys == cluster.keys_at(std::max(down_at, saved->moment)), "a rescue does not have the newest keys");
  }

  prng draw_;
  std::uint64_t true_ms_ = 0;
  std::uint64_t clock_ms_ = 1'777'636'800'000;
  bool has_jumped_ = false;
  bool is_unharmed_ = true;  // nothing has happened that may make a command fail
  std::vector<model_cluster> clusters_;
  std::size_t serving_ = 0;
  std::vector<model_file> folder_;
};

}  // namespace

std::string try_archive(std::uint64_t seed) {
  archive_trial trial(seed);
  for (int step = 0; step < steps; ++step) {
    try {
      trial.step();
    } catch (const std::runtime_error& wrong) {
      return "step " + std::to_string(step) + ": " + wrong.what();
    }
  }
  return "";
}

}  // namespace kahuna::testing
