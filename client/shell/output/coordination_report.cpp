#include "client/shell/output/coordination_report.hpp"

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include "client/shell/output/output.hpp"
#include "core/base/text/moment.hpp"
#include "messages/json/answers.hpp"
#include "messages/json/coordination.hpp"

namespace kahuna::shell {

namespace {

std::string with_note(std::string line, const std::string& note) {
  return line + (note.empty() ? "" : " " + escape_text(note)) + '\n';
}

json::value row_of(const kv::listed_claim& claim) {
  json::value row;
  json::put_bytes(row, "note", claim.note);
  row["shared"] = claim.mode == kv::claim_mode::shared;
  if (claim.mode == kv::claim_mode::counted) row["of"] = claim.places;
  row["since"] = claim.since_ms;
  row["session"] = json::session_name(claim.session);
  return row;
}

json::value row_of(const kv::listed_lock& lock) {
  json::value row;
  json::put_bytes(row, "name", lock.name);
  row["status"] = lock.holders.empty() ? "free" : "held";
  json::put_holders(row, lock.holders);
  auto& holders = row["holders"];
  for (std::size_t i = 0; i < holders.size() && i < lock.sessions.size(); ++i) {
    holders[i]["since"] = unix_ms(lock.holders[i].token);
    holders[i]["session"] = json::session_name(lock.sessions[i]);
  }
  row["waiting"] = lock.waiting;
  auto claims = json::value::array();
  for (const auto& claim : lock.claims) claims.push_back(row_of(claim));
  row["claims"] = std::move(claims);
  if (lock.free_from_ms != 0) row["free_from"] = lock.free_from_ms;
  return row;
}

json::value names_as(std::string_view field, const std::vector<std::string>& names) {
  auto rows = json::value::array();
  for (const auto& name : names) {
    json::value row;
    json::put_bytes(row, std::string(field), name);
    rows.push_back(std::move(row));
  }
  return rows;
}

}  // namespace

std::string lock_lines(const client::lock_list& list) {
  std::string text;
  for (const auto& lock : list.locks) {
    const auto name = escape_text(lock.name);
    for (const auto& holder : lock.holders)
      text += with_note(name + " held " + std::to_string(holder.token.value), holder.note);
    if (lock.holders.empty() && lock.free_from_ms != 0) text += name + " closed until " + write_date(lock.free_from_ms) + '\n';
    for (const auto& claim : lock.claims) text += with_note(name + " waits", claim.note);
    if (lock.waiting > lock.claims.size())
      text += name + " waits and " + std::to_string(lock.waiting - lock.claims.size()) + " more\n";
  }
  return text;
}

void put_locks(json::value& object, const client::lock_list& list) {
  object["status"] = "found";
  object["count"] = list.locks.size();
  auto items = json::value::array();
  for (const auto& lock : list.locks) items.push_back(row_of(lock));
  object["items"] = std::move(items);
  if (list.has_more) object["more"] = true;
}

std::string session_lines(const std::vector<client::listed_session>& sessions) {
  std::string text;
  for (const auto& session : sessions) {
    const auto id = json::session_name(session.id);
    const auto span = [](std::chrono::milliseconds time) { return format_duration(static_cast<std::uint64_t>(time.count())); };
    text += id + " ttl " + span(session.ttl) + " silent " + span(session.silent) + '\n';
    for (const auto& key : session.keys) text += id + " key " + escape_text(key) + '\n';
    for (const auto& lock : session.locks) text += id + " lock " + escape_text(lock) + '\n';
  }
  return text;
}

void put_sessions(json::value& object, const std::vector<client::listed_session>& sessions) {
  object["status"] = "found";
  object["count"] = sessions.size();
  auto items = json::value::array();
  for (const auto& session : sessions) {
    json::value row;
    row["id"] = json::session_name(session.id);
    row["since"] = session.since_ms;
    row["ttl_ms"] = session.ttl.count();
    row["silent_ms"] = session.silent.count();
    row["keys"] = names_as("key", session.keys);
    row["locks"] = names_as("name", session.locks);
    items.push_back(std::move(row));
  }
  object["items"] = std::move(items);
}

}  // namespace kahuna::shell
