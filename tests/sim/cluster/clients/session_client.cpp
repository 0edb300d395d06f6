#include "tests/sim/cluster/clients/session_client.hpp"

#include <optional>
#include <utility>

#include "core/routing/hash_slices.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t timeout_of_session_us = 2'500'000;

bool is_lost(const outcome& o) {
  const auto* failure = o.response ? std::get_if<error>(&*o.response) : nullptr;
  return failure != nullptr && failure->code == errc::lost;
}

}  // namespace

void held_session::begin(world& w) {
  number_ = w.dice.next() | 1;
  ttl_ms_ = static_cast<std::uint32_t>(w.draw(kv::session_ttl_ms_min, 2 * kv::session_ttl_ms_min));
  parts_.clear();
}

kv::session_reference held_session::in(partition_id partition) const {
  const auto known = parts_.find(partition);
  return {number_, ttl_ms_, known == parts_.end() ? timestamp{} : known->second};
}

std::string session_client::draw_key() {
  auto& w = board_.w;
  const auto key = w.dice.below(4);
  return "s" + std::to_string(w.dice.below(4)) + "/k" + std::to_string(key);
}

std::string session_client::value_for(const std::string& key, std::uint64_t session) {
  return is_counter(key) ? session_checker::number_of(session) : session_checker::value_of(session);
}

void session_client::begin_work() {
  is_idle_ = false;
  auto& w = board_.w;
  if (!session_.has_begun()) {
    session_.begin(w);
    renewed_at_ = w.now();
  }
  if (!session_.parts().empty() && w.now() >= renewed_at_ + session_.ttl_us() / 3) return renew_all(partition_id{});
  const auto kind = w.dice.below(100);
  if (kind < 52) return attach();
  if (kind < 62) return add();
  if (kind < 75) return overwrite();
  if (kind < 80) return attach_under_an_old_name();
  if (kind < 87) {
    told_.sessions.take_wish_to_end(session_.number(), w.now());
    return end(0);
  }
  // Stops the client, perhaps too long.
  const auto length = kind < 93 ? w.draw(session_.ttl_us() / 2, 2 * session_.ttl_us()) : w.draw(1, session_.ttl_us() / 3);
  w.at(length, [this] { rest(); });
}

// The session has ended, with all attached keys.
void session_client::lose(partition_id partition) {
  if (session_.parts().contains(partition)) told_.sessions.take_loss(partition, session_.number(), board_.w.now());
  told_.sessions.take_wish_to_end(session_.number(), board_.w.now());
  end(0);
}

void session_client::attach() {
  auto& w = board_.w;
  const auto key = draw_key();
  const auto partition = routing::partition_of_key(routing::hash_slices{static_cast<std::uint32_t>(w.options.partitions)}, key);
  kv::attach_request asked;
  asked.key = key;
  asked.value = value_for(asked.key, session_.number());
  asked.session = session_.in(partition);
  ask(std::move(asked), timeout_of_session_us, [this, partition, asked_at = w.now()](const outcome& o) {
    if (is_lost(o)) return lose(partition);
    const auto* attached = o.response ? std::get_if<kv::attach_response>(&*o.response) : nullptr;
    if (attached != nullptr && attached->opened != timestamp{}) {
      session_.opened(partition, attached->opened);
      told_.sessions.take_renewal(partition, session_.number(), asked_at, session_.ttl_us());
    }
    rest();
  });
}

void session_client::overwrite() {
  auto key = draw_key();
  const std::string value = is_counter(key) ? "1" : "mine";
  ask(kv::set_request{.key = std::move(key), .value = value}, timeout_of_session_us, [this](const outcome&) { rest(); });
}

void session_client::add() {
  kv::add_request asked;
  while (!is_counter(asked.key)) asked.key = draw_key();
  ask(std::move(asked), timeout_of_session_us, [this](const outcome&) { rest(); });
}

// Like a client that was away until its part was forgotten.
void session_client::attach_under_an_old_name() {
  held_session old;
  old.begin(board_.w);
  const auto partitions = static_cast<std::uint32_t>(board_.w.options.partitions);
  kv::attach_request asked;
  asked.key = draw_key();
  asked.value = value_for(asked.key, old.number());
  const auto partition = routing::partition_of_key(routing::hash_slices{partitions}, asked.key);
  old.opened(partition, timestamp_at(wall_ms() - 3'600'000));
  asked.session = old.in(partition);
  ask(std::move(asked), timeout_of_session_us, [this](const outcome& o) {
    if (o.response && std::holds_alternative<kv::attach_response>(*o.response))
      throw violation("sessions: a session whose part is forgotten gets a new one under its old name");
    rest();
  });
}

void session_client::renew_all(partition_id from) {
  const auto next = session_.parts().lower_bound(from);
  if (next != session_.parts().end()) return renew(next->first);
  rest();
}

void session_client::renew(partition_id partition) {
  const auto asked_at = board_.w.now();
  if (partition == session_.parts().begin()->first) renewed_at_ = asked_at;
  kv::renew_request asked;
  asked.partition = partition;
  asked.session = session_.in(partition);
  ask(asked, timeout_of_session_us, [this, partition, asked_at](const outcome& o) {
    if (is_lost(o)) return lose(partition);
    if (o.response && std::holds_alternative<kv::renew_response>(*o.response))
      told_.sessions.take_renewal(partition, session_.number(), asked_at, session_.ttl_us());
    renew_all(partition + 1);
  });
}

// In every partition, as requests under way may open parts there.
void session_client::end(std::uint32_t from) {
  if (from == static_cast<std::uint32_t>(board_.w.options.partitions)) return attach_late();
  kv::end_session_request asked;
  asked.partition = partition_id{from};
  asked.session = session_.in(asked.partition);
  ask(asked, timeout_of_session_us, [this, from](const outcome&) { end(from + 1); });
}

// Sometimes uses the session after its end.
void session_client::attach_late() {
  kv::attach_request asked;
  asked.key = draw_key();
  asked.value = value_for(asked.key, session_.number());
  asked.session = {session_.number(), static_cast<std::uint32_t>(session_.ttl_us() / 1'000), {}};
  session_.forget();
  if (!board_.w.dice.chance(1, 3)) return rest();
  ask(std::move(asked), timeout_of_session_us, [this](const outcome&) { rest(); });
}

}  // namespace kahuna::testing
