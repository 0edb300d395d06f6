#include "core/api/request_digest.hpp"

#include <algorithm>
#include <variant>

#include "core/api/answer_digest.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::kv {

namespace {

// All releases must compute the same digest, so a request's later fields count only if it uses them.
unsigned digested_class_version(const operation& op) {
  const auto* mode = std::get_if<mode_request>(&op);
  if (mode != nullptr && mode->mode != partition_mode::closed && !mode->is_about_standby() && !mode->is_about_verification())
    return 0;
  const auto* asked = std::get_if<transaction_request>(&op);
  const auto* list = asked != nullptr ? std::get_if<get_by_bucket_request>(&asked->step) : nullptr;
  return list != nullptr && (!list->before.empty() || list->is_reversed) ? 2 : 1;
}

}  // namespace

request_digest digest_of(const operation& op) {
  answer_digest digest(op.index(), digested_class_version(op), routing::stable_hash);
  if (const auto* asked = std::get_if<transaction_request>(&op)) {
    // The rest of the header is left out, since a node may change the locking mode.
    // The tries of a whole transaction may have different ids.
    if (is_whole(asked->step))
      digest & asked->step;
    else if (!std::holds_alternative<commit_with_receipt>(asked->step))
      digest & asked->transaction.id & asked->number & asked->heard & asked->step;
  } else if (has_kept_answer(op)) {
    digest & op;
  } else {
    return 0;
  }
  return std::max<request_digest>(1, static_cast<request_digest>(digest.value() ^ (digest.value() >> 32)));
}

error reused_number() {
  return {errc::invalid_argument, "a different request was sent under this number before; give each request a new number"};
}

error reused_step() {
  return {errc::invalid_argument,
          "this step of the transaction was sent before with other operations; send one step at a time, each after the answer "
          "to the last"};
}

error outdated_step() {
  return {errc::invalid_argument,
          "the transaction has gone past this step; send one step at a time, each after the answer to the last"};
}

}  // namespace kahuna::kv
