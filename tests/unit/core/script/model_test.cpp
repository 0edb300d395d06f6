// Random scripts, one after the other, against the model. KAHUNA_SEED chooses others.
#define CAF_SUITE script_model
#include "caf/test/unit_test.hpp"

#include <map>

#include "tests/support/chosen_seed.hpp"
#include "tests/support/scripts/map_driver.hpp"
#include "tests/support/scripts/script_model.hpp"

using namespace kahuna;
using namespace kahuna::testing;

CAF_TEST(random scripts do what the model does in slices of any size) {
  constexpr int count = 3000;
  prng dice(chosen_seed(1));
  script_store modelled;
  std::map<kv::script_outcome, int> outcomes;
  for (int i = 0; i < count; ++i) {
    if (i % 50 == 0) modelled.clear();
    const auto script = draw_script(dice, {.has_history = true});
    const auto text = script.step.text.str();
    auto whole_store = modelled, sliced_store = modelled;
    const auto whole = map_driver::run(script.step, whole_store, kv::script_steps_max);
    const auto sliced = map_driver::run(script.step, sliced_store, dice.between(1, 9));
    const auto expected = summary_of(run_model(script, modelled));

    if (summary_of(whole.response) != expected)
      CAF_FAIL(text << "\ngives " << summary_of(whole.response) << ' ' << whole.response.message << "\ninstead of "
                    << expected);
    if (whole_store != modelled) CAF_FAIL(text << "\nleaves other keys than the model");
    if (!(sliced.response == whole.response) || sliced_store != whole_store) CAF_FAIL(text << "\ndepends on its slices");
    if (kv::names_in(script.step).names != script.names) CAF_FAIL(text << "\nhas other names than names_in() finds");
    ++outcomes[whole.response.outcome];
  }
  for (const auto& [outcome, times] : outcomes) CAF_MESSAGE(std::string(to_string(outcome)) << ": " << times);
  CAF_CHECK(outcomes[kv::script_outcome::committed] > count / 2);
  for (const auto outcome : {kv::script_outcome::rolled_back, kv::script_outcome::thrown, kv::script_outcome::failed})
    CAF_CHECK(outcomes[outcome] > count / 100);
}
