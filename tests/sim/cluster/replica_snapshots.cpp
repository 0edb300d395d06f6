// What a simulated replica does for snapshots and flushes besides what its log_driver does, and what its state is.
#include <limits>
#include <utility>

#include "core/base/check.hpp"
#include "core/replica/logs/epoch.hpp"
#include "messages/codec/portable_archive.hpp"
#include "messages/codec/receipts.hpp"
#include "tests/sim/cluster/clients/moment_reader.hpp"
#include "tests/sim/cluster/node.hpp"
#include "tests/sim/cluster/replica.hpp"
#include "tests/support/index_checks.hpp"
#include "tests/support/stored_windows.hpp"

namespace kahuna::testing {

namespace {

// Small at first, so that there are several; then larger, or long ones would have no end where messages overtake each other.
constexpr std::uint64_t small_pieces = 8;
constexpr std::size_t small_piece_bytes = 600;
constexpr std::size_t large_piece_bytes = 16'000;

}  // namespace

kahuna::replica::carried_partition replica::carried_settings() {
  kahuna::replica::carried_partition settings;
  settings.partition = id_;
  settings.make_core = [this] {
    kv::partition_options options;
    options.bounds.is_lua_allowed = true;
    options.checkpoint_entries = static_cast<std::uint32_t>(world_.options.checkpoint_entries);
    // In half of the runs each checkpoint drops the request window's answers from memory.
    if (world_.options.checkpoint_entries % 2 != 0) options.window_bytes_max = 0;
    options.history.revisions_max = static_cast<std::uint64_t>(world_.options.revisions_max);
    options.slices = routing::hash_slices{static_cast<std::uint32_t>(world_.options.partitions)};
    options.receipts = messages::receipts();
    if (world_.options.slice_keys != 0) options.slice_keys = static_cast<std::size_t>(world_.options.slice_keys);
    options.cache = host_.cache();
    options.history_held_for = moment_reader::held_for;
    auto made = std::make_unique<kv::partition_core>(
        id_, options, *store_, [](std::string_view payload) { return messages::decode<kv::write_batch>(payload); });
    core_ = made.get();
    return made;
  };
  settings.store = store_.get();
  settings.continue_after = [this](const raft::log_start& start) { store_->continue_after(start); };
  return settings;
}

kahuna::replica::driver_settings replica::driver_settings() {
  kahuna::replica::driver_settings settings;
  settings.log = id_;
  settings.self = host_.id();
  settings.raft_state = [this] {
    const auto* own = host_.replica_states().find(id_);
    return own != nullptr ? *own : raft::replica_state{};
  };
  settings.encode = [](const kv::write_batch& batch) { return messages::encode(batch); };
  settings.take_permit = [this]() -> std::shared_ptr<void> {
    if (!sending_.expired()) return nullptr;
    auto permit = std::make_shared<bool>();
    sending_ = permit;
    return permit;
  };
  settings.timeout_with_transactions = std::chrono::milliseconds(30);
  settings.piece_bytes_max = [](std::uint64_t number) { return number < small_pieces ? small_piece_bytes : large_piece_bytes; };
  if (world_.options.slice_keys == 0) return settings;
  settings.applied_bytes_max = 100 * static_cast<std::size_t>(world_.options.slice_keys);
  settings.clock = [this] { return host_.steady_now() + (worked_ += duration(world_.dice.chance(1, 8) ? world_.draw(1, 12'000) : 0)); };
  // While there are faults, each node's store is full for a twentieth of the time.
  settings.pressure = [this] {
    const auto phase = (world_.now() / 60'000 + 7 * host_.id().value) % 20;
    if (world_.now() > world_.options.faults_ms * std::int64_t{1'000} || phase > 2) return store_pressure::none;
    return phase == 1 ? store_pressure::full : store_pressure::lagging;
  };
  return settings;
}

void replica::note_installed(partition_id partition, log_index index) {
  host_.note_effects(partition, host_.watch().effects_sent(partition, index));
  auto* of = host_.find_home(partition);
  // Another snapshot may have followed at once.
  const bool is_latest = of->partition().applied_index() == index;
  if (is_latest && host_.note_applied(partition, index)) host_.watch().applied(partition, index, of->state_digest(), host_.id());
  if (partition != id_) return;
  host_.flush_data(id_);
  host_.has_installed_a_snapshot();
}

void replica::prepare_to_flush() {
  driver_->prepare_to_flush();
  host_.flush_data(id_);
}

void replica::take_flushed() {
  send(to_partition_, [this] {
    honour(driver_->take_flushed());
  });
}

std::uint64_t replica::state_digest() {
  if (auto* there = holder()) there->driver_->checkpoint();
  const auto wrong_index = fault_of_index(*store_);
  KAHUNA_CHECK(wrong_index.empty(), id_, host_.id(), wrong_index);
  std::uint64_t hash = 14695981039346656037ull;
  const auto put = [&](std::string_view text) {
    for (const auto c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 1099511628211ull;
    hash = (hash ^ 0xff) * 1099511628211ull;
  };
  const auto damage = store_->walk_versions(std::nullopt, [&](std::string_view key, const kv::version& v) {
    put(key);
    put(messages::encode(v));
    return true;
  });
  KAHUNA_CHECK(!damage);
  const auto windows = testing::stored_windows(*store_);
  KAHUNA_CHECK(windows.has_value());
  for (const auto& window : *windows) put(messages::encode(window));
  const auto transactions = store_->load_transactions();
  KAHUNA_CHECK(transactions.has_value());
  for (const auto& prepared : transactions->prepared) put(messages::encode(prepared));
  for (const auto& record : transactions->records) put(messages::encode(record));
  const auto sessions = store_->load_sessions();
  KAHUNA_CHECK(sessions.has_value());
  for (const auto& part : sessions->parts) put(messages::encode(part));
  for (const auto& hold : sessions->holds) put(messages::encode(hold));
  put(std::to_string(store_->applied_stamp().value) + ' ' + std::to_string(store_->collected_below_ms()));
  for (const auto& scope : store_->scopes()) put(scope.prefix + ' ' + std::to_string(scope.collected_below_ms));
  return hash;
}

}  // namespace kahuna::testing
