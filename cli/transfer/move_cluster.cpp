// `cluster move`: gives the steps of the move (move_steps.hpp) real clusters and a real folder.
#include <algorithm>
#include <utility>

#include "cli/progress.hpp"
#include "cli/transfer/backup_files.hpp"
#include "cli/transfer/bulk_writer.hpp"
#include "cli/transfer/move_steps.hpp"
#include "client/internal/machine.hpp"
#include "client/shell/cluster_description.hpp"
#include "client/shell/output/output.hpp"
#include "core/routing/history_rules.hpp"
#include "persistence/backup/shortfall.hpp"

namespace kahuna::cli {

namespace {

constexpr std::uint32_t ephemeral_keys_a_page = 256;
constexpr std::size_t ephemeral_bytes_under_way_max = 8 << 20;

class connected_means final : public move_means {
 public:
  // `standby` is nullptr for a cancellation.
  connected_means(client::client& first, client::client* standby, backup_command saving)
      : first_(first), standby_(standby), saving_(std::move(saving)) {
    saving_.full_after_ms = INT64_MAX;
    saving_.omits_nothing = true;
  }

  mode_channel modes(move_side side) override { return at(side); }
  client::cluster_overview inspect(move_side side) override { return required(inspect_patiently(at(side))); }
  timestamp read_clock(move_side side) override { return required(at(side).read_clock()); }
  result<client::cluster_overview> change_move(const routing::change_move& step) override {
    return first_.change_members(step);
  }
  std::vector<kv::listed_lock> locks(std::uint32_t limit) override { return required(first_.locks({.limit = limit})).locks; }
  std::vector<client::listed_session> sessions() override { return required(first_.sessions()); }
  void say(const std::string& text) override { cli::say(text); }

  void require_folder() override {
    if (!is_folder(saving_.place))
      throw move_failure{escape_text(saving_.place) + " is not a folder; name the one that \"backup\" writes to"};
  }

  backup::archived_file save_backup() override {
    if (const auto saved = run_backup(first_, saving_); !saved.is_complete) throw move_failure{saved.summary};
    const auto found = required(find_backups({saving_.place}));
    const auto& newest = found.files()[required(found.files_for({})).back()];
    if (!newest.head.omitted.empty())
      throw move_failure{"the newest backup lacks " + backup::name_keys(newest.head.omitted) +
                         "; stop the scheduled backups, and repeat the command"};
    const auto added = routing::keys_without_backups(newest.head.history.rules);
    if (!added.empty() && !std::exchange(has_named_added_, true))
      say(backup::name_keys(added) + " move too, so the folder has them although their rule says: no backups");
    return newest;
  }

  // Backups do not have them.
  void copy_ephemeral_keys() override {
    bulk_writer writes(*standby_, ephemeral_keys_a_page, ephemeral_bytes_under_way_max, [] { return false; });
    client::list_options asked{.space = kv::durability::ephemeral, .limit = ephemeral_keys_a_page};
    for (bool has_more = true; has_more;) {
      const auto now_ms = unix_ms(required(first_.read_clock()));
      auto page = required(first_.scan_by_prefix("", asked));
      has_more = page.has_more;
      for (auto& key : page.items) {
        asked.after = key.key;
        const auto bytes = key.key.size() + key.value.size();
        kv::set_request copy{.key = std::move(key.key), .value = std::move(key.value)};
        copy.space = asked.space;
        // Another run of this command may have opened the standby meanwhile.
        copy.if_absent = true;
        if (key.expires_at_ms != 0) copy.expires = std::chrono::milliseconds(std::max(key.expires_at_ms, now_ms + 1) - now_ms);
        has_more &= writes.submit(std::move(copy), bytes, [](const kv::operation_response&) {});
      }
    }
    if (const auto failure = writes.finish()) throw move_failure{"ephemeral keys: " + ended_by(*failure).summary};
  }

 private:
  client::client& at(move_side side) { return side == move_side::first ? first_ : *standby_; }

  client::client& first_;
  client::client* standby_;
  backup_command saving_;
  bool has_named_added_ = false;
};

}  // namespace

transfer_report move_cluster(client::client& connection, client::client_options login, const move_command& order) {
  if (!order.certs.empty()) login.certs = order.certs;
  const auto ask_standby = [&](const std::string& address) -> result<kv::mode_response> {
    login.endpoints = {address};
    login.timeout = login.connect_timeout = standby_answers_within;
    auto standby = client::client::connect(login);
    return standby ? change_mode(*standby, {}) : standby.error();
  };
  if (order.to.empty()) {
    connected_means means(connection, nullptr, {});
    return cancel_move(means, ask_standby, order.is_anyway);
  }
  login.endpoints = {order.to};
  auto standby = client::client::connect(std::move(login));
  if (!standby) return {"cannot connect to the standby: " + standby.error().message, false};
  connected_means means(connection, &*standby, order.backup);
  return run_move(means, order, client::random_number());
}

}  // namespace kahuna::cli
