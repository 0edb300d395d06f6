#include "node/recovery/stopped_node.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "actors/fatal.hpp"
#include "core/etcd/stored_state.hpp"
#include "core/routing/internal_keys.hpp"
#include "node/recovery/applied_logs.hpp"

namespace kahuna::node {

namespace {

using persistence::open_failure;

constexpr std::size_t page_keys = 1000;
constexpr std::size_t page_bytes = 1 << 20;

void die(const error& e) { actors::die(actors::status_of(e), e.message); }

start_failure damage(const error& e) { return {4, e.message}; }

// Reads the keys of one partition, page by page.
class key_pages {
 public:
  explicit key_pages(const kv::partition_store& store) : store_(&store) {}

  // Whether there is a next key.
  result<bool> advance() {
    if (!page_.empty()) page_.pop_front();
    if (page_.empty() && !is_last_)
      if (auto failure = read_page()) return std::move(*failure);
    return !page_.empty();
  }
  const std::pair<std::string, kv::version>& key() const { return page_.front(); }

 private:
  std::optional<error> read_page() {
    using walk = kv::version_reader::walk;
    std::size_t bytes = 0;
    is_last_ = true;
    auto last = std::move(last_);
    const auto failure =
        store_->walk_keys("", last, timestamp{UINT64_MAX}, [&](std::string_view key, const kv::version* newest) {
          last_ = key;
          if (newest != nullptr && !newest->is_tombstone && !key.starts_with(routing::reserved_prefix) &&
              !routing::is_hidden(key, "")) {
            bytes += key.size() + newest->value.size();
            page_.emplace_back(key, *newest);
          }
          is_last_ = page_.size() < page_keys && bytes < page_bytes;
          return kv::version_reader::step{is_last_ ? walk::next : walk::stop, {}};
        });
    return failure;
  }

  const kv::partition_store* store_;
  std::deque<std::pair<std::string, kv::version>> page_;
  std::string last_;
  bool is_last_ = false;
};

}  // namespace

result<std::unique_ptr<stopped_node>, start_failure> stopped_node::open(const std::string& data_dir) {
  auto found = persistence::data_directory::inspect(data_dir);
  if (!found) return failure_of(found.error());
  auto& identity = found.value();
  if (!identity) return start_failure{2, data_dir + ": has no data of a node; give the node's --data-dir"};
  auto copy = persistence::directory_copy::make(data_dir);
  if (!copy) return failure_of(copy.error());

  std::unique_ptr<stopped_node> opened(new stopped_node(std::move(copy.value()), std::move(*identity)));
  auto access = persistence::data_directory::inspect_access(opened->copy_->path());
  if (!access) return failure_of(access.error());
  opened->access_ = std::move(access.value());
  auto directory = persistence::data_directory::open(opened->copy_->path(), opened->identity_, die);
  if (!directory) return failure_of(directory.error());
  opened->directory_ = std::move(directory.value());
  if (auto failure = opened->open_partitions()) return std::move(*failure);
  return opened;
}

// As a start of the node would find it.
result<bool> stopped_node::is_held(partition_id id) const {
  const auto recorded = directory_->log()->is_hosted(id);
  if (!recorded) return recorded.error();
  if (recorded->has_value()) return **recorded;
  const auto& founders = identity_.map.placements.at(id.value).voters;
  return identity_.is_founder && std::binary_search(founders.begin(), founders.end(), identity_.node);
}

std::optional<start_failure> stopped_node::open_partitions() {
  for (std::uint32_t number = 0; number < map().partitions; ++number) {
    const partition_id id{number};
    const auto held = is_held(id);
    if (!held) return damage(held.error());
    if (!*held) continue;
    auto store = persistence::data_store::open(directory_->data(), id, die);
    if (!store) return damage(store.error());
    // The index may be the damaged part.
    (*store)->read_without_index();
    partitions_.push_back({id, {}, {}, {}});
    stores_.push_back(std::move(*store));
  }
  applied_logs logs(*directory_->log());
  for (std::size_t i = 0; i < partitions_.size(); ++i) logs.add(partitions_[i].id, *stores_[i]);
  if (const auto failure = logs.apply()) return damage(*failure);
  for (auto& opened : partitions_) opened.end = logs.end_of(opened.id);
  for (std::size_t i = 0; i < partitions_.size();) {
    auto failure = load(i);
    if (!failure) {
      ++i;
      continue;
    }
    damaged_.emplace_back(partitions_[i].id, std::move(*failure));
    partitions_.erase(partitions_.begin() + static_cast<std::ptrdiff_t>(i));
    stores_.erase(stores_.begin() + static_cast<std::ptrdiff_t>(i));
  }
  return std::nullopt;
}

std::optional<error> stopped_node::load(std::size_t number) {
  auto& store = *stores_[number];
  auto& opened = partitions_[number];
  opened.stamp = store.applied_stamp();
  auto transactions = store.load_transactions();
  if (!transactions) return transactions.error();
  opened.transactions = std::move(*transactions);
  if (opened.id == routing::partition_of_bucket(map(), routing::etcd_prefix))
    if (const auto of_etcd = read_etcd(); !of_etcd) return of_etcd.error();
  for (key_pages keys(store);;) {
    const auto has_more = keys.advance();
    if (!has_more) return has_more.error();
    if (!*has_more) return std::nullopt;
  }
}

result<stopped_node::etcd_keys> stopped_node::read_etcd() const {
  etcd_keys found;
  const auto home = routing::partition_of_bucket(map(), routing::etcd_prefix);
  for (std::size_t i = 0; i < partitions_.size(); ++i) {
    if (partitions_[i].id != home) continue;
    const auto& store = *stores_[i];
    const auto newest = etcd::change_log(store).newest();
    if (!newest) return newest.error();
    if (!*newest) break;
    found.revision = (*newest)->next() - 1;
    std::map<std::int64_t, std::int64_t> leases;  // with their TTLs
    auto damage = store.walk_keys(etcd::lease_prefix, {}, etcd::any_time, [&](std::string_view name, const kv::version* v) {
      const auto id = etcd::lease_of_name(name.substr(etcd::lease_prefix.size()));
      std::uint64_t ttl = 0;
      auto value = v != nullptr ? v->value.view() : std::string_view();
      if (id && protobuf::field_reader::take_varint(value, ttl)) leases[*id] = static_cast<std::int64_t>(ttl);
      return kv::version_reader::step{};
    });
    if (damage) return std::move(*damage);
    const auto add_key = [&](etcd::key_value&& key, timestamp modified) {
      const auto lease = leases.find(key.lease);
      found.records.push_back({std::move(key.key), std::move(key.value), key.create_revision, key.mod_revision, key.version,
                               key.lease, lease != leases.end() ? lease->second : 0, modified.value});
      return true;
    };
    damage = etcd::stored_state(store, etcd::any_time).walk_stamped({}, {}, add_key, nullptr);
    if (damage) return std::move(*damage);
  }
  return found;
}

std::optional<error> stopped_node::read(const visitor& visit) const {
  std::vector<key_pages> waiting;  // those that have a next key, the smallest one first
  for (const auto& store : stores_) {
    key_pages keys(*store);
    const auto has_one = keys.advance();
    if (!has_one) return has_one.error();
    if (*has_one) waiting.push_back(std::move(keys));
  }
  const auto is_later = [](const key_pages& a, const key_pages& b) { return a.key().first > b.key().first; };
  std::make_heap(waiting.begin(), waiting.end(), is_later);
  while (!waiting.empty()) {
    std::pop_heap(waiting.begin(), waiting.end(), is_later);
    auto& next = waiting.back();
    if (!visit(next.key().first, next.key().second)) return std::nullopt;
    const auto has_more = next.advance();
    if (!has_more) return has_more.error();
    if (*has_more)
      std::push_heap(waiting.begin(), waiting.end(), is_later);
    else
      waiting.pop_back();
  }
  return std::nullopt;
}

}  // namespace kahuna::node
