// Strings that callers receive and send back, so that nodes keep no state between requests. Pure.
//
//   session      5f2c9a0be1d7c344-30000      its number, and its TTL in ms
//   part         3-117669005913030658        of a session: the partition, and when it was opened there
//   position     117669005913030658          of a watch; several, or of several partitions: see position_ticket
//   view         117669005913030658-1795486540  of a bucket's list: the stamp that it sees, and the Unix ms for expiries
//   transaction  base64url of what the next step needs
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/watch.hpp"
#include "core/api/operation.hpp"
#include "core/base/errc.hpp"
#include "core/base/fields.hpp"

namespace kahuna::ports::api {

std::string to_ticket(const kv::session_reference& session);
// Error of all these functions: invalid_argument.
result<kv::session_reference> session_in(std::string_view ticket);

struct session_part {
  partition_id partition{};
  timestamp opened{};

  friend bool operator==(const session_part&, const session_part&) = default;
};
std::string to_ticket(const session_part& part);
result<session_part> part_in(std::string_view ticket);

// Positions of watches, separated by commas. A single moment is that number; others are '~' and base64url of the moments, as
// distances from the earliest.
std::string to_ticket(const std::vector<client::watch_position>& positions);
// `watches`: how many are expected. A single moment counts for all.
result<std::vector<client::watch_position>> positions_in(std::string_view ticket, std::size_t watches);

std::string to_ticket(const kv::read_view& view);
// nullopt: it is none, but perhaps a moment.
std::optional<kv::read_view> view_in(std::string_view ticket);

// A transaction that stays open between two requests.
struct open_transaction {
  kv::transaction_header header{};
  std::uint32_t steps = 0;  // so far
  std::uint64_t heard = 0;  // digest of their answers
  bool is_begun = false;    // has an anchor

  KAHUNA_FIELDS(open_transaction, header, steps, heard, is_begun)
};
std::string to_ticket(const open_transaction& transaction);
result<open_transaction> transaction_in(std::string_view ticket);

}  // namespace kahuna::ports::api
