#include "cli/bench/bench_options.hpp"

#include <boost/program_options.hpp>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <sstream>

#include "core/api/validation.hpp"
#include "core/base/text/units.hpp"

namespace kahuna::bench {

namespace {

namespace po = boost::program_options;

error wrong(std::string message) { return {errc::invalid_argument, std::move(message)}; }

std::vector<std::string> split(const std::string& text) {
  std::vector<std::string> parts;
  std::istringstream in(text);
  for (std::string part; std::getline(in, part, ',');) parts.push_back(part);
  return parts;
}

}  // namespace

result<std::variant<information, bench_options>> parse_bench_options(int argc, const char* const* argv) {
  using outcome = std::variant<information, bench_options>;
  po::options_description described("kahuna-bench [options]");
  const auto text = [] { return po::value<std::string>(); };
  described.add_options()
      ("connect,c", text(), "nodes to connect to, as HOST:PORT,... (default: KAHUNA_CONNECT or 127.0.0.1:4870)")
      ("certs", text(), "use TLS with ca.crt, tls.crt and tls.key from this folder (default: KAHUNA_CERTS)")
      ("user", text(), "log in as this user (default: KAHUNA_USER). The password comes from KAHUNA_PASSWORD_FILE, KAHUNA_PASSWORD or a prompt. --certs then needs only ca.crt.")
      ("workload", text(), "set, get, mixed, bucket, cas, eset, eget, add, rmw, transfer, transfer-once, limiter, lock, told, sessions or age (default: mixed)")
      ("concurrency", text(), "number of workers, each of which runs one operation at a time (default: 16)")
      ("duration", text(), "seconds to measure (default: 10)")
      ("warmup", text(), "seconds to run before measuring (default: 1)")
      ("key-space", text(), "number of different keys (default: 100000)")
      ("value-size", text(), "size of each value in bytes (default: 100)")
      ("read-pct", text(), "percentage of reads in the workload mixed (default: 50)")
      ("watchers", text(), "number of watchers of each key in the workload told. An operation ends when its change has been delivered to all of them (default: 1)")
      ("rounds", text(), "number of rounds of 40,000 writes in the workload age, which has no duration (default: 1)")
      ("first-round", text(), "number of rounds of the workload age that the cluster has already had (default: 0)")
      ("durability", text(), "persistent or ephemeral (default: persistent)")
      ("expires", text(), "expiry of the keys in milliseconds (default: 0, for none). In the workloads sessions and age, it is the TTL of the sessions (default: 15000 and 30000)")
      ("locking", text(), "pessimistic or optimistic, for the workloads rmw and transfer (default: pessimistic)")
      ("accounts", text(), "spread or bucket. The two accounts of a transfer come from any partitions, or from one bucket (default: spread)")
      ("fill", text(), "yes or no. With yes, a workload that reads keys writes them all first (default: yes)")
      ("rate", text(), "operations to start per second. Latency then counts from the time when each was due (default: 0, for no limit)")
      ("connections", text(), "number of connections to each node (default: 1)")
      ("history", text(), "record each operation with its times and its answer in this file, as JSON lines. Only the workloads set, get, mixed and cas support it")
      ("pids", text(), "report the resource usage of these local node processes, given as PID,...")
      ("format", text(), "console or json (default: console)")
      ("seed", text(), "seed for the random choice of keys (default: 1)")
      ("help", "print this help");
  // Not left to Boost, whose error puts the argument into itself for ever where it holds `%original_token%`. No value
  // begins with a dash.
  for (int i = 1; i < argc; ++i) {
    const std::string argument = argv[i];
    if (argument.size() < 2 || argument.front() != '-' || argument == "--" || argument.starts_with("-c")) continue;
    const auto name = argument.substr(0, argument.find('='));
    const bool is_known = std::any_of(described.options().begin(), described.options().end(),
                                      [&](const auto& option) { return name == "--" + option->long_name(); });
    if (!is_known) return wrong("unrecognised option '" + name + "'; see --help");
  }
  po::variables_map given;
  try {
    po::store(po::command_line_parser(argc, argv)
                  .options(described)
                  .positional(po::positional_options_description())
                  .style(po::command_line_style::unix_style & ~po::command_line_style::allow_guessing)
                  .run(),
              given);
  } catch (const po::error& e) {
    return wrong(std::string(e.what()) + "; see --help");
  }
  if (given.contains("help")) {
    std::ostringstream out;
    out << "kahuna-bench puts load on a Kahuna cluster, and reports throughput and latency.\n\n" << described;
    return outcome(information{out.str()});
  }

  bench_options options;
  std::optional<error> failure;
  const auto number = [&](const char* name, auto& into, std::uint64_t least, std::uint64_t most) {
    if (!given.contains(name) || failure) return;
    const auto& value = given[name].as<std::string>();
    const auto parsed = parse_whole<std::uint64_t>(value);
    if (!parsed || *parsed < least || *parsed > most) {
      failure = wrong("--" + std::string(name) + ": '" + value + "' is not a whole number from " + std::to_string(least) + " to " +
                      std::to_string(most));
      return;
    }
    into = static_cast<std::decay_t<decltype(into)>>(*parsed);
  };
  const auto choice = [&](const char* name, auto& into, auto choices) {
    if (!given.contains(name) || failure) return;
    const auto& value = given[name].as<std::string>();
    for (const auto& [word, meaning] : choices)
      if (word == value) {
        into = meaning;
        return;
      }
    failure = wrong("--" + std::string(name) + ": '" + value + "' is not one of its values; see --help");
  };
  using namespace std::string_literals;
  if (given.contains("certs")) options.certs = given["certs"].as<std::string>();
  else if (const char* certs = std::getenv("KAHUNA_CERTS")) options.certs = certs;
  if (given.contains("user")) options.user = given["user"].as<std::string>();
  else if (const char* user = std::getenv("KAHUNA_USER")) options.user = user;
  if (given.contains("connect")) options.endpoints = split(given["connect"].as<std::string>());
  else if (const char* nodes = std::getenv("KAHUNA_CONNECT"); nodes != nullptr && *nodes != '\0') options.endpoints = split(nodes);
  using both = std::pair<workload, std::optional<kv::durability>>;
  both chosen{options.workload, std::nullopt};
  choice("workload", chosen,
         std::vector{std::pair{"set"s, both{workload::set, {}}}, {"get"s, {workload::get, {}}}, {"mixed"s, {workload::mixed, {}}},
                     {"bucket"s, {workload::bucket, {}}}, {"cas"s, {workload::cas, {}}},
                     {"add"s, {workload::add, {}}}, {"lock"s, {workload::lock, {}}}, {"told"s, {workload::told, {}}}, {"sessions"s, {workload::sessions, {}}},
                     {"rmw"s, {workload::rmw, {}}}, {"transfer"s, {workload::transfer, {}}},
                     {"transfer-once"s, {workload::transfer_once, {}}}, {"limiter"s, {workload::limiter, {}}}, {"age"s, {workload::age, {}}},
                     {"eset"s, {workload::set, kv::durability::ephemeral}}, {"eget"s, {workload::get, kv::durability::ephemeral}}});
  options.workload = chosen.first;
  choice("locking", options.locking,
         std::vector{std::pair{"pessimistic"s, kv::locking_mode::pessimistic}, {"optimistic"s, kv::locking_mode::optimistic}});
  choice("fill", options.is_filled_first, std::vector{std::pair{"yes"s, true}, {"no"s, false}});
  choice("accounts", options.is_same_bucket, std::vector{std::pair{"spread"s, false}, {"bucket"s, true}});
  choice("format", options.format, std::vector{std::pair{"console"s, output_format::console}, {"json"s, output_format::json}});
  choice("durability", options.durability,
         std::vector{std::pair{"persistent"s, kv::durability::persistent}, {"ephemeral"s, kv::durability::ephemeral}});
  if (chosen.second) options.durability = *chosen.second;
  if (given.contains("history")) options.history = given["history"].as<std::string>();
  std::uint64_t seconds = 10, warmup = 1;
  number("concurrency", options.concurrency, 1, 100'000);
  number("duration", seconds, 1, 86'400);
  number("warmup", warmup, 0, 86'400);
  number("key-space", options.key_space, 1, 100'000'000);
  number("value-size", options.value_bytes, 0, 16u << 20);
  number("read-pct", options.read_percent, 0, 100);
  number("watchers", options.watchers, 1, 100'000);
  number("rounds", options.rounds, 1, 1'000'000);
  number("first-round", options.first_round, 0, 1'000'000);
  number("expires", options.expires_ms, 0, kv::expires_ms_max);
  number("rate", options.rate, 0, 10'000'000);
  number("connections", options.connections, 1, 1000);
  number("seed", options.seed, 0, ~std::uint64_t{0});
  if (given.contains("pids"))
    for (const auto& word : split(given["pids"].as<std::string>())) {
      const auto pid = parse_whole<std::uint64_t>(word);
      if (!pid || *pid == 0 || *pid > 1u << 30) return wrong("--pids: '" + word + "' is not a process id");
      options.pids.push_back(static_cast<int>(*pid));
    }
  if (failure) return *failure;
  if ((options.workload == workload::transfer || options.workload == workload::transfer_once) && options.key_space < 2) return wrong("--key-space: a transfer needs two accounts");
  const bool is_ttl = options.expires_ms == 0 || (options.expires_ms >= kv::session_ttl_ms_min && options.expires_ms <= kv::session_ttl_ms_max);
  if (options.workload == workload::sessions && !is_ttl)
    return wrong("--expires: a session's TTL is " + std::to_string(kv::session_ttl_ms_min) + " to " + std::to_string(kv::session_ttl_ms_max) + " ms");
  const bool has_single_keys = options.workload == workload::set || options.workload == workload::get || options.workload == workload::mixed ||
                               options.workload == workload::cas;
  if (!options.history.empty() && !has_single_keys) return wrong("--history works only with the workloads set, get, mixed and cas");
  options.duration = std::chrono::seconds(seconds);
  options.warmup = std::chrono::seconds(warmup);
  return outcome(std::move(options));
}

}  // namespace kahuna::bench
