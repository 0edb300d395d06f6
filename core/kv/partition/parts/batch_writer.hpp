// Puts the effects of a leader's writes into batches, together with their answers for retries.
//
// Owned by the partition core. It is the host of the leader's services, which write and answer through it.
//
// Invariants:
//   1. A version is in the overlay of the persistent keys as soon as it is in the open batch, and the services know of it.
//   2. A write that has passed pass_persistent_write() is in no proposal and not in the request window, and has room there.
//   3. A batch is closed only here, after the services have added what they have collected for it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "core/etcd/host.hpp"
#include "core/kv/partition/parts/answer_sender.hpp"
#include "core/kv/partition/parts/leader_services.hpp"

namespace kahuna::kv {

class batch_writer final : public etcd::host {
 public:
  // Takes the replica out of service.
  using damage_handler = std::function<void(error)>;

  // All must outlive it. It does not use them during its construction, so `services` and `answers` may be made later.
  batch_writer(partition_context& context, partition_contents& contents, serving_state& serving, cold_reader& cold,
               ephemeral_space& ephemeral, leader_services& services, answer_sender& answers, damage_handler on_damage)
      : context_(context),
        contents_(contents),
        serving_(serving),
        cold_(cold),
        ephemeral_(ephemeral),
        services_(services),
        answers_(answers),
        on_damage_(std::move(on_damage)) {}

  // --- whether a write is done
  bool pass_persistent_write(const partition_request& request) override;
  // Answers a repeated write from the window, or makes it wait for the proposal that carries it. False: it is fresh.
  bool answer_repeated(const partition_request& request);
  // Refuses what adds data where no majority has room for it, and what the mode forbids. Ask it only about a fresh write.
  std::optional<error> why_not_written(const partition_request& request) const override;
  std::optional<error> why_window_is_full(const partition_request& request) const override;
  const request_window& window() const override { return contents_.kept.window(); }
  proposal_number proposal_with(const partition_request& request) const override;
  bool refuse_reused_number(const partition_request& request, const write_result& result) override;

  // --- batches
  write_batch& open_batch() { return *context_.proposals.open(context_.time.last()); }
  open_proposal open_entry(std::size_t bytes) override;
  void make_room(std::size_t bytes) override;
  void close_batch() override;
  void close_full_batch();
  // Puts the result into the open batch, and `put_effect` adds what else belongs to the request.
  template <class PutEffect>
  void propose(const partition_request& request, const write_result& result, waiting_answer answer,
               const PutEffect& put_effect);
  void propose_answer(const partition_request& request, const write_result& result, operation_response answer) override;
  void remember(const partition_request& request, const write_result& result) override;
  void write(const std::string& key, version effect, bool keeps_session) override;
  void write(const std::string& key, version effect, bool keeps_session, const session_reference* attaching);

  // --- keys and time
  key_space& keys_of(durability space) override;
  timestamp stamp() const override { return context_.time.stamp; }
  timestamp last_stamp() const override { return context_.time.last(); }
  timestamp next_stamp(timestamp above) override { return context_.time.next_stamp(above); }
  void note_expiry(std::uint64_t expired_ms) override { context_.time.note_expiry(expired_ms); }
  std::optional<error> why_not_yet(timestamp moment) const override;

  // --- answers
  std::optional<error> why_no_more_answers() const override;
  void reply_now(std::uint64_t origin, operation_response response) override;
  void answer_when_certain(proposal_number rests_on, std::uint64_t origin, operation_response response, instant now) override;
  void answer_when_applied(proposal_number proposal, std::uint64_t origin, operation_response response,
                           bool is_write = false) override;
  void ask(manager_news::question question) override { context_.ready.manager.questions.push_back(question); }

  // --- waiting, and the replica
  void await_proposal(proposal_number proposal, const partition_request& request, instant now) override;
  bool awaits_moment(const partition_request& request, timestamp moment, instant now) override;
  void continue_later(const partition_request* request) override { serving_.continue_later(request); }
  void pause_until_applied(proposal_number proposal) override { serving_.pause_until_applied(proposal); }
  replica_view view() const override;
  void fail(error damage) override { on_damage_(std::move(damage)); }
  void read_in_background(const cold_reader::background_reading& work) override;
  // Does nothing after damage, or while an entry is stored in slices. See cold_reader for the rest.
  void read_in_background(background_work kind, const cold_reader::background_reading& work);

 private:
  operation_response answer_again(const partition_request& request, const write_result& result) const;
  bool answer_gone(const partition_request& request, const write_result& result);
  version* replaced_without_history(const std::string& key);
  std::optional<former_expiry> expiry_replaced_by(const std::string& key, const version& effect);

  partition_context& context_;
  partition_contents& contents_;
  serving_state& serving_;
  cold_reader& cold_;
  ephemeral_space& ephemeral_;
  leader_services& services_;
  answer_sender& answers_;
  const damage_handler on_damage_;
};

template <class PutEffect>
void batch_writer::propose(const partition_request& request, const write_result& result, waiting_answer answer,
                           const PutEffect& put_effect) {
  open_batch();
  // Internal writes have no client that repeats them.
  if (!request.is_internal) remember(request, result);
  context_.proposals.count(64);
  put_effect();
  answers_.send_when_applied(context_.proposals.last(), std::move(answer));
  close_full_batch();
}

}  // namespace kahuna::kv
