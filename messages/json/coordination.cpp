#include "messages/json/coordination.hpp"

#include <utility>

#include "core/base/text/formatted.hpp"
#include "messages/json/answers.hpp"

namespace kahuna::json {

std::string_view word_of(kv::change_kind kind) {
  switch (kind) {
    case kv::change_kind::set:
      return "set";
    case kv::change_kind::deleted:
      return "deleted";
    case kv::change_kind::expired:
      return "expired";
    case kv::change_kind::present:
      return "is";
  }
  return "unknown";
}

void put_change(value& object, const kv::key_change& change) {
  const bool has_value = change.kind == kv::change_kind::set || change.kind == kv::change_kind::present;
  object["status"] = word_of(change.kind);
  put_bytes(object, "key", change.key);
  if (has_value) put_bytes(object, "value", change.value.view());
  object["revision"] = change.revision;
  if (has_value) put_expiry(object, change.expires_at_ms);
  put_modified(object, change.modified);
  if (!change.previous) return;
  value previous;
  if (change.previous->value) put_bytes(previous, "value", change.previous->value->view());
  previous["revision"] = change.previous->revision;
  object["previous"] = std::move(previous);
}

void put_token(value& object, timestamp token) { object["token"] = std::to_string(token.value); }

void put_holders(value& object, const std::vector<kv::lock_holder>& holders) {
  value rows = value::array();
  for (const auto& holder : holders) {
    value row;
    put_token(row, holder.token);
    put_bytes(row, "note", holder.note);
    row["shared"] = holder.mode == kv::claim_mode::shared;
    put_expiry(row, holder.expires_at_ms);
    rows.push_back(std::move(row));
  }
  object["holders"] = std::move(rows);
}

std::string session_name(std::uint64_t number) { return formatted("{:016x}", number); }

}  // namespace kahuna::json
