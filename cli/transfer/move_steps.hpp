// The decisions of `cluster move` (docs/internals/membership.md). They reach the clusters, the folder of backups and the time
// only through `move_means`, so that the simulation runs them too.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "cli/shell_names.hpp"
#include "cli/transfer/backup_commands.hpp"
#include "client/shell/cluster_mode.hpp"
#include "persistence/backup/archive.hpp"

namespace kahuna::cli {

inline constexpr std::chrono::seconds standby_answers_within{3};

// Ends the command. Only the functions below catch it.
struct move_failure {
  std::string message;
};

template <class T>
T required(result<T> outcome) {
  if (!outcome) throw move_failure{ended_by(outcome.error()).summary};
  return std::move(*outcome);
}

enum class move_side : std::uint8_t { first, standby };

// All functions wait for their answers. Those that return no error throw a move_failure.
class move_means {
 public:
  virtual ~move_means() = default;

  virtual mode_channel modes(move_side side) = 0;
  virtual client::cluster_overview inspect(move_side side) = 0;
  virtual timestamp read_clock(move_side side) = 0;

  // These concern the first cluster. A limit of 0 lists all locks.
  virtual result<client::cluster_overview> change_move(const routing::change_move& step) = 0;
  virtual std::vector<kv::listed_lock> locks(std::uint32_t limit) = 0;
  virtual std::vector<client::listed_session> sessions() = 0;

  virtual void require_folder() = 0;
  // Returns the folder's newest file.
  virtual backup::archived_file save_backup() = 0;
  virtual void copy_ephemeral_keys() = 0;
  virtual void say(const std::string& text) = 0;
};

// `number` must be random.
transfer_report run_move(move_means& means, const move_command& order, std::uint64_t number);
// `ask_standby` reads the mode of partition 0 at an address. Only the first cluster is reached through `means`.
using standby_inquiry = std::function<result<kv::mode_response>(const std::string& address)>;
transfer_report cancel_move(move_means& means, const standby_inquiry& ask_standby, bool is_anyway);

}  // namespace kahuna::cli
