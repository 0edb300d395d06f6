// The partition's services for its transaction participant.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "core/kv/mvcc/key_space.hpp"
#include "core/kv/mvcc/write_batch.hpp"
#include "core/kv/txn/partition_request.hpp"

namespace kahuna::kv {

class participant_host {
 public:
  virtual ~participant_host() = default;

  // --- keys and time
  virtual key_space& keys_of(durability space) = 0;
  // At which the present request is evaluated.
  virtual timestamp stamp() const = 0;
  // The highest stamp issued here or received.
  virtual timestamp last_stamp() const = 0;
  // Greater than `above` and than all stamps issued here.
  virtual timestamp next_stamp(timestamp above = {}) = 0;
  // The answer reveals that a persistent key expired at this Unix time; 0: none did.
  virtual void note_expiry(std::uint64_t expired_ms) = 0;

  // --- the log
  virtual std::optional<error> why_not_written(const partition_request& request) const = 0;
  virtual std::optional<error> why_window_is_full(const partition_request& request) const = 0;
  // Without room for this much in the open batch, the next entry gets a batch of its own.
  virtual void make_room(std::size_t bytes) = 0;
  struct open_proposal {
    std::shared_ptr<write_batch> batch;
    proposal_number number = 0;
  };
  // Returns the next entry; the caller adds up to `bytes` to it.
  virtual open_proposal open_entry(std::size_t bytes) = 0;
  // Add to the open entry a new version, and the answer for repetitions of the request. `keeps_session`: see write_decision.
  virtual void write(const std::string& key, version newest, bool keeps_session) = 0;
  virtual void remember(const partition_request& request, const write_result& answer) = 0;

  // --- answers
  // The refusal of a watch, once so many bytes were answered in this turn that no more should be built; else nullopt.
  virtual std::optional<error> why_no_more_answers() const { return std::nullopt; }
  virtual void reply_now(std::uint64_t origin, operation_response response) = 0;
  // Depends on this proposal (0: on applied state), and on the expiries noted for the request.
  virtual void answer_when_certain(proposal_number rests_on, std::uint64_t origin, operation_response response,
                                   instant now) = 0;
  // `is_write`: if the leadership ends first, the outcome is unknown.
  virtual void answer_when_applied(proposal_number proposal, std::uint64_t origin, operation_response response,
                                   bool is_write = false) = 0;
  void answer_when_certain(proposal_number rests_on, std::uint64_t origin, participant_response response, instant now) {
    answer_when_certain(rests_on, origin, operation_response(std::move(response)), now);
  }
  void answer_when_applied(proposal_number proposal, std::uint64_t origin, participant_response response,
                           bool is_write = false) {
    answer_when_applied(proposal, origin, operation_response(std::move(response)), is_write);
  }
  // Asks through the partition's own manager.
  virtual void ask(manager_news::question question) = 0;
};

}  // namespace kahuna::kv
