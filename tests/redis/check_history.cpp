// Passes a history of workloads.py to the checkers of tests/checkers. It reads one JSON object from standard input.
//
// Prints the first violation. The exit status is 0 if there is none, 1 if there is one, and 2 if the history is malformed.
#include <exception>
#include <iostream>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "tests/checkers/bank_checker.hpp"
#include "tests/checkers/counter_checker.hpp"
#include "tests/checkers/register_checker.hpp"

namespace {

using namespace kahuna::testing;
using json = nlohmann::json;
using violation = std::optional<std::string>;

template <class Outcome>
Outcome outcome_of(const json& attempt, Outcome applied, Outcome refused) {
  const std::map<std::string, Outcome> names{{"applied", applied}, {"refused", refused}, {"unknown", Outcome::unknown}};
  return names.at(attempt.at("outcome").get<std::string>());
}

violation check_register(const json& told) {
  register_history history;
  for (const auto& write : told.at("writes")) {
    const auto outcome = outcome_of(write, write_outcome::acknowledged, write_outcome::refused);
    history.writes.push_back({write.at("value"), write.at("began"), write.at("ended"), outcome});
  }
  for (const auto& read : told.at("reads")) history.reads.push_back({read.at("value"), read.at("began"), read.at("ended")});
  return find_violation(history);
}

violation check_counter(const json& told) {
  counter_history history;
  told.at("unknown").get_to(history.unknown);
  for (const auto& step : told.at("answered"))
    history.answered.push_back({step.at("value"), step.at("began"), step.at("ended")});
  return find_violation(history, told.at("last"));
}

violation check_bank(const json& told) {
  const auto opened = told.at("opened").get<balances>();
  for (const auto& seen : told.at("seen"))
    if (auto wrong = find_wrong_total(opened, seen.get<balances>())) return wrong;
  std::vector<bank_transfer> transfers;
  for (const auto& transfer : told.at("transfers")) {
    const auto outcome = outcome_of(transfer, bank_transfer::outcome::committed, bank_transfer::outcome::aborted);
    transfers.push_back(
        {transfer.at("from").get<std::string>(), transfer.at("to").get<std::string>(), transfer.at("amount"), outcome});
  }
  return find_wrong_balance(opened, transfers, told.at("closed").get<balances>());
}

}  // namespace

int main() {
  try {
    const std::map<std::string, violation (*)(const json&)> checks{
        {"register", check_register}, {"counter", check_counter}, {"bank", check_bank}};
    const auto history = json::parse(std::cin);
    const auto wrong = checks.at(history.at("type").get<std::string>())(history);
    if (wrong) std::cout << *wrong << '\n';
    return wrong ? 1 : 0;
  } catch (const std::exception& wrong) {
    std::cout << "the history is malformed: " << wrong.what() << '\n';
    return 2;
  }
}
