// Real nodes in zones: followers answer reads, and transactions in one request span several logs.
#define CAF_SUITE system_five_nodes
#include <array>
#include <atomic>
#include <nlohmann/json.hpp>
#include <thread>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"
#include "messages/json/bytes.hpp"
#include "tests/checkers/bank_checker.hpp"
#include "tests/support/callers/curl.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/metrics_page.hpp"
#include "tests/support/loads/append_load.hpp"
#include "tests/support/loads/load_pace.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/socket.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr milliseconds patience(90'000);
constexpr int zones = 3;
constexpr std::uint64_t accounts = 20;

std::string zone_of(int node) { return "z" + std::to_string(node % zones); }
std::string account(std::uint64_t number) { return "account" + std::to_string(number); }

void start_in_zones(cluster& nodes) {
  for (int node = 1; node <= nodes.size(); ++node) nodes.set_arguments(node, {"--zone", zone_of(node)});
  nodes.start_all_and_wait();
}

double follower_reads(const cluster& nodes, int node) {
  const std::string name = "kahuna_follower_reads_total";
  metrics_page page;
  // A busy node leaves out the figures of its partitions.
  CAF_REQUIRE(eventually(
      patience,
      [&] {
        if (const auto answer = http_get(nodes.http_port(node), "/metrics", milliseconds(5'000), nodes.host(node)))
          page = parse_metrics(answer->body);
        return page.types.contains(name);
      },
      milliseconds(100)));
  return page.sum(name);
}

// Repeats an operator's command until it reports this status.
void order(const cluster& nodes, const std::string& command, const std::string& status) {
  run_result said;
  const auto is_reported = [&] {
    said = nodes.run_cli(1, {"--timeout", "20s", "--format", "json", "-e", command});
    const auto answer = nlohmann::json::parse(said.output, nullptr, false);
    return answer.is_object() && answer.value("status", "") == status;
  };
  if (!eventually(patience, is_reported, milliseconds(200))) CAF_FAIL(command << ": " << said.output << said.error);
}

// A client in a zone. One thread reads registers, and another one transfers money and checks the total.
class zoned_load {
 public:
  void start(const cluster& nodes, int zone, const std::vector<std::string>& registers, const balances& opened) {
    client::client_options options;
    options.endpoints = nodes.endpoints();
    options.connect_timeout = patience;
    options.zone = zone_of(zone);
    auto connected = client::client::connect(std::move(options));
    CAF_REQUIRE(connected.has_value());
    db_.emplace(std::move(*connected));
    reader_ = std::jthread([=, this](const std::stop_token& stop) {
      prng dice(zone);
      for (load_pace pace(50); !stop.stop_requested(); pace.rest(), pause_briefly())
        read(registers[dice.below(registers.size())]);
    });
    banker_ = std::jthread([=, this](const std::stop_token& stop) {
      prng dice(zone);
      for (load_pace pace(20, milliseconds(100)); !stop.stop_requested(); pace.rest(), pause_briefly())
        dice.chance(1, 10) ? audit(opened) : transfer(dice);
    });
  }
  void stop() {
    reader_ = {};
    banker_ = {};
  }

  std::atomic<int> answered_reads = 0, committed_lists = 0, committed_scripts = 0, audits = 0;
  // These may be used only after stop().
  register_load::reads_by_key reads;
  std::vector<bank_transfer> transfers;
  std::vector<std::string> read_complaints, bank_complaints;

 private:
  static bool is_transient(errc code) { return code == errc::timeout || code == errc::unavailable || code == errc::overloaded; }

  void read(const std::string& key) {
    register_read seen;
    seen.began = history_now();
    const auto answer = db_->get(get_of(key));
    seen.ended = history_now();
    if (!answer) {
      if (!is_transient(answer.error().code)) read_complaints.push_back(answer.error().message);
      return;
    }
    seen.value = register_value(*answer);
    reads[key].push_back(seen);
    ++answered_reads;
  }

  void note_failure(const error& why) {
    if (!is_transient(why.code) && why.code != errc::aborted) bank_complaints.push_back(why.message);
  }

  void transfer(prng& dice) {
    const auto first = dice.below(accounts);
    bank_transfer t{account(first), account((first + dice.between(1, accounts - 1)) % accounts), 30,
                    bank_transfer::outcome::aborted};
    const auto note = [&](const auto& done, std::atomic<int>& count) {
      if (!done) {
        note_failure(done.error());
        if (is_outcome_unknown(done.error().code)) t.ended_as = bank_transfer::outcome::unknown;
      } else if (done->is_done()) {
        t.ended_as = bank_transfer::outcome::committed;
        ++count;
      }
    };
    if (dice.chance(1, 2))
      note(db_->run_and_commit(
               {kv::add_request{.key = t.from, .amount = -30, .min = 0}, kv::add_request{.key = t.to, .amount = 30}}),
           committed_lists);
    else
      note(db_->run_script({"LET a = GET @from IF a < 30 THEN THROW 'poor' END LET b = GET @to SET @from a - 30 SET @to b + 30",
                            {{"from", t.from}, {"to", t.to}}}),
           committed_scripts);
    transfers.push_back(std::move(t));
  }

  void audit(const balances& opened) {
    std::vector<kv::step_operation> gets;
    for (std::uint64_t i = 0; i < accounts; ++i) gets.emplace_back(get_of(account(i)));
    const auto done = db_->run_and_commit(gets);
    if (!done) return note_failure(done.error());
    balances seen;
    for (std::size_t i = 0; i < done->answers.size(); ++i)
      seen[account(i)] = std::stoll(std::get<kv::get_response>(done->answers[i]).value.str());
    if (const auto wrong = find_wrong_total(opened, seen)) bank_complaints.push_back(*wrong);
    std::vector<kv::get_request> each;
    for (const auto& get : gets) each.push_back(std::get<kv::get_request>(get));
    const auto answers = db_->get_many(each);
    for (std::size_t i = 0; i < answers.size(); ++i) {
      if (!answers[i]) return note_failure(answers[i].error());
      seen[account(i)] = std::stoll(answers[i]->value.str());
    }
    if (const auto wrong = find_wrong_total(opened, seen)) bank_complaints.push_back("get_many: " + *wrong);
    ++audits;
  }

  std::optional<client::client> db_;
  std::jthread reader_, banker_;
};

}  // namespace

CAF_TEST(five nodes in zones answer correctly while they fail and grow and shrink) {
  const auto network = network_lab::open(6);
  cluster nodes({.nodes = 5, .node_arguments = {"--election-timeout", "1000"}, .network = network});
  start_in_zones(nodes);
  auto db = connect_or_fail(nodes.endpoints(), milliseconds(30'000));
  balances opened;
  for (std::uint64_t i = 0; i < accounts; ++i) {
    CAF_REQUIRE(db.set(set_of(account(i), "100")).has_value());
    opened[account(i)] = 100;
  }
  register_load registers(nodes.endpoints(), {.clients = 2});
  append_load appends(nodes.endpoints(), {.clients = 2});
  std::array<zoned_load, zones> zoned;
  for (int zone = 0; zone < zones; ++zone) zoned[zone].start(nodes, zone, registers.keys(), opened);
  registers.start();
  appends.start();

  const auto rises = [](const std::atomic<int>& count, int by) {
    const load_pace::full_speed hurried;
    return eventually(patience, [&, goal = count + by] { return count >= goal; });
  };
  // A fault lasts long enough for elections, and for requests to time out.
  const auto outlast_timeouts = [] { std::this_thread::sleep_for(milliseconds(6'000)); };
  const auto read_for_a_while = [&] {
    CAF_REQUIRE(registers.wait_for_answers(is_full() ? 10'000 : 300, patience));
    for (const auto& load : zoned) CAF_REQUIRE(rises(load.answered_reads, 20));
  };
  const auto work_for_a_while = [&] {
    read_for_a_while();
    CAF_REQUIRE(appends.wait_for_commits(20, patience));
    for (const auto& load : zoned)
      CAF_REQUIRE(rises(load.committed_lists, 3) && rises(load.committed_scripts, 3) && rises(load.audits, 1));
  };
  const auto do_followers_answer = [&] {
    const auto total = [&] {
      double sum = 0;
      for (int node = 1; node <= 5; ++node) sum += follower_reads(nodes, node);
      return sum;
    };
    return eventually(patience, [&, before = total()] { return total() > before; }, milliseconds(200));
  };
  work_for_a_while();
  CAF_CHECK(do_followers_answer());

  CAF_MESSAGE("n2 is killed while n6 joins");
  const int sixth = nodes.add_node();
  const auto add = "cluster add n6=" + nodes.endpoint(sixth);
  nodes.set_arguments(sixth, {"--zone", zone_of(sixth)});
  order(nodes, add, "waiting");
  nodes.start(sixth);
  CAF_REQUIRE(eventually(patience, [&] { return nodes.view(sixth).has_value(); }, milliseconds(50)));
  nodes.kill(2);
  outlast_timeouts();
  work_for_a_while();
  nodes.start(2);
  order(nodes, add, "added");
  work_for_a_while();

  if (network) {
    CAF_MESSAGE("a link between two zones is cut");
    const int leader = nodes.busiest_leader();
    network->cut(leader, leader % nodes.size() + 1);
    outlast_timeouts();
    read_for_a_while();
    network->heal();
    work_for_a_while();
  } else {
    CAF_MESSAGE("skipped: no link is cut, because network namespaces need a privilege that is missing here");
  }

  order(nodes, "cluster remove n6", "removed");
  work_for_a_while();
  CAF_CHECK(do_followers_answer());

  registers.stop();
  appends.stop();
  register_load::reads_by_key reads;
  std::vector<bank_transfer> transfers;
  for (auto& load : zoned) {
    load.stop();
    CAF_CHECK_EQUAL(joined(load.read_complaints) + joined(load.bank_complaints), "");
    for (const auto& [key, some] : load.reads) reads[key].insert(reads[key].end(), some.begin(), some.end());
    transfers.insert(transfers.end(), load.transfers.begin(), load.transfers.end());
  }
  CAF_MESSAGE(transfers.size() << " transfers; appends: " << appends.summary());
  CAF_CHECK_EQUAL(joined(registers.violations(db, reads)), "");
  CAF_CHECK_EQUAL(appends.violation(db), "");
  auto closed = opened;
  for (auto& [name, balance] : closed) {
    const auto found = db.get(get_of(name));
    CAF_REQUIRE(found.has_value());
    balance = std::stoll(found->value.str());
  }
  CAF_CHECK_EQUAL(find_wrong_balance(opened, transfers, closed).value_or(""), "");
}

CAF_TEST(transfers among ten keys of several logs queue instead of being aborted) {
  cluster nodes({.nodes = 5, .node_arguments = {"--election-timeout", "3000"}});
  nodes.start_all_and_wait();
  auto db = connect_or_fail(nodes.endpoints(), milliseconds(30'000));
  const auto total = [&](const std::string& name, const std::vector<std::string>& labels) {
    double sum = 0;
    for (int node = 1; node <= nodes.size(); ++node)
      if (const auto answer = http_get(nodes.http_port(node), "/metrics", milliseconds(5'000), nodes.host(node)))
        sum += parse_metrics(answer->body).sum(name, labels);
    return sum;
  };
  // Returns the number of transfers that have failed.
  const auto transfer = [&] {
    std::atomic<int> failed = 0;
    std::vector<std::jthread> threads(32);
    for (std::uint64_t seed = 0; seed < threads.size(); ++seed)
      threads[seed] = std::jthread([&, dice = prng(seed)]() mutable {
        for (int i = 0; i < 20; ++i) {
          const auto from = dice.below(10);
          failed += !db.run_and_commit({kv::add_request{.key = account(from), .amount = -1},
                                        kv::add_request{.key = account((from + dice.between(1, 9)) % 10), .amount = 1}},
                                       {.timeout = milliseconds(30'000)});
        }
      });
    threads.clear();
    return failed.load();
  };
  // A leader that moves aborts its transactions, so the first rounds may see aborts.
  CAF_CHECK(eventually(patience, [&] {
    const auto aborted = total("kahuna_transactions_total", {"result=\"aborted\""});
    const auto reserved = total("kahuna_commits_total", {"kind=\"reserved\""});
    const auto committed = [&] { return total("kahuna_transactions_total", {"result=\"committed\""}); };
    const auto goal = committed() + 640;
    CAF_CHECK_EQUAL(transfer(), 0);
    // A coordinator reports its commits and aborts together, with its next tick.
    if (!eventually(milliseconds(10'000), [&] { return committed() >= goal; }, milliseconds(100))) return false;
    return total("kahuna_transactions_total", {"result=\"aborted\""}) == aborted &&
           total("kahuna_commits_total", {"kind=\"reserved\""}) >= reserved + 320;
  }));
  std::int64_t sum = 0;
  for (std::uint64_t i = 0; i < 10; ++i) sum += std::stoll(db.get(get_of(account(i)))->value.str());
  CAF_CHECK_EQUAL(sum, 0);
}

CAF_TEST(a follower in another zone answers HTTP and etcd with the latest write) {
  cluster nodes({.node_arguments = slow_elections});
  start_in_zones(nodes);
  const int leader = nodes.busiest_leader();
  const int follower = leader % 3 + 1;
  const auto ask = [&](int node, const std::string& arguments) {
    const auto answer = curl(nodes.http_port(node), arguments);
    if (answer.status != 200) CAF_FAIL(arguments << ": " << answer.status << ' ' << answer.body);
    return answer.body;
  };
  // A follower may leave any read to its leader, so the rounds go on until it has answered twenty.
  const auto repeat = [&](const auto& write_and_read) {
    const auto goal = follower_reads(nodes, follower) + 20;
    int round = 0;
    CAF_CHECK(eventually(patience, [&] {
      write_and_read(std::to_string(++round));
      return follower_reads(nodes, follower) >= goal;
    }));
  };
  repeat([&](const std::string& value) {
    ask(leader, "-X PUT -d " + value + " h/v1/keys/a");
    CAF_CHECK_EQUAL(ask(follower, "h/v1/keys/a"), value);
  });
  repeat([&](const std::string& value) {
    const auto encoded = json::to_base64(value);
    const auto put =
        nlohmann::json::parse(ask(leader, R"(-X POST -d '{"key":"YQ==","value":")" + encoded + R"("}' h/v3/kv/put)"));
    const auto range = nlohmann::json::parse(ask(follower, R"(-X POST -d '{"key":"YQ=="}' h/v3/kv/range)"));
    CAF_CHECK_EQUAL(range.at("kvs").at(0).at("value").get<std::string>(), encoded);
    CAF_CHECK_EQUAL(range.at("header").at("revision").dump(), put.at("header").at("revision").dump());
  });
  CAF_CHECK_EQUAL(follower_reads(nodes, follower % 3 + 1), 0.0);
}
