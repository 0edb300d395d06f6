#include "ports/api/tickets.hpp"

#include <algorithm>
#include <utility>

#include "core/base/text/units.hpp"
#include "messages/codec/portable_archive.hpp"
#include "messages/json/bytes.hpp"
#include "messages/json/coordination.hpp"

namespace kahuna::ports::api {

namespace {

constexpr std::size_t partitions_max = 65'536;

error not_ours(std::string_view what) {
  return {errc::invalid_argument, std::string(what) + ": not recognized; send it exactly as an answer returned it"};
}

// Splits at the first '-'.
std::pair<std::string_view, std::string_view> halves_of(std::string_view text) {
  const auto at = text.find('-');
  return at == text.npos ? std::pair(text, std::string_view()) : std::pair(text.substr(0, at), text.substr(at + 1));
}

// A position whose moments or terms differ between partitions.
struct position_ticket {
  timestamp earliest{};
  std::vector<std::uint64_t> later{};  // distances from `earliest`, by partition
  std::vector<term_id> terms{};

  template <class Archive>
  void serialize(Archive& archive, unsigned) {
    archive & earliest & later & terms;
  }
};

std::string text_of(const client::watch_position& position) {
  const auto& stamps = position.stamps;
  if (stamps.empty()) return "0";
  const auto earliest = *std::min_element(stamps.begin(), stamps.end());
  if (stamps.size() == 1 && position.terms.empty()) return std::to_string(earliest.value);
  position_ticket packed{earliest, {}, position.terms};
  for (const auto stamp : stamps) packed.later.push_back(stamp.value - earliest.value);
  return '~' + json::to_base64url(messages::encode(packed));
}

std::optional<client::watch_position> position_in(std::string_view text) {
  if (!text.starts_with('~')) {
    const auto moment = parse_whole<std::uint64_t>(text);
    if (!moment) return std::nullopt;
    return *moment == 0 ? client::watch_position() : client::watch_position(kv::moment_of(*moment));
  }
  const auto bytes = json::from_base64url(text.substr(1));
  const auto packed = bytes ? messages::decode<position_ticket>(*bytes) : result<position_ticket>(error{});
  if (!packed || packed->later.empty() || packed->later.size() > partitions_max || packed->terms.size() > packed->later.size())
    return std::nullopt;
  client::watch_position position;
  for (const auto later : packed->later) position.stamps.push_back(timestamp{packed->earliest.value + later});
  position.terms = packed->terms;
  return position;
}

}  // namespace

std::string to_ticket(const kv::session_reference& session) {
  return json::session_name(session.number) + '-' + std::to_string(session.ttl_ms);
}

result<kv::session_reference> session_in(std::string_view ticket) {
  const auto [name, time] = halves_of(ticket);
  const auto number = name.size() == 16 ? parse_whole<std::uint64_t>(name, 16) : std::nullopt;
  const auto ttl_ms = parse_whole<std::uint32_t>(time);
  if (!number || *number == 0 || !ttl_ms || *ttl_ms < kv::session_ttl_ms_min || *ttl_ms > kv::session_ttl_ms_max)
    return not_ours("session");
  return kv::session_reference{*number, *ttl_ms, {}};
}

std::string to_ticket(const session_part& part) {
  return std::to_string(part.partition.value) + '-' + std::to_string(part.opened.value);
}

result<session_part> part_in(std::string_view ticket) {
  const auto [partition, stamp] = halves_of(ticket);
  const auto number = parse_whole<std::uint32_t>(partition);
  const auto opened = parse_whole<std::uint64_t>(stamp);
  if (!number || *number >= partitions_max || !opened) return not_ours("part of a session");
  return session_part{partition_id{*number}, timestamp{*opened}};
}

std::string to_ticket(const std::vector<client::watch_position>& positions) {
  std::string text;
  for (const auto& position : positions) text += (text.empty() ? "" : ",") + text_of(position);
  return text;
}

result<std::vector<client::watch_position>> positions_in(std::string_view ticket, std::size_t watches) {
  std::vector<client::watch_position> positions;
  for (std::size_t at = 0; at <= ticket.size() && positions.size() <= watches;) {
    const auto end = std::min(ticket.find(',', at), ticket.size());
    auto position = position_in(ticket.substr(at, end - at));
    if (!position) return not_ours("from");
    positions.push_back(std::move(*position));
    at = end + 1;
  }
  if (positions.size() == 1 && !ticket.starts_with('~')) positions.resize(watches, positions.front());
  if (positions.size() != watches)
    return error{errc::invalid_argument, "from: this position belongs to another watch; use it with the same parameters"};
  return positions;
}

std::string to_ticket(const kv::read_view& view) {
  return std::to_string(view.visible.value) + '-' + std::to_string(view.judged_ms);
}

std::optional<kv::read_view> view_in(std::string_view ticket) {
  const auto [stamp, time] = halves_of(ticket);
  const auto visible = parse_whole<std::uint64_t>(stamp), judged_ms = parse_whole<std::uint64_t>(time);
  // A year and a month are no view.
  if (!visible || !judged_ms || kv::moment_of(*visible).value != *visible) return std::nullopt;
  return kv::read_view{timestamp{*visible}, *judged_ms};
}

std::string to_ticket(const open_transaction& transaction) { return json::to_base64url(messages::encode(transaction)); }

result<open_transaction> transaction_in(std::string_view ticket) {
  const auto bytes = json::from_base64url(ticket);
  auto transaction = bytes ? messages::decode<open_transaction>(*bytes) : result<open_transaction>(error{});
  if (!transaction) return not_ours("transaction");
  return transaction;
}

}  // namespace kahuna::ports::api
