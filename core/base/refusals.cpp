#include "core/base/refusals.hpp"

#include "core/base/text/units.hpp"

namespace kahuna {

namespace {

constexpr std::string_view pause_begin = "retry after ", pause_end = " ms";
constexpr std::string_view step_begin = "what is read in one step has at most ";
constexpr std::string_view disks_begin = "the disks of most nodes that hold partition ";
constexpr std::string_view oldest_begin = ". The oldest position is ";
constexpr std::string_view over_begin = "the transaction is over", begin_again = "; begin it again";

// The number between `before` and the end of the text.
std::optional<std::uint64_t> number_after(std::string_view before, std::string_view text) {
  const auto at = text.rfind(before);
  return at == std::string_view::npos ? std::nullopt : parse_whole<std::uint64_t>(text.substr(at + before.size()));
}

}  // namespace

error overloaded_for(std::chrono::milliseconds pause, std::string_view reason) {
  return {errc::overloaded,
          std::string(reason).append("; ").append(pause_begin).append(std::to_string(pause.count())).append(pause_end)};
}

std::optional<std::chrono::milliseconds> pause_in(const error& refusal) {
  const std::string_view text = refusal.message;
  const auto ms =
      text.ends_with(pause_end) ? number_after(pause_begin, text.substr(0, text.size() - pause_end.size())) : std::nullopt;
  return ms && *ms <= UINT32_MAX ? std::optional(std::chrono::milliseconds(*ms)) : std::nullopt;
}

error no_memory_left() {
  return {errc::overloaded,
          "this node's memory for requests and answers (--memory) is in use; ask for less, or retry after 100 ms"};
}

bool is_no_memory_left(const error& refusal) { return refusal == no_memory_left(); }

error disks_full(partition_id partition, std::string_view advice) {
  return {errc::read_only, std::string(disks_begin) + std::to_string(partition.value) +
                               " are full, so that it takes no more data; " + std::string(advice) +
                               (advice.empty() ? "" : ", ") + "delete keys, or give the nodes more room"};
}

// Released nodes recognize the refusal by its beginning.
error disks_full_and_nodes_down(partition_id partition) {
  return {errc::read_only, std::string(disks_begin) + std::to_string(partition.value) +
                               " cannot take data, because a node is down and the disk of another is full; start the nodes "
                               "that are down, or give the full disks more room"};
}

bool are_disks_full(const error& refusal) { return refusal.code == errc::read_only && refusal.message.contains(disks_begin); }

error request_ahead() {
  return {errc::unavailable,
          "the request's time is more than 120 s ahead of the cluster's; retry with the time that the node tells"};
}

bool is_request_ahead(const error& refusal) { return refusal == request_ahead(); }

error moment_in_future() { return {errc::invalid_argument, "the moment to read as of is in the future"}; }

error position_in_future() {
  return {errc::invalid_argument, "the watch starts in the future; leave its position out to watch from now on"};
}

bool is_in_future(const error& refusal) { return refusal == moment_in_future() || refusal == position_in_future(); }

error clocks_differ() {
  return {errc::unavailable, "the times of the nodes differ by more than half a second; correct the clocks of their machines"};
}

error closed_for_move() {
  return {errc::unavailable, "this cluster is closed for a move; connect to the cluster that \"status\" names"};
}

bool is_closed_for_move(const error& refusal) { return refusal.message == closed_for_move().message; }

error closed_as_standby() {
  return {errc::unavailable,
          "this cluster is a standby; connect to the cluster that it follows, or open it: \"cluster promote\""};
}

bool is_closed_as_standby(const error& refusal) { return refusal.message == closed_as_standby().message; }

error cluster_left(std::string_view reason) {
  return {errc::invalid_argument, std::string(reason) + "; connect anew to use that cluster"};
}

bool is_cluster_left(const error& refusal) { return refusal.message.ends_with(cluster_left("").message); }

error step_reads_too_much(std::size_t bytes_max) {
  return {errc::invalid_argument, std::string(step_begin) + std::to_string(bytes_max) + " bytes; read it in several steps"};
}

bool is_step_reading_too_much(const error& refusal) { return refusal.message.starts_with(step_begin); }

bool has_etcd_key_changed(const error& refusal) { return refusal.message.ends_with(etcd_key_changed); }

error changes_collected(timestamp oldest) {
  std::string message = "the changes after that position are no longer kept; read the state and continue from there";
  if (oldest != timestamp{}) message.append(oldest_begin).append(std::to_string(oldest.value));
  return {errc::history_collected, std::move(message)};
}

timestamp oldest_position_in(const error& refusal) {
  return timestamp{number_after(oldest_begin, refusal.message).value_or(0)};
}

error transaction_over(std::string_view reason, bool has_advice) {
  auto message = reason.starts_with(over_begin) ? std::string() : std::string(over_begin) + ": ";
  return {errc::aborted, message.append(reason).append(has_advice ? "" : begin_again)};
}

// Where disks are full, or a lock that the transaction required is lost, beginning it again does not help.
bool has_advice(const error& refusal) {
  return refusal.code == errc::read_only || refusal.code == errc::lost || refusal.message.contains(begin_again);
}

}  // namespace kahuna
