#define CAF_SUITE access_core
#include "caf/test/unit_test.hpp"

#include <array>
#include <deque>
#include <map>
#include <memory>

#include "core/access/access_core.hpp"
#include "core/base/prng.hpp"

using namespace kahuna;
using namespace kahuna::access;
using std::chrono::milliseconds;

namespace {

const verifier password{"salt", 15, "stored", "server"};

// Partition 0, which all cores read and write.
struct partition {
  std::optional<access_record> record;
  std::int64_t revision = -1;

  bool write(const routing::record_write<access_record>& wanted) {
    if (wanted.expected_revision != revision) return false;
    CAF_CHECK_EQUAL(wanted.record.version, (record ? record->version : 0) + 1);
    record = wanted.record;
    ++revision;
    return true;
  }
};

struct leader {
  explicit leader(partition& p) : stored(p) { core.step(system_leadership{true}, now); }

  // Carries out all its outputs at once.
  void settle() {
    for (auto ready = core.take_ready(); !ready.is_empty(); ready = core.take_ready()) {
      core.check_invariants();
      for (auto& answered : ready.answers) answers[answered.token] = std::move(answered);
      if (ready.news) news = std::move(ready.news);
      if (ready.is_read_wanted) core.step(record_read{stored.record, stored.revision}, now);
      if (ready.write) {
        if (stored.write(*ready.write))
          core.step(record_written{stored.revision}, now);
        else
          core.step(record_failed{}, now);
      }
    }
  }
  access_answer ask(access_command what, std::string asker = "admin", bool is_administrator = true) {
    core.step(command_asked{++token, std::move(what), std::move(asker), is_administrator, 5000}, now);
    settle();
    CAF_REQUIRE(answers.contains(token));
    return answers[token];
  }

  partition& stored;
  access_core core{};
  instant now{};
  std::uint64_t token = 0;
  std::map<std::uint64_t, access_answer> answers{};
  std::optional<access_record> news{};
};

}  // namespace

CAF_TEST(a command is answered when partition 0 has what it asks for) {
  partition stored;
  leader l(stored);
  l.settle();
  CAF_CHECK(!stored.record);
  CAF_CHECK_EQUAL(l.news->version, 0u);
  const auto added = l.ask(add_user{"ann", password});
  CAF_CHECK(!added.refusal);
  CAF_CHECK_EQUAL(added.record.version, 1u);
  CAF_CHECK(added.record.users.front().login->stored_key.empty());
  CAF_CHECK(stored.record->users.front().login == password);
  CAF_CHECK(*l.news == *stored.record);
  CAF_CHECK(l.ask(add_user{"ann", password}).record.version == 1);
  CAF_CHECK_EQUAL(stored.revision, 0);
  CAF_CHECK(l.ask(add_user{"Ann"}).refusal->code == errc::invalid_argument);
}

CAF_TEST(users without admin rights can change only their own login) {
  partition stored;
  leader l(stored);
  l.ask(add_user{"ann", password});
  l.ask(add_user{"bob"});
  const auto refused = l.ask(remove_user{"bob"}, "ann", false);
  CAF_REQUIRE(refused.refusal.has_value());
  CAF_CHECK(refused.refusal->code == errc::permission_denied);
  CAF_CHECK(refused.refusal->message.contains("grant admin to ann"));
  CAF_CHECK(l.ask(set_login{"bob", password}, "ann", false).refusal.has_value());
  CAF_CHECK(!l.ask(set_login{"ann", verifier{"s", 0, "k", "k"}}, "ann", false).refusal);
  // A password set with Bob's stolen certificate would outlive its revocation.
  const auto first = l.ask(set_login{"bob", password}, "bob", false);
  CAF_REQUIRE(first.refusal.has_value());
  CAF_CHECK(first.refusal->code == errc::permission_denied);
  CAF_CHECK(first.refusal->message.contains("password or secret: user password bob"));
  CAF_CHECK(!find_user(*stored.record, "bob")->login);
  CAF_CHECK(!l.ask(set_login{"bob"}, "bob", false).refusal);
  CAF_CHECK(!l.ask(set_login{"bob", password}).refusal);
  CAF_CHECK(!l.ask(set_login{"bob", verifier{"s", 0, "k", "k"}}, "bob", false).refusal);
  const auto own = l.ask(show_access{}, "ann", false);
  CAF_CHECK_EQUAL(own.record.users.size(), 1u);
}

CAF_TEST(the time of a lost right is that of the change and not of the request) {
  partition stored;
  leader first(stored);
  first.ask(add_user{"ann"});
  first.ask(give_rights{{{right::read}}, "ann"});
  access_core core;
  core.step(system_leadership{true}, {});
  core.step(command_asked{1, set_disabled{"ann"}, "admin", true, 7000}, {});
  CAF_CHECK(core.take_ready().is_read_wanted);
  core.step(record_read{stored.record, stored.revision}, instant{} + milliseconds(300));
  const auto ready = core.take_ready();
  CAF_REQUIRE(ready.write.has_value());
  CAF_CHECK_EQUAL(ready.write->record.users.front().lost_at_ms, 7300u);
}

CAF_TEST(the first change creates the key for salts and no answer contains it) {
  partition stored;
  leader l(stored);
  for (const std::string name : {"ann", "bob"}) {
    l.core.step(command_asked{++l.token, add_user{name}, "admin", true, 5000, "drawn for " + name}, l.now);
    l.settle();
    CAF_CHECK_EQUAL(stored.record->salt_key, "drawn for ann");
    CAF_CHECK_EQUAL(l.answers[l.token].record.version, stored.record->version);
    CAF_CHECK_EQUAL(l.answers[l.token].record.salt_key, "");
  }
  CAF_CHECK_EQUAL(l.ask(show_access{}, "ann", false).record.salt_key, "");
  const auto saved = l.ask(save_access{}, "admin", true);
  CAF_CHECK(!saved.refusal && saved.record.salt_key.empty() && saved.record.version != 0);
  CAF_CHECK(l.ask(save_access{}, "", true).refusal.has_value());
  CAF_CHECK(l.ask(save_access{}, "ann", false).refusal.has_value());
}

// The gateway judged both before the first was written.
CAF_TEST(a waiting command is refused when its user loses the admin right) {
  partition stored;
  leader l(stored);
  for (const std::string name : {"ann", "bob"}) l.ask(add_user{name});
  l.ask(give_rights{{{right::admin}}, "bob"});
  l.core.step(command_asked{101, take_rights{{{right::admin}}, "bob"}, "admin", true, 5000}, l.now);
  l.core.step(command_asked{102, give_rights{{{right::admin}}, "ann"}, "bob", true, 5000}, l.now);
  l.settle();
  CAF_CHECK(!l.answers[101].refusal);
  CAF_REQUIRE(l.answers[102].refusal.has_value());
  CAF_CHECK(l.answers[102].refusal->code == errc::permission_denied);
  CAF_CHECK(find_user(*stored.record, "ann")->grants.empty());
}

CAF_TEST(a node that does not lead refuses commands and a leader refuses too many) {
  access_core core;
  core.step(command_asked{1, show_access{}, "admin", true, 1}, {});
  CAF_CHECK(core.take_ready().answers.front().refusal->code == errc::not_leader);
  core.step(system_leadership{true}, {});
  for (std::uint64_t token = 0; token <= routing::record_options{}.commands_max; ++token)
    core.step(command_asked{token, show_access{}, "admin", true, 1}, {});
  const auto full = core.take_ready();
  CAF_REQUIRE_EQUAL(full.answers.size(), 1u);
  CAF_CHECK(full.answers.front().refusal->code == errc::overloaded);
  core.step(system_leadership{false}, {});
  const auto over = core.take_ready();
  CAF_CHECK_EQUAL(over.answers.size(), routing::record_options{}.commands_max);
  for (const auto& answered : over.answers) CAF_CHECK(answered.refusal->code == errc::not_leader);
  core.check_invariants();
}

CAF_TEST(the outcome of a change is unknown if the leader changes while it is written) {
  access_core core;
  core.step(system_leadership{true}, {});
  core.step(record_read{std::nullopt, -1}, {});
  core.step(command_asked{1, add_user{"ann"}, "admin", true, 1}, {});
  core.step(command_asked{2, add_user{"bob"}, "admin", true, 1}, {});
  CAF_REQUIRE(core.take_ready().write.has_value());
  core.step(system_leadership{false}, {});
  const auto over = core.take_ready().answers;
  CAF_REQUIRE_EQUAL(over.size(), 2u);
  CAF_CHECK_EQUAL(over[0].token, 1u);
  CAF_CHECK(over[0].refusal->code == errc::leadership_lost);
  CAF_CHECK(over[1].refusal->code == errc::not_leader);
}

// Two nodes lead in turns, and learn late that they no longer do. Partition 0's answers are lost and doubled. Clients retry
// until they are answered.
CAF_TEST(no answered change is lost when answers are lost and leaders change) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    prng dice(seed);
    partition stored;
    instant now{};
    std::array<access_core, 2> cores;
    std::array<std::deque<access_input>, 2> told;
    std::size_t leading = 0;
    cores[0].step(system_leadership{true}, now);
    constexpr std::uint64_t users = 12;
    std::uint64_t asked = 0;
    std::uint64_t user_now = 1;
    bool is_waiting = false;
    for (int turn = 0; turn < 20'000 && user_now <= users; ++turn) {
      now += milliseconds(10);
      if (!is_waiting) {
        cores[leading].step(command_asked{++asked, add_user{"u" + std::to_string(user_now), password}, "admin", true, 1}, now);
        is_waiting = true;
      }
      const bool is_calm = turn > 10'000;
      if (!is_calm && dice.chance(1, 60)) {
        // The other node learns of it first.
        cores[1 - leading].step(system_leadership{true}, now);
        told[leading].push_back(system_leadership{false});
        leading = 1 - leading;
      }
      for (std::size_t i = 0; i < cores.size(); ++i) {
        if (!told[i].empty() && (is_calm || dice.chance(1, 3))) {
          auto next = std::move(told[i].front());
          told[i].pop_front();
          // New leaderships are reported at once, so older reports are void.
          if (!std::holds_alternative<system_leadership>(next) || i != leading) {
            if (!is_calm && dice.chance(1, 5) && !std::holds_alternative<system_leadership>(next)) cores[i].step(next, now);
            cores[i].step(std::move(next), now);
          }
        }
        cores[i].step(access_tick{}, now);
        cores[i].check_invariants();
        auto ready = cores[i].take_ready();
        if (ready.is_read_wanted) told[i].push_back(record_read{stored.record, stored.revision});
        if (ready.write) {
          // The request or its answer is lost.
          const bool is_lost = !is_calm && dice.chance(1, 4);
          const bool is_done = (!is_lost || dice.chance(1, 2)) && stored.write(*ready.write);
          if (is_done && !is_lost)
            told[i].push_back(record_written{stored.revision});
          else
            told[i].push_back(record_failed{});
        }
        for (const auto& answered : ready.answers) {
          if (answered.token != asked) continue;
          is_waiting = false;
          if (answered.refusal) {
            CAF_CHECK(answered.refusal->code == errc::not_leader || answered.refusal->code == errc::leadership_lost);
            continue;
          }
          CAF_REQUIRE(stored.record.has_value());
          if (find_user(*stored.record, "u" + std::to_string(user_now)) == nullptr)
            CAF_ERROR("seed " << seed << ": answered and not there: u" << user_now);
          ++user_now;
        }
      }
    }
    if (user_now <= users) CAF_ERROR("seed " << seed << ": stands still: " << cores[leading].describe());
    CAF_CHECK_EQUAL(stored.record->users.size(), users);
  }
}
