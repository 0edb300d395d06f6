#define CAF_SUITE difference_list
#include "client/shell/difference_list.hpp"

#include <sstream>

#include "caf/test/unit_test.hpp"
#include "client/shell/spool.hpp"
#include "client/shell/undo_command.hpp"
#include "core/base/prng.hpp"
#include "tests/support/environment_setting.hpp"

using namespace kahuna;
using namespace kahuna::shell;

namespace {

std::shared_ptr<change_plan> plan_of_many(bool may_spool) {
  const auto plan = std::make_shared<change_plan>();
  for (int i = 0; i < 3'000; ++i) {
    const kv::listed_key key{"k" + std::to_string(10'000 + i), std::string(1'500, static_cast<char>('a' + i % 26)), i};
    backup::difference what;
    if (i % 3 != 0) what.wanted = key;
    if (i % 3 != 1) what.present = key;
    CAF_REQUIRE(!plan->differences.add(std::move(what), may_spool));
  }
  return plan;
}

}  // namespace

CAF_TEST(a spool returns any part of what was appended) {
  prng dice(3);
  std::string all;
  spool kept;
  while (all.size() < 3 * spool::held_bytes_max) {
    std::string more(dice.below(300'000), '\0');
    for (std::size_t at = 0; at < more.size(); at += 7) more[at] = static_cast<char>(dice.below(256));
    all += more;
    CAF_REQUIRE(!kept.append(more));
  }
  CAF_CHECK(*kept.read(0, all.size()) == all);
  for (int i = 0; i < 200; ++i) {
    const auto at = dice.below(all.size());
    const auto count = std::min<std::uint64_t>(dice.below(400'000), all.size() - at);
    CAF_REQUIRE(*kept.read(at, count) == all.substr(at, count));
  }
}

CAF_TEST(a spool says what to do if it can have no file) {
  const testing::environment_setting folder("TMPDIR", "/dev/null");
  spool kept;
  CAF_CHECK(!kept.append("little"));
  CAF_CHECK(kept.append(std::string(spool::held_bytes_max, 'x'))
                .value_or(error{})
                .message.ends_with("set TMPDIR to a folder with enough room"));
}

CAF_TEST(differences in a spool are printed like those in memory) {
  const auto held = plan_of_many(false), spooled = plan_of_many(true);
  CAF_REQUIRE(spooled->differences.is_spooled() && !held->differences.is_spooled());
  CAF_CHECK_EQUAL(spooled->differences.transactions(), 3u);
  const json::value id = json::value::array();
  for (const auto format : {output_format::console, output_format::json})
    for (const bool is_written : {false, true}) {
      std::ostringstream printed;
      CAF_CHECK(!print_undo(printed, {"undo", std::nullopt, undo_answer{spooled, is_written}}, {format}, id));
      CAF_CHECK(printed.str() == format_answer({"undo", std::nullopt, undo_answer{held, is_written}}, {format}, id));
    }
}
