#include "tests/sim/cluster/clients/etcd_client.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/etcd/messages.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t timeout_of_etcd_us = 2'500'000;
constexpr std::int64_t us_per_lease_second = 1'000'000;
// In the order of their etcd_names. The last one has bytes that are stored in another form.
const std::string etcd_names[] = {"a", "a/1", "a/2", "b", "c", std::string("c\0d\1", 4)};
const std::string after_all_keys(1, '\0');

template <class Message>
kv::operation etcd_write(kv::etcd_method method, const Message& message) {
  return kv::etcd_write_request{method, protobuf::encode(message)};
}

template <class Message>
kv::operation etcd_read(kv::etcd_method method, const Message& message) {
  return kv::etcd_read_request{method, protobuf::encode(message), 0, {}};
}

}  // namespace

// Joins the pages of a range, as the port does. If a later page fails, the range has no answer.
void etcd_client::ask_pages(const kv::operation& op, std::string earlier, outcome_handler then) {
  ask(op, timeout_of_etcd_us, [this, op, earlier = std::move(earlier), then = std::move(then)](outcome o) {
    const auto* read = std::get_if<kv::etcd_read_request>(&op);
    if (read == nullptr || read->method != kv::etcd_method::range) return then(o);
    auto* told = o.response ? std::get_if<kv::etcd_response>(&*o.response) : nullptr;
    if (told == nullptr) {
      if (!read->after.empty()) o.response.reset();
      return then(o);
    }
    auto pages = earlier + told->message.str();
    if (!told->next.empty())
      return ask_pages(
          kv::etcd_read_request{read->method, read->message, read->after.empty() ? told->revision : read->revision, told->next},
          std::move(pages), then);
    if (!read->after.empty()) {
      told->message = protobuf::encode(protobuf::decode<etcd::range_response>(pages).value());
      told->revision = read->revision;
    }
    then(o);
  });
}

void etcd_client::call(kv::operation op, outcome_handler then) {
  ask_pages(op, {}, [this, op, began = board_.w.now(), then = std::move(then)](const outcome& o) {
    told_.take_call({"client " + std::to_string(id_), op, o.response, began, board_.w.now()});
    if (const auto* told = o.response ? std::get_if<kv::etcd_response>(&*o.response) : nullptr)
      board_.w.note(static_cast<std::uint64_t>(told->revision));
    then(o);
  });
}

std::string etcd_client::draw_key() { return etcd_names[board_.w.dice.below(std::size(etcd_names))]; }

// --- requests -----------------------------------------------------------------------------------------------------

kv::operation etcd_writer::draw_put() {
  return etcd_write(kv::etcd_method::put,
                    etcd::put_request{.key = draw_key(), .value = next_value(), .prev_kv = board_.w.dice.chance(1, 2)});
}

kv::operation etcd_writer::draw_delete() {
  const bool is_range = board_.w.dice.chance(1, 3);
  return etcd_write(kv::etcd_method::delete_range,
                    etcd::delete_range_request{draw_key(), is_range ? draw_key() : std::string(), board_.w.dice.chance(1, 2)});
}

// Changes a key if nothing was written since the last answer, or if it is absent; then others see both keys or none.
kv::operation etcd_writer::draw_txn() {
  auto& dice = board_.w.dice;
  etcd::txn_request asked;
  auto& only_if = asked.compare.emplace_back();
  only_if.key = draw_key();
  if (dice.chance(1, 2)) {
    only_if.target = etcd::compare_target::mod;
    only_if.result = etcd::compare_result::less;
    only_if.mod_revision = seen_ + 1;
  } else {
    only_if.target = etcd::compare_target::create;
    only_if.create_revision = 0;
  }
  const auto other = draw_key();
  asked.success.emplace_back().request_put = etcd::put_request{.key = only_if.key, .value = next_value()};
  if (other != only_if.key && dice.chance(2, 3))
    asked.success.emplace_back().request_put = etcd::put_request{.key = other, .value = next_value(), .prev_kv = true};
  else if (other != only_if.key)
    asked.success.emplace_back().request_delete_range = etcd::delete_range_request{other, {}, true};
  asked.success.emplace_back().request_range = etcd::range_request{.key = "a", .range_end = after_all_keys};
  asked.failure.emplace_back().request_range = etcd::range_request{.key = only_if.key};
  if (dice.chance(1, 3)) asked.failure.emplace_back().request_put = etcd::put_request{.key = other, .value = next_value()};
  return etcd_write(kv::etcd_method::txn, asked);
}

kv::operation etcd_writer::draw_range(std::int64_t revision) {
  etcd::range_request asked{.key = draw_key(), .revision = revision};
  if (board_.w.dice.chance(2, 3)) asked.range_end = after_all_keys;
  if (board_.w.dice.chance(1, 4)) asked.limit = 2;
  return etcd_read(kv::etcd_method::range, asked);
}

// Only what is recorded, which compaction would hide.
kv::operation etcd_writer::draw_compaction() {
  const auto newest = std::min(told_.recorded(), seen_);
  return etcd_write(kv::etcd_method::compact,
                    etcd::compaction_request{std::max<std::int64_t>(newest - board_.w.draw(0, 30), 1), false});
}

void etcd_writer::begin_work() {
  is_idle_ = false;
  const auto kind = board_.w.dice.below(100);
  auto op = kind < 35   ? draw_put()
            : kind < 45 ? draw_delete()
            : kind < 65 ? draw_txn()
            : kind < 85 ? draw_range(0)
            : kind < 98 ? draw_range(std::max<std::int64_t>(seen_ - board_.w.draw(0, 20), 1))
                        : draw_compaction();
  call(std::move(op), [this](const outcome& o) {
    if (const auto* told = o.response ? std::get_if<kv::etcd_response>(&*o.response) : nullptr) seen_ = told->revision;
    rest();
  });
}

// --- leases -------------------------------------------------------------------------------------------------------

void etcd_lease_holder::grant() {
  auto& w = board_.w;
  const auto id = static_cast<std::int64_t>(w.dice.next() >> 1 | 1);
  const auto ttl = w.draw(etcd::lease_ttl_min, etcd::lease_ttl_min + 1);
  renewed_at_ = w.now();
  call(etcd_write(kv::etcd_method::lease_grant, etcd::lease_grant_request{ttl, id}), [this, id, ttl](const outcome& o) {
    if (o.response && std::holds_alternative<kv::etcd_response>(*o.response)) {
      lease_ = id;
      ttl_us_ = ttl * us_per_lease_second;
    }
    rest();
  });
}

void etcd_lease_holder::renew() {
  renewed_at_ = board_.w.now();
  call(etcd_read(kv::etcd_method::lease_keep_alive, etcd::lease_request{lease_, false}), [this](const outcome& o) {
    const auto* told = o.response ? std::get_if<kv::etcd_response>(&*o.response) : nullptr;
    const auto kept = told != nullptr ? protobuf::decode<etcd::lease_keep_alive_response>(told->message.view()) : std::nullopt;
    if (kept && kept->ttl == 0) lease_ = 0;
    rest();
  });
}

void etcd_lease_holder::revoke() {
  told_.take_wish_to_end(lease_);
  etcd::lease_revoke_request asked{std::exchange(lease_, 0), {}};
  asked.keys.assign(std::begin(etcd_names), std::end(etcd_names));
  call(etcd_write(kv::etcd_method::lease_revoke, asked), [this](const outcome&) { rest(); });
}

void etcd_lease_holder::begin_work() {
  is_idle_ = false;
  auto& w = board_.w;
  if (lease_ == 0) return grant();
  if (w.now() >= renewed_at_ + ttl_us_ / 3) return renew();
  const auto kind = w.dice.below(100);
  if (kind < 8) return revoke();
  if (kind < 25) return w.at(w.draw(1, kind < 12 ? 2 * ttl_us_ : ttl_us_ / 3), [this] { rest(); });
  const etcd::put_request asked{.key = draw_key(), .value = next_value(), .lease = lease_};
  call(etcd_write(kv::etcd_method::put, asked), [this](const outcome& o) {
    // The lease is gone.
    if (o.response && std::holds_alternative<error>(*o.response)) lease_ = 0;
    rest();
  });
}

// --- watches ------------------------------------------------------------------------------------------------------

etcd_watcher::etcd_watcher(exchange& board, std::uint64_t id, etcd_checker& told, bool is_recorder)
    : etcd_client(board, id, told), is_recorder_(is_recorder) {
  auto& dice = board.w.dice;
  range_.first = draw_key();
  if (dice.chance(2, 3)) range_.range_end = dice.chance(1, 2) ? after_all_keys : "a0";
  range_.watch = id;
  range_.with_previous = dice.chance(1, 2);
  range_.without_puts = dice.chance(1, 8);
  range_.without_deletes = !range_.without_puts && dice.chance(1, 8);
}

kv::etcd_watch_request etcd_watcher::next_recorded(const etcd_checker& told) {
  kv::etcd_watch_request asked{.first = after_all_keys, .range_end = after_all_keys, .from = told.recorded() + 1};
  asked.with_previous = true;
  return asked;
}

void etcd_watcher::record() {
  auto asked = next_recorded(told_);
  asked.watch = id_;
  asked.wait_ms = static_cast<std::uint32_t>(board_.w.draw(1, 500));
  ask(asked, timeout_of_etcd_us, [this](const outcome& o) {
    const auto* told = o.response ? std::get_if<kv::etcd_response>(&*o.response) : nullptr;
    if (told != nullptr) told_.take_recorded(*told, board_.w.now());
    rest();
  });
}

// Mostly from where it was; sometimes from now or from an earlier revision.
void etcd_watcher::begin_work() {
  is_idle_ = false;
  if (is_recorder_) return record();
  auto& w = board_.w;
  auto asked = range_;
  if (w.dice.chance(1, 12)) asked.from = 0;
  if (w.dice.chance(1, 8)) asked.from = w.draw(1, std::max<std::int64_t>(range_.from, 1));
  if (asked.from != 0) asked.wait_ms = w.dice.chance(1, 4) ? 0 : static_cast<std::uint32_t>(w.draw(1, 1'200));
  if (asked.from != 0 && w.dice.chance(1, 6)) asked.until = told_.recorded();
  call(asked, [this](const outcome& o) {
    if (const auto* told = o.response ? std::get_if<kv::etcd_response>(&*o.response) : nullptr)
      range_.from = std::max(told->revision + 1, told->compacted);
    rest();
  });
}

}  // namespace kahuna::testing
