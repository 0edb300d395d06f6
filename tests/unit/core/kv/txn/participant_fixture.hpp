// A partition core that gets requests of a transaction's coordinator.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "tests/unit/core/kv/partition/partition_fixture.hpp"

namespace kahuna::testing {

struct participant_fixture : partition_fixture {
  participant_fixture() { lead_in(1); }

  void lead_in(std::uint64_t new_term) {
    lead(new_term);
    commit();
  }

  // Sends the anchor's request for a transaction of client 7. `sequence`, `attempt`: the commit's.
  std::uint64_t demand(participant_body body, std::uint64_t sequence = 0, std::uint32_t attempt = 1) {
    participant_request asked;
    asked.id = {timestamp_at(wall_ms), 7, transaction_number};
    asked.term = coordinated_in;
    asked.anchor = anchor;
    asked.deadline_ms = wall + 5'000;
    asked.body = std::move(body);
    partition_request request;
    request.origin = ++origin;
    request.client = sequence != 0 ? 7 : 0;
    request.sequence = sequence;
    request.floor = sequence;
    request.attempt = attempt;
    request.issued_at = timestamp_at(wall);
    request.op = std::move(asked);
    step(operations{{std::move(request)}, timestamp_at(wall)});
    return origin;
  }

  static intended_write write_of(const std::string& key, const std::string& value) {
    version v;
    v.value = value;
    v.revision = 0;
    return {durability::persistent, key, std::move(v), false};
  }

  std::string outcome(std::uint64_t o) {
    if (!is_answered(o)) return "none";
    const auto* said = std::get_if<participant_response>(&replies.at(o));
    if (said == nullptr) return answer(o);
    if (const auto* v = std::get_if<vote>(said)) return v->is_yes ? "yes" : "no";
    const auto* status = std::get_if<transaction_status>(said);
    if (status == nullptr) return "read";
    const std::string again = status->is_repeated ? " before" : "";
    switch (status->state) {
      case transaction_state::pending:
        return "pending";
      case transaction_state::committed:
        return "committed" + again;
      case transaction_state::aborted:
        return "aborted" + again;
    }
    return "?";
  }

  partition_id anchor{0};
  term_id coordinated_in{1};
  std::uint64_t transaction_number = 1;  // younger transactions have higher numbers
};

}  // namespace kahuna::testing
