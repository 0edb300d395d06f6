// Passes the history of one seed to the checkers of tests/checkers. README.md describes its records.
//
//   conformance_check HISTORY
//
// Prints each violation. The exit status is 0 if there is none, 1 if there is one, and 2 if the file cannot be read.
#include <cstdint>
#include <fstream>
#include <iostream>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "tests/checkers/append_history.hpp"
#include "tests/checkers/counter_checker.hpp"
#include "tests/checkers/linearizability.hpp"
#include "tests/checkers/lock_checker.hpp"
#include "tests/checkers/watch_checker.hpp"

namespace {

using namespace kahuna;
using namespace kahuna::testing;
using json = nlohmann::json;

// Each record of a watch is about one bucket, whose changes have one order. So the true partitions do not matter.
constexpr partition_id any_partition{0};

template <class Enum>
Enum named(const json& name, const std::map<std::string, Enum>& names) {
  const auto found = names.find(name.get<std::string>());
  if (found == names.end()) throw std::invalid_argument("unknown word " + name.dump());
  return found->second;
}

timestamp stamp_of(const json& number) { return timestamp{number.get<std::uint64_t>()}; }

kv::key_change change_of(const json& told) {
  using enum kv::change_kind;
  kv::key_change change;
  change.kind = named<kv::change_kind>(told.at("kind"), {{"set", set}, {"deleted", deleted}, {"is", present}});
  change.key = told.at("key");
  change.revision = told.at("revision");
  change.modified = stamp_of(told.at("modified"));
  if (change.kind != deleted) change.value = told.at("value").get<std::string>();
  return change;
}

class history {
 public:
  void take(const json& record) {
    using taker = void (history::*)(const json&);
    static const std::map<std::string, taker> takers{
        {"register", &history::take_register}, {"transaction", &history::take_transaction}, {"list", &history::take_list},
        {"add", &history::take_add},           {"counter", &history::take_counter},         {"written", &history::take_written},
        {"state", &history::take_state},       {"changes", &history::take_changes},         {"hold", &history::take_hold},
        {"fenced", &history::take_fenced}};
    (this->*named(record.at("type"), takers))(record);
  }

  std::vector<std::string> violations() const {
    std::vector<std::string> found;
    for (const auto& [key, operations] : registers_)
      if (const auto verdict = check_linearizability(operations); !verdict.is_linearizable || !verdict.is_decided)
        found.push_back("linearizability: " + key + ": " + verdict.why);
    if (const auto wrong = transactions_.check(lists_); !wrong.empty()) found.push_back("transactions: " + wrong);
    for (const auto& [key, additions] : additions_)
      if (const auto wrong = find_violation(additions, counters_.at(key))) found.push_back("counter: " + key + ": " + *wrong);
    for (const auto& wrong : {watches_.check(), locks_.check()})
      if (!wrong.empty()) found.push_back(wrong);
    return found;
  }

 private:
  void take_register(const json& record) {
    using what = key_operation_record::what;
    using when = key_operation_record::when;
    key_operation_record op;
    op.began = record.at("began");
    op.ended = record.at("ended");
    op.asked = named<what>(record.at("op"), {{"set", what::set}, {"delete", what::erase}, {"get", what::read}});
    op.condition = named<when>(record.at("condition"), {{"none", when::always},
                                                        {"if_absent", when::absent},
                                                        {"if_present", when::present},
                                                        {"if_value", when::value_is},
                                                        {"if_revision", when::revision_is}});
    op.condition_number = record.at("expected");
    op.value = record.at("value");
    op.is_known = record.at("is_known");
    op.is_done = record.at("is_done");
    op.revision = record.at("revision");
    op.note = record.at("note");
    registers_[record.at("key")].push_back(std::move(op));
  }

  void take_transaction(const json& record) {
    using outcome = append_transaction::outcome;
    append_transaction attempt;
    attempt.began = record.at("began");
    attempt.ended = record.at("ended");
    attempt.ended_as =
        named<outcome>(record.at("outcome"),
                       {{"committed", outcome::committed}, {"aborted", outcome::aborted}, {"unknown", outcome::unknown}});
    attempt.note = record.at("note");
    record.at("reads").get_to(attempt.reads);
    record.at("appends").get_to(attempt.appends);
    transactions_.add(std::move(attempt));
  }

  void take_list(const json& record) { record.at("values").get_to(lists_[record.at("key")]); }

  void take_add(const json& record) {
    auto& additions = additions_[record.at("key")];
    if (record.at("number").is_null())
      ++additions.unknown;
    else
      additions.answered.push_back({record.at("number"), record.at("began"), record.at("ended")});
  }

  void take_counter(const json& record) { counters_[record.at("key")] = record.at("last"); }

  void take_written(const json& record) {
    const auto change = change_of(record);
    kv::version version;
    version.revision = change.revision;
    version.is_tombstone = change.kind == kv::change_kind::deleted;
    version.created = version.modified = change.modified;
    version.value = change.value;
    watches_.take_written(any_partition, {change.key, version});
  }

  static watch_answer answer_of(const json& record) {
    watch_answer answer;
    answer.who = record.at("who");
    answer.partition = any_partition;
    answer.got.upto = stamp_of(record.at("upto"));
    return answer;
  }

  // The checker judges a state key by key.
  void take_state(const json& record) {
    auto answer = answer_of(record);
    answer.written_before = stamp_of(record.at("written_before"));
    answer.asked.with_state = true;
    for (const auto& [key, entry] : record.at("keys").items()) {
      answer.asked.name = key;
      answer.got.changes.clear();
      if (!entry.is_null()) answer.got.changes.push_back(change_of(entry));
      watches_.take_answer(answer);
    }
  }

  void take_changes(const json& record) {
    auto answer = answer_of(record);
    answer.asked.kind = kv::watched_kind::bucket;
    answer.asked.name = record.at("bucket");
    answer.asked.after = stamp_of(record.at("after"));
    for (const auto& told : record.at("changes")) answer.got.changes.push_back(change_of(told));
    watches_.take_answer(std::move(answer));
  }

  // Clients do not see a lock's records. Each hold stands for the record that granted it, so holds must come in their order.
  void take_hold(const json& record) {
    sure_hold hold;
    hold.lock = record.at("lock");
    hold.claim = {record.at("client"), record.at("call")};
    hold.token = stamp_of(record.at("token"));
    hold.from = record.at("from");
    hold.until = record.at("until");
    locks_.on_record(any_partition, hold.lock, {{hold.claim, hold.token}}, 0, hold.from);
    locks_.take_hold(std::move(hold));
  }

  void take_fenced(const json& record) { locks_.take_fenced_write(record.at("lock"), stamp_of(record.at("token"))); }

  std::map<std::string, std::vector<key_operation_record>> registers_;
  append_history transactions_;
  std::map<std::string, std::vector<std::uint64_t>> lists_;
  std::map<std::string, counter_history> additions_;
  std::map<std::string, std::int64_t> counters_;
  watch_checker watches_;
  lock_checker locks_;
};

}  // namespace

int main(int argc, char** argv) {
  std::ifstream file(argc == 2 ? argv[1] : "");
  if (!file) {
    std::cout << "there is no history to read; run conformance_check HISTORY\n";
    return 2;
  }
  std::string line;
  try {
    history whole;
    while (std::getline(file, line)) whole.take(json::parse(line));
    const auto violations = whole.violations();
    for (const auto& violation : violations) std::cout << violation << '\n';
    return violations.empty() ? 0 : 1;
  } catch (const std::exception& wrong) {
    std::cout << "the history is malformed: " << wrong.what() << '\n' << line << '\n';
    return 2;
  }
}
