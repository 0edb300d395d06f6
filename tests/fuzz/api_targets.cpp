// Input from callers of the HTTP API besides plain requests: tickets and tokens, transactions, scripts, conditions.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "core/base/check.hpp"
#include "ports/api/conditions.hpp"
#include "ports/api/script_request.hpp"
#include "ports/api/tickets.hpp"
#include "ports/api/transaction_request.hpp"
#include "ports/common/tokens.hpp"
#include "tests/fuzz/allocation_meter.hpp"
#include "tests/fuzz/byte_source.hpp"
#include "tests/fuzz/fuzz_target.hpp"

namespace kahuna::fuzz {

namespace {

const std::string token_key = "a key of the cluster";

// A ticket is read back from what is written of it.
template <class Read>
void check_ticket(std::string_view text, Read read) {
  const auto found = read(text);
  if (!found) {
    KAHUNA_CHECK(found.error().code == errc::invalid_argument && !found.error().message.empty());
    return;
  }
  KAHUNA_CHECK(read(ports::api::to_ticket(*found)).has_value(), text);
}

// The first byte selects the kind of ticket.
void fuzz_ticket(std::string_view input) {
  byte_source source(input);
  const auto kind = source.take_byte() % 5;
  const auto text = source.rest();
  if (kind == 0) check_ticket(text, ports::api::session_in);
  if (kind == 1) check_ticket(text, ports::api::part_in);
  if (kind == 2) check_ticket(text, [](std::string_view ticket) { return ports::api::positions_in(ticket, 2); });
  if (kind == 3) check_ticket(text, ports::api::transaction_in);
  if (kind != 4) return;
  // Only what was signed is a token.
  const auto token = ports::common::read_token(text, token_key, 5);
  if (!token) return;
  const auto signed_text = json::from_base64url(ports::common::sign_token(*token, token_key));
  KAHUNA_CHECK(token->until_ms > 5 && signed_text == json::from_base64url(text), text);
}

std::vector<std::string> tickets() {
  const client::watch_position one(timestamp{117'669'005'913'030'658});
  client::watch_position several;
  several.stamps = {timestamp{5}, timestamp{9}};
  several.terms = {term_id{3}, term_id{4}};
  return {std::string(1, '\0') + "5f2c9a0be1d7c344-30000",
          "\1" + std::string("3-117669005913030658"),
          "\2" + ports::api::to_ticket({one, several}),
          "\2" + ports::api::to_ticket({one}),
          "\3" + ports::api::to_ticket(ports::api::open_transaction{{}, 3, 7, true}),
          "\4" + ports::common::sign_token({"ann", 1, 9}, token_key)};
}

// The body of a transaction.
void fuzz_transaction_order(std::string_view input) {
  // An operation of a few bytes has several hundred in memory; the constant is the library's reader.
  constexpr allocation_bound order_bound{1'024, 64 * 1024};
  const auto read = read_within(order_bound, input.size(), [&] { return ports::api::read_transaction_order(input); });
  if (!read) {
    KAHUNA_CHECK(read.error().code == errc::invalid_argument && !read.error().message.empty());
    return;
  }
  const auto steps = ports::api::steps_of(read->operations);
  KAHUNA_CHECK(steps.size() <= read->operations.size(), steps.size());
  KAHUNA_CHECK(ports::api::digest_of(*read) == ports::api::digest_of(*ports::api::read_transaction_order(input)));
}

std::vector<std::string> transaction_orders() {
  return {
      R"({"operations":[{"op":"get","key":"a"},{"op":"set","key":"b","value":"1","nx":true,"ex":"30s"}]})",
      R"({"operations":[{"op":"require","lock":"l","token":"5"},{"op":"add","key":"c","value":-2,"max":9}],"locking":"optimistic"})",
      R"({"transaction":"AAAA","rollback":true,"timeout":"2s"})",
      R"({"operations":[{"op":"delete","key_base64":"/w==","cmprev":3}],"commit":false})"};
}

// The body of a script.
void fuzz_script_request(std::string_view input) {
  constexpr allocation_bound request_bound{256, 64 * 1024};
  const auto read = read_within(request_bound, input.size(), [&] { return ports::api::read_script_request(input); });
  if (read)
    KAHUNA_CHECK(read->parameters.size() <= kv::script_parameters_max, read->parameters.size());
  else
    KAHUNA_CHECK(read.error().code == errc::invalid_argument && !read.error().message.empty());
}

std::vector<std::string> script_requests() {
  return {R"({"script":"GET a"})",
          R"({"script":"SET @k @v","parameters":{"@k":"a","n":-1.5,"b":true},"parameters_base64":{"v":"/w=="}})"};
}

// Values of If-Match and If-None-Match, in two lines.
void fuzz_conditions(std::string_view input) {
  const auto first = input.substr(0, input.find('\n'));
  const auto second = input.substr(std::min(input.size(), first.size() + 1));
  ports::fields head;
  if (!first.empty()) head.add("If-Match", std::string(first));
  if (!second.empty()) head.add("If-None-Match", std::string(second));
  const auto asked = ports::api::write_conditions_of(head);
  if (!asked) KAHUNA_CHECK(asked.error().code == errc::invalid_argument && !asked.error().message.empty());
  // A condition is kept or refused, never ignored.
  if (asked && !first.empty()) KAHUNA_CHECK(asked->if_present || asked->if_revision, first);
  if (asked && !second.empty()) KAHUNA_CHECK(asked->if_absent, second);
  const auto known = ports::api::known_revisions_of(head);
  for (const auto revision : known.revisions) KAHUNA_CHECK(known.contains(revision), revision);
}

std::vector<std::string> conditions() { return {"\"3\"\n", "\n*", "*\n\"1\", W/\"2\" , \"x\"", "\"-1\"\n\"7\""}; }

}  // namespace

std::vector<fuzz_target> api_targets() {
  return {{"ticket", fuzz_ticket, tickets},
          {"transaction_order", fuzz_transaction_order, transaction_orders},
          {"script_request", fuzz_script_request, script_requests},
          {"conditions", fuzz_conditions, conditions}};
}

}  // namespace kahuna::fuzz
