#include "tests/sim/cluster/clients/moment_reader.hpp"

#include <variant>

#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t timeout_of_reader_us = 1'000'000;
constexpr std::int64_t pause_us_max = 700'000;
// By then versions superseded after the moment would otherwise be collected.
constexpr std::int64_t read_for_us = 25'000'000;

}  // namespace

void moment_reader::begin_work() {
  is_idle_ = false;
  board_.w.at(board_.w.draw(0, pause_us_max), [this] { read(); });
}

void moment_reader::read() {
  auto& w = board_.w;
  if (w.now() - chosen_at_ > read_for_us) moment_ = {};
  if (moment_ == timestamp{}) {
    key_ = register_client::key_name(static_cast<int>(w.dice.below(static_cast<std::uint64_t>(w.options.keys))));
    // Before the first answer this is 0, the present.
    moment_ = clock_.last();
    chosen_at_ = w.now();
    revision_.reset();
  }
  ask(kv::get_request{.key = key_, .as_of = moment_}, timeout_of_reader_us,
      [this, asked_at = w.now()](const outcome& o) { take(o, asked_at); });
}

void moment_reader::take(const outcome& o, std::int64_t asked_at) {
  const auto who = "client " + std::to_string(id_) + " that reads " + key_ + " as of " + std::to_string(moment_.value);
  const auto* got = o.response ? std::get_if<kv::get_response>(&*o.response) : nullptr;
  const auto* failure = o.response ? std::get_if<error>(&*o.response) : nullptr;
  if (got != nullptr) {
    if (revision_ && *revision_ != got->revision)
      throw violation("history: " + who + " was told revision " + std::to_string(*revision_) + ", and then " +
                      std::to_string(got->revision));
    if (revision_ && board_.w.now() - chosen_at_ > 16'000'000) KAHUNA_SOMETIMES("history.held_for_a_reader");
    revision_ = got->revision;
    answered_at_ = asked_at;
    board_.w.note(static_cast<std::uint64_t>(got->revision + 2));
  } else if (failure != nullptr && failure->message.contains("has been collected")) {
    // Clocks differ by some percent.
    if (revision_ && board_.w.now() - answered_at_ < held_for.count() * 4 / 5)
      throw violation("history: " + who + " was answered a moment ago, and is refused: " + failure->message);
    moment_ = {};
  }
  if (!revision_) moment_ = {};
  rest();
}

}  // namespace kahuna::testing
