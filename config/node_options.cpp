#include "config/node_options.hpp"

#include <boost/program_options.hpp>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <limits>
#include <map>
#include <set>
#include <sstream>

#include "config/settings_file.hpp"
#include "config/version.hpp"
#include "core/base/text/ascii.hpp"
#include "core/base/text/misspelt_variables.hpp"
#include "core/base/text/nearest_word.hpp"
#include "core/base/text/units.hpp"
#include "core/routing/disk_room.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::config {

namespace {

namespace po = boost::program_options;

error wrong(std::string message) { return {errc::invalid_argument, std::move(message)}; }

// Every option is read as text and parsed here, so that all sources are checked alike and errors say where they come from.
po::options_description describe_options() {
  po::options_description options("kahuna-node [options]");
  const auto text = [] { return po::value<std::vector<std::string>>()->composing(); };
  options.add_options()
      ("node-id", text(), "name of this node (default: n1)")
      ("listen", text(), "HOST:PORT for other nodes and clients (default: 127.0.0.1:4870)")
      ("advertise", text(), "HOST:PORT at which others reach this node (default: the address that the cluster has stored, or --listen for a new node)")
      ("http", text(), "HOST:PORT for the HTTP API, the console, health checks and metrics, or off (default: 127.0.0.1:4871)")
      ("http-advertise", text(), "HOST:PORT or https://HOST:PORT at which clients reach the http port (default: the host of --http or --advertise)")
      ("http-serves", text(), "what the http port serves: all, status or auto. With status, it serves only the cluster's state. auto means all on loopback or if only TLS is accepted, and status otherwise (default: auto)")
      ("http-origins", text(), "web pages that may use the HTTP API, as https://HOST,... (default: the node's own origin)")
      ("http-names", text(), "further host names under which browsers may reach the http port without TLS, as HOST,... (default: only the members' names)")
      ("redis", text(), "HOST:PORT for clients of Redis, or off (default: off)")
      ("redis-lua", text(), "whether the node runs the Lua scripts of Redis's clients: on or off (default: on with --redis, and off without)")
      ("etcd-version", text(), "the release that the node reports to etcd's clients, some of which refuse older ones (default: 3.5.24)")
      ("data-dir", text(), "data directory of this node (default: ./kahuna-data)")
      ("initial-cluster", text(), "founding members, as n1=HOST:PORT,n2=HOST:PORT,... Give all founders the same list (default: this node alone)")
      ("partitions", text(), "number of partitions, from 1 to 4096. It is fixed when the cluster is formed (default: 16)")
      ("replication-factor", text(), "number of replicas of each partition (default: 3, or the number of members if that is less)")
      ("heartbeat-interval", text(), "time between a leader's heartbeats (default: 50ms)")
      ("election-timeout", text(), "time without a leader after which a follower may start an election. It must be at least 3 heartbeat intervals (default: 300ms)")
      ("read-mode", text(), "read-index or lease. With read-index, a quorum confirms each read. lease is faster, but unsafe on machines that can be paused (default: read-index)")
      ("logs", text(), "shared or own. With shared, partitions that have the same leader write to one log where they can. With own, each has its own log (default: shared)")
      ("max-value-size", text(), "size of the largest value, up to 16MiB. Give all nodes the same limit (default: 1MiB)")
      ("history-max-revisions", text(), "number of revisions of each key that compaction keeps (default: 0, which keeps all)")
      ("history-max-age", text(), "how long old revisions are kept before compaction, such as 7d (default: 0, which keeps them as long as the disks allow)")
      ("memory", text(), "memory that caches, memtables, ephemeral keys, requests and answers share. It is at least 256MiB (default: 80% of the container's limit, if there is one)")
      ("ephemeral-max-bytes", text(), "memory for ephemeral keys (default: 256MiB, or an eighth of --memory if that is less)")
      ("ephemeral-shares", text(), "parts of that memory for the keys with a prefix, as PREFIX=SIZE,... These keys evict no others, and no others evict them (default: none)")
      ("disk-reserve", text(), "free space below which the disk counts as full. It is at least 512MiB, but at most a quarter of the disk (default: 5% of the disk, up to 8GiB)")
      ("file-check-interval", text(), "the pause between two checks of all files for damage; 0 switches the check off (default: 1h)")
      ("partition-threads", text(), "number of threads for partitions, up to 256. Clients' connections and the http port each get as many, up to 8. With 0, partitions and connections run on the network thread (default: half of the cores that the node may use if those are at least 4, but no more than --partitions; otherwise 0)")
      ("join", text(), "HOST:PORT of a member of the cluster to join. Run kahuna-cli cluster add first")
      ("zone", text(), "zone of this node, such as its rack. The replicas of a partition are kept in different zones")
      ("former-zone", text(), "the zone that this node is to leave. Without it, a node keeps the zone that its cluster has stored")
      ("rejoin", "join again with an empty data directory, after this node has lost its data")
      ("first-start", "let a founder that has never run count toward the quorum, although another founder is permanently lost")
      ("invited", "form a cluster only in a data directory that kahuna-node setup has prepared, and not on a disk that is empty or not mounted")
      ("rescue", "write the data of this stopped node to standard output, for kahuna-cli restore. Use it after the cluster has permanently lost its quorum")
      ("temporary", "run one node for tests, on free ports of 127.0.0.1, which it prints. It does not sync, removes its data, and ends with its parent")
      ("certs", text(), "folder with ca.crt, tls.crt and tls.key from kahuna-cli certs. It turns on TLS, users and rights")
      ("also-plain", "with --certs, also accept connections without TLS while you secure a running cluster")
      ("anonymous-user", text(), "with --certs, the user whose rights etcd's clients have without a login (default: they are refused)")
      ("insecure", "confirms that every client is to have all rights, without --certs. A node needs this to listen beyond loopback, or to serve data that was secured")
      ("audit-log", text(), "file for the audit log, in JSON lines (default: the ordinary log with --certs, otherwise none)")
      ("audit-writes", "also record in the audit log who wrote which key")
      ("log-level", text(), "trace, debug, info, warn, error or off (default: info)")
      ("log-format", text(), "text or json. The log goes to standard error (default: text)")
      ("config", text(), "read options from this file of 'name = value' lines")
      ("version", "print the version")
      ("help", "print this help");
  return options;
}

const std::set<std::string>& option_names() {
  static const std::set<std::string> names = [] {
    const auto described = describe_options();
    std::set<std::string> all;
    for (const auto& option : described.options()) all.insert(option->long_name());
    return all;
  }();
  return names;
}

// A stray setting must not make a node temporary.
bool is_for_command_line(const std::string& name) { return name == "help" || name == "version" || name == "temporary"; }

// What was given, and where, for error messages.
struct setting {
  std::string value;
  std::string origin;     // "--listen", "KAHUNA_LISTEN", "line 3 of FILE"
  std::string written{};  // of a file: the value with its quotes and comments, where it has any
};
using settings = std::map<std::string, setting>;

// A node that joins gets these from a member, besides the ports and the common_options().
constexpr auto inherited_names = std::to_array<std::string_view>({
    "redis-lua", "http-serves", "http-origins", "http-names", "etcd-version", "read-mode", "history-max-revisions", "history-max-age",
    "ephemeral-max-bytes", "ephemeral-shares", "anonymous-user", "also-plain", "audit-writes", "log-format"});

// What other programs call these options.
constexpr std::array<std::pair<std::string_view, std::string_view>, 12> foreign_names{{
    {"name", "node-id"},         {"id", "node-id"},       {"data", "data-dir"},
    {"dir", "data-dir"},         {"port", "listen"},      {"bind", "listen"},
    {"listen-client-urls", "listen"}, {"listen-peer-urls", "listen"}, {"initial-cluster-state", "join"},
    {"retry-join", "join"},      {"conf", "config"},      {"config-file", "config"}}};

// What was perhaps meant by an option that there is not. `dashes` precede the name that is suggested.
std::string guess_for(const std::string& name, const std::string& dashes) {
  auto plain = name;
  std::replace(plain.begin(), plain.end(), '_', '-');
  const auto known = std::find_if(foreign_names.begin(), foreign_names.end(), [&](const auto& one) { return one.first == plain; });
  if (known != foreign_names.end()) return "; did you mean " + dashes + std::string(known->second) + "?";
  std::vector<std::string_view> names(option_names().begin(), option_names().end());
  const auto near = nearest_word(plain, names);
  return near.empty() ? "; see --help" : "; did you mean " + dashes + std::string(near) + "?";
}

std::string trim(const std::string& s) { return std::string(stripped(s)); }

// Names the first argument that is neither an option nor its value.
std::string stray_argument(int argc, const char* const* argv) {
  for (int i = 1; i < argc; ++i) {
    const std::string_view argument = argv[i];
    if (!argument.starts_with("--")) {
      const bool is_short = argument.starts_with('-') && argument.size() > 1;
      return "'" + std::string(argument) + "' belongs to no option; " +
             (is_short ? "options begin with two dashes" : "a file of options is given by --config") + "; see --help";
    }
    constexpr std::array<std::string_view, 8> without_value{"--temporary", "--invited", "--rejoin", "--first-start", "--rescue", "--also-plain", "--insecure", "--audit-writes"};
    const bool has_value = std::find(without_value.begin(), without_value.end(), argument) == without_value.end();
    if (has_value && argument.find('=') == std::string_view::npos) ++i;
  }
  return "there are arguments that belong to no option; see --help";
}

result<settings> read_command_line(int argc, const char* const* argv) {
  if (argc == 2 && std::string_view(argv[1]) == "-h") return settings{{"help", {"", "-h"}}};
  // Not left to Boost, whose error puts the argument into itself for ever where it holds `%original_token%`. A value
  // that begins with two dashes has to follow an equals sign.
  for (int i = 1; i < argc; ++i) {
    const std::string_view argument = argv[i];
    if (!argument.starts_with("--") || argument == "--") continue;
    const std::string name(argument.substr(2, argument.find('=') - 2));
    if (!option_names().contains(name)) return wrong("unrecognised option '--" + name + "'" + guess_for(name, "--"));
  }
  const auto described = describe_options();
  po::variables_map values;
  try {
    using style = po::command_line_style::style_t;
    po::store(po::command_line_parser(argc, argv)
                  .options(described)
                  .positional(po::positional_options_description())
                  .style(style::allow_long | style::long_allow_next | style::long_allow_adjacent)
                  .run(),
              values);
  } catch (const po::too_many_positional_options_error&) {
    return wrong(stray_argument(argc, argv));
  } catch (const po::error& e) {
    return wrong(std::string(e.what()) + "; see --help");
  }
  settings given;
  for (const auto& [name, value] : values) {
    const auto* texts = boost::any_cast<std::vector<std::string>>(&value.value());
    // The command that `cluster add` prints may have these, and scripts append their own to it.
    const bool may_repeat = name == "election-timeout" || name == "heartbeat-interval" || name == "logs" || name == "max-value-size" ||
                            name == "http" || name == "redis" || std::ranges::contains(inherited_names, name);
    if (texts != nullptr && texts->size() > 1 && !may_repeat) return wrong("--" + name + " is given " + std::to_string(texts->size()) + " times; give it once");
    given[name] = {texts != nullptr ? texts->back() : "true", "--" + name};
  }
  return given;
}

settings read_environment(const char* const* environment) {
  settings given;
  for (; environment != nullptr && *environment != nullptr; ++environment) {
    const std::string entry = *environment;
    const auto equals = entry.find('=');
    if (equals == std::string::npos || !entry.starts_with("KAHUNA_")) continue;
    const auto name = setting_of(entry.substr(7, equals - 7));
    if (!option_names().contains(name) || is_for_command_line(name)) continue;
    given[name] = {entry.substr(equals + 1), entry.substr(0, equals)};
  }
  return given;
}

// Refuses a variable that was probably meant as an option. An option that is given may have its value from such a variable.
std::optional<error> refuse_misspelt(const char* const* environment, const settings& given) {
  std::vector<std::string_view> names;
  for (const auto& name : option_names())
    if (!is_for_command_line(name)) names.push_back(name);
  for (const auto& found : find_misspelt(environment, names, foreign_names))
    if (!given.contains(found.setting)) return wrong(text_of(found));
  return std::nullopt;
}

result<settings> read_file(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  std::ostringstream text;
  if (in) text << in.rdbuf();
  if (!in || text.bad()) return wrong(path + ": can't be read: " + std::strerror(errno) + "; give another --config");
  const auto lines = parse_settings(text.str(), path);
  if (!lines) return lines.error();
  settings given;
  for (const auto& [name, value, written, line] : *lines) {
    const auto origin = "line " + std::to_string(line) + " of " + path;
    if (!option_names().contains(name) || name == "config" || is_for_command_line(name))
      return wrong(origin + ": there is no option '" + name + "'" + guess_for(name, ""));
    if (given.contains(name)) return wrong(origin + ": '" + name + "' is set twice; keep one");
    given[name] = {value, origin, written};
  }
  return given;
}

// --- values -------------------------------------------------------------------------------------------------------

// A path as it was meant: ~ is the home directory, also where no shell has replaced it.
std::optional<std::string> take_directory(const setting& given, std::string& into) {
  namespace fs = std::filesystem;
  auto path = given.value;
  if (path.empty()) return "is no path";
  std::error_code ignored;
  if (path == "~" || path.starts_with("~/")) {
    const char* home = std::getenv("HOME");
    if (home == nullptr || *home == '\0') return "begins with ~, and HOME is not set; write the whole path";
    path = home + path.substr(1);
  } else if (path.front() == '$' && !fs::exists(path, ignored)) {
    return "begins with a variable, which is not replaced here; write ~/ or the whole path";
  }
  // Version 0.1.0 took quotes, comments and ~ for parts of the name: what it has stored is not to be lost sight of.
  const auto& literal = given.written.empty() ? given.value : given.written;
  if (path != literal && fs::is_directory(literal, ignored) && !fs::exists(path, ignored))
    return "means " + path + ", which does not exist, while version 0.1.0 kept the data in a directory named '" + literal + "'; move that there, or name it by its whole path";
  into = path;
  return std::nullopt;
}

// Reads one option after the other out of what was given; the first thing that is wrong stays.
class reader {
 public:
  explicit reader(const settings& given) : given_(given) {}

  const std::optional<error>& failure() const { return failure_; }
  bool has(const std::string& name) const { return given_.contains(name); }

  void directory(const std::string& name, std::string& into) {
    const auto found = given_.find(name);
    if (found == given_.end() || failure_) return;
    if (const auto complaint = take_directory(found->second, into)) fail(found->second, *complaint);
  }

  template <class Take>
  void text(const std::string& name, Take take) {
    const auto found = given_.find(name);
    if (found == given_.end() || failure_) return;
    if (const auto complaint = take(found->second.value)) fail(found->second, *complaint);
  }

  // A number of milliseconds, or a time with units.
  template <class Number>
  void time(const std::string& name, Number& into, std::uint64_t least, std::uint64_t most) {
    text(name, why_unit_is_needed);
    with_unit(name, into, least, most, {"a time", " ms", {"300ms", "5s", "7d"}}, [&](const std::string& value) -> std::optional<std::uint64_t> {
      const auto ms = parse_duration_ms(value);
      return ms && *ms >= 0 ? std::optional(static_cast<std::uint64_t>(*ms)) : std::nullopt;
    });
  }

  // A number of bytes, or a size with a unit.
  template <class Number>
  void size(const std::string& name, Number& into, std::uint64_t least, std::uint64_t most) {
    with_unit(name, into, least, most, {"a size", " bytes", {"512KiB", "2MiB", "1GiB"}}, [](const std::string& value) { return parse_bytes(value); });
  }

  struct quantity {
    std::string name;
    std::string unit;  // of a plain number
    std::vector<std::string> examples;
  };

  // `into`: a number, or an optional one.
  template <class Number, class Parse>
  void with_unit(const std::string& name, Number& into, std::uint64_t least, std::uint64_t most, const quantity& what, Parse parse) {
    text(name, [&](const std::string& value) -> std::optional<std::string> {
      const auto parsed = parse(value);
      if (!parsed || *parsed < least || *parsed > most) {
        // Nobody needs to be told the limit of the type.
        const auto range = most < std::uint64_t{1} << 48 ? " from " + std::to_string(least) + " to " + std::to_string(most) + what.unit
                           : least != 0                  ? " of at least " + std::to_string(least) + what.unit
                                                         : "";
        auto fitting = what.examples;
        std::erase_if(fitting, [&](const std::string& example) { return *parse(example) < least || *parse(example) > most; });
        std::string advice = what.examples.empty() ? "" : parsed ? "; give one in that range" : "; give a whole number with a unit";
        for (std::size_t i = 0; i < fitting.size(); ++i) advice += (i == 0 ? ", such as " : i + 1 == fitting.size() ? " or " : ", ") + fitting[i];
        return "is not " + what.name + range + (!parsed && what.name == "a time" && !advice_on_time(value).empty() ? advice_on_time(value) : advice);
      }
      if constexpr (requires { into.value(); })
        into = static_cast<typename Number::value_type>(*parsed);
      else
        into = static_cast<Number>(*parsed);
      return std::nullopt;
    });
  }

  template <class Number>
  void number(const std::string& name, Number& into, std::uint64_t least, std::uint64_t most) {
    with_unit(name, into, least, most, {"a whole number", "", {}}, [](const std::string& value) { return parse_whole<std::uint64_t>(value); });
  }

  template <class T>
  void choice(const std::string& name, T& into, const std::vector<std::pair<std::string, T>>& choices) {
    text(name, [&](const std::string& value) -> std::optional<std::string> {
      std::string all;
      for (const auto& [word, meaning] : choices) {
        if (word == to_lower(value)) {
          into = meaning;
          return std::nullopt;
        }
        all += (all.empty() ? "" : ", ") + word;
      }
      return "is not one of " + all;
    });
  }

 private:
  void fail(const setting& given, const std::string& complaint) {
    failure_ = wrong(given.origin + ": '" + given.value + "' " + complaint + cause_in(given.value));
  }

  // What may be wrong with the value and is hard to see.
  static std::string cause_in(std::string_view value) {
    if (value.empty()) return "; the value is empty: give one, or leave the option out";
    if (value.ends_with('.')) return "; remove the period after it";
    // U+FF01 to U+FF5E.
    if (value.find("\xef\xbc") != std::string_view::npos || value.find("\xef\xbd") != std::string_view::npos)
      return "; it has full-width letters: write ordinary ones";
    return "";
  }

  const settings& given_;
  std::optional<error> failure_;
};

std::optional<std::string> take_members(const std::string& value, node_options& options) {
  std::set<std::string> names;
  std::set<std::string> addresses;
  std::istringstream in(value);
  std::string entry;
  while (std::getline(in, entry, ',')) {
    entry = trim(entry);
    const auto equals = entry.find('=');
    if (equals == std::string::npos) return "has '" + entry + "', which is not of the form NAME=HOST:PORT";
    const auto name = entry.substr(0, equals);
    if (!routing::is_node_name(name)) return "names a member '" + name + "'; a name is 1 to 64 letters, digits, '-', '_' or '.'";
    const auto address = parse_endpoint(entry.substr(equals + 1));
    if (!address) return "has an address that can't be used: " + address.error().message;
    if (!names.insert(name).second) return "names the member '" + name + "' twice";
    if (!addresses.insert(address->text()).second) return "gives the address " + address->text() + " twice";
    options.initial_members.emplace_back(name, address->text());
  }
  if (value.empty() || value.back() == ',') return "is no list of NAME=HOST:PORT";
  options.is_initial_cluster_given = true;
  return std::nullopt;
}

std::optional<std::string> store_name(const std::string& value, std::string& into) {
  if (!routing::is_node_name(value)) return "is not a name of 1 to 64 letters, digits, '-', '_' or '.'";
  into = value;
  return std::nullopt;
}

// `usual_port` is the one that an example in the error shows.
std::optional<std::string> take_endpoint(const std::string& value, endpoint& into, const std::string& usual_port = "4870") {
  auto parsed = parse_endpoint(value);
  if (!parsed) {
    const auto why = routing::why_no_endpoint(value);
    return why.ends_with(":4870") ? why.substr(0, why.rfind(':') + 1) + usual_port : why;
  }
  into = std::move(*parsed);
  return std::nullopt;
}

// The parts of a list, each as it has to be; nothing is taken of a wrong one.
template <class Check>
std::optional<std::string> take_list(const std::string& value, std::vector<std::string>& into, Check is_right, const char* kind) {
  std::vector<std::string> parts;
  for (std::size_t begin = 0; begin <= value.size();) {
    const auto end = std::min(value.find(',', begin), value.size());
    parts.push_back(to_lower(trim(value.substr(begin, end - begin))));
    if (!is_right(parts.back())) return "has '" + parts.back() + "', which is not a valid " + kind;
    begin = end + 1;
  }
  into = std::move(parts);
  return std::nullopt;
}

// A small number without a unit was probably meant in mebibytes.
std::optional<std::string> doubt_cache_size(const std::string& size) {
  if (const auto bytes = parse_whole<std::uint64_t>(size); !bytes || *bytes >= (1u << 20)) return std::nullopt;
  return "allows only " + size + " bytes, so most keys would be evicted; for mebibytes write " + size + "MiB, or give the size in KiB if so little is meant";
}

std::optional<std::string> take_shares(const std::string& value, node_options& options) {
  std::istringstream parts(value);
  for (std::string part; std::getline(parts, part, ',');) {
    const auto equals = part.rfind('=');
    const auto prefix = trim(part.substr(0, equals));
    const auto bytes = equals == std::string::npos ? 0 : parse_bytes(trim(part.substr(equals + 1))).value_or(0);
    if (prefix.empty() || bytes == 0) return "has '" + part + "', which is not a share; give a prefix and a size, such as redis100:=64MiB";
    if (std::ranges::any_of(options.ephemeral_shares, [&](const auto& share) { return share.first == prefix; }))
      return "has the prefix '" + prefix + "' twice; give it one size";
    options.ephemeral_shares.emplace_back(prefix, bytes);
    if (auto doubt = doubt_cache_size(trim(part.substr(equals + 1)))) return doubt;
  }
  return std::nullopt;
}

bool is_host_name(const std::string& name) {
  return !name.empty() && name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-._") == std::string::npos;
}

// As browsers write them: without a path.
bool is_origin(const std::string& origin) {
  const auto scheme = std::string_view(origin).substr(0, origin.find("://"));
  if ((scheme != "http" && scheme != "https") || scheme.size() == origin.size()) return false;
  const auto host = origin.substr(scheme.size() + 3);
  const auto colon = host.rfind(':');
  const bool has_port = colon != std::string::npos && !host.ends_with(']');
  if (has_port && !parse_endpoint(host)) return false;
  const auto name = has_port ? host.substr(0, colon) : host;
  return is_host_name(name) || (name.starts_with('[') && parse_endpoint(name + ":1"));
}

// What must fit together.
std::optional<error> check_together(node_options& options) {
  if (options.election_timeout_ms < 3 * options.heartbeat_interval_ms)
    return wrong("--election-timeout " + std::to_string(options.election_timeout_ms) + "ms is less than 3 times --heartbeat-interval " +
                 std::to_string(options.heartbeat_interval_ms) + "ms; raise the timeout, or lower the interval");
  if (options.join && options.is_initial_cluster_given)
    return wrong("--join and --initial-cluster are both given: a node either joins a cluster or forms one; give one of them");
  if (options.join && *options.join == options.listen)
    return wrong("--join and --listen are both " + options.listen.text() + "; give --join the address of another member");
  if (options.also_plain && options.certs.empty()) return wrong("--also-plain needs --certs, because all connections are plain without it; add --certs, or leave it out");
  if (!options.anonymous_user.empty() && options.certs.empty())
    return wrong("--anonymous-user needs --certs: an open node gives all rights to every client; add --certs, or leave it out");
  if (options.insecure && !options.certs.empty()) return wrong("--insecure and --certs are both given: a node is open or secured; give one of them");
  if (!options.is_initial_cluster_given) options.initial_members = {{options.node_id, options.advertise.value_or(options.listen).text()}};
  const auto self = std::find_if(options.initial_members.begin(), options.initial_members.end(),
                                 [&](const auto& member) { return member.first == options.node_id; });
  if (self == options.initial_members.end())
    return wrong("--initial-cluster does not name this node, '" + options.node_id + "'; add it, or give another --node-id");
  if (const auto address = parse_endpoint(self->second); !options.advertise && address && address->port != options.listen.port)
    return wrong("--initial-cluster says that " + options.node_id + " is at " + self->second + ", but --listen is " + options.listen.text() +
                 "; give both the same port, or say with --advertise where others reach it");
  if (options.join && options.replication_factor > 1)
    return wrong("--replication-factor does not apply to a node that joins; leave it out, and use cluster set replication-factor");
  if (options.replication_factor > options.initial_members.size())
    return wrong("--replication-factor " + std::to_string(options.replication_factor) + " is more than the cluster's " +
                 std::to_string(options.initial_members.size()) + (options.initial_members.size() == 1 ? " member" : " members") +
                 "; lower it");
  if (!options.http && !options.http_advertise.empty()) return wrong("--http-advertise needs a port to advertise, and --http is off; leave one of them out");
  if (options.redis && (options.redis == options.listen || options.redis == options.http))
    return wrong("--redis has the address of --listen or --http, " + options.redis->text() + "; give it a port of its own");
  if (options.http && *options.http == options.listen)
    return wrong("--http and --listen are both " + options.listen.text() + "; give them different ports");
  return std::nullopt;
}

result<node_options> parse(const settings& given) {
  node_options options;
  reader read(given);
  read.text("node-id", [&](const std::string& value) { return store_name(value, options.node_id); });
  read.text("listen", [&](const std::string& value) { return take_endpoint(value, options.listen); });
  read.text("advertise", [&](const std::string& value) { return take_endpoint(value, options.advertise.emplace()); });
  read.text("http", [&](const std::string& value) -> std::optional<std::string> {
    if (value != "off") return take_endpoint(value, options.http.emplace(), "4871");
    options.http.reset();
    return std::nullopt;
  });
  read.text("http-advertise", [&](const std::string& value) -> std::optional<std::string> {
    if (!is_origin(value) && !parse_endpoint(value)) return "is not HOST:PORT, with or without http:// or https:// in front, such as https://n1.example:4871";
    options.http_advertise = value;
    return std::nullopt;
  });
  read.text("redis", [&](const std::string& value) { return value != "off" ? take_endpoint(value, options.redis.emplace(), "6379") : std::nullopt; });
  options.redis_lua = options.redis.has_value();
  read.choice<bool>("redis-lua", options.redis_lua, {{"on", true}, {"off", false}});
  read.text("etcd-version", [&](const std::string& value) -> std::optional<std::string> {
    const bool is_release = value.starts_with("3.") && value.size() <= 12 && std::ranges::count(value, '.') == 2 && !value.ends_with('.') &&
                            value.find("..") == std::string::npos && value.find_first_not_of("0123456789.") == std::string::npos;
    if (!is_release) return "is not a release of etcd 3; give three numbers, such as 3.5.24";
    options.etcd_version = value;
    return std::nullopt;
  });
  read.choice<http_service>("http-serves", options.http_serves,
                            {{"auto", http_service::by_protection}, {"all", http_service::everything}, {"status", http_service::state}});
  read.text("http-origins", [&](const std::string& value) {
    return take_list(value, options.http_origins, is_origin, "origin such as https://console.example or http://10.0.0.1:8080");
  });
  read.text("http-names", [&](const std::string& value) { return take_list(value, options.http_names, is_host_name, "host name; leave out the port"); });
  read.directory("data-dir", options.data_dir);
  read.text("initial-cluster", [&](const std::string& value) { return take_members(value, options); });
  constexpr std::uint64_t many = std::numeric_limits<std::int64_t>::max();
  read.number("partitions", options.partitions, 1, routing::partitions_max);
  read.number("replication-factor", options.replication_factor, 1, 9);
  read.time("heartbeat-interval", options.heartbeat_interval_ms, 1, 10'000);
  read.time("election-timeout", options.election_timeout_ms, 10, 60'000);
  read.choice<config::read_mode>("read-mode", options.read_mode, {{"lease", config::read_mode::lease}, {"read-index", config::read_mode::read_index}});
  read.choice<bool>("logs", options.shares_log, {{"own", false}, {"shared", true}});
  read.size("max-value-size", options.max_value_size, 1, 16u << 20);
  read.number("history-max-revisions", options.history_max_revisions, 0, many);
  read.text("history-max-age", why_age_needs_unit);
  read.time("history-max-age", options.history_max_age_ms, 0, many);
  read.size("ephemeral-max-bytes", options.ephemeral_max_bytes, 1, many);
  read.text("ephemeral-max-bytes", doubt_cache_size);
  options.is_ephemeral_max_given = read.has("ephemeral-max-bytes");
  read.text("ephemeral-shares", [&](const std::string& value) { return take_shares(value, options); });
  read.text("memory", [&](const std::string& value) -> std::optional<std::string> {
    options.memory_bytes = parse_bytes(value).value_or(0);
    if (options.memory_bytes >= memory_bytes_min && options.memory_bytes <= many) return std::nullopt;
    return std::string(parse_bytes(value) ? "is not a size of at least 256MiB; give one" : "is not a size; give a whole number with a unit,") +
           " such as 1536MiB or 2GiB";
  });
  read.size("disk-reserve", options.disk_reserve_bytes, routing::reserve_min, many);
  read.time("file-check-interval", options.file_check_interval_ms, 0, std::uint64_t{365} * 86'400'000);
  read.number("partition-threads", options.partition_threads, 0, 256);
  read.text("join", [&](const std::string& value) { return take_endpoint(value, options.join.emplace()); });
  read.text("zone", [&](const std::string& value) { return store_name(value, options.zone); });
  read.text("former-zone", [&](const std::string& value) { return store_name(value, options.former_zone); });
  read.choice<bool>("rejoin", options.rejoin, {{"true", true}, {"false", false}});
  read.choice<bool>("first-start", options.first_start, {{"true", true}, {"false", false}});
  read.choice<bool>("invited", options.invited, {{"true", true}, {"false", false}});
  read.choice<bool>("rescue", options.rescue, {{"true", true}, {"false", false}});
  read.directory("certs", options.certs);
  read.choice<bool>("also-plain", options.also_plain, {{"true", true}, {"false", false}});
  read.text("anonymous-user", [&](const std::string& value) -> std::optional<std::string> {
    if (!routing::is_node_name(value) || std::ranges::any_of(value, [](char c) { return c >= 'A' && c <= 'Z'; }))
      return "is not a name of 1 to 64 lower-case letters, digits, '-', '_' or '.'";
    if (value == "admin") return "would give all rights to every caller; name another user, and grant it what such callers need";
    options.anonymous_user = value;
    return std::nullopt;
  });
  read.choice<bool>("insecure", options.insecure, {{"true", true}, {"false", false}});
  read.directory("audit-log", options.audit_log);
  read.choice<bool>("audit-writes", options.audit_writes, {{"true", true}, {"false", false}});
  std::vector<std::pair<std::string, std::string>> levels;
  for (const auto* level : {"trace", "debug", "info", "warn", "error", "off"}) levels.emplace_back(level, level);
  read.choice<std::string>("log-level", options.log_level, levels);
  read.choice<config::log_format>("log-format", options.log_format, {{"text", config::log_format::text}, {"json", config::log_format::json}});
  if (read.failure()) return *read.failure();
  if (auto failure = check_together(options)) return std::move(*failure);
  options.inherited.push_back("--http " + (options.http ? options.http->text() : "off"));
  if (options.redis) options.inherited.push_back("--redis " + options.redis->text());
  for (const auto& [name, one] : given)
    if (std::ranges::contains(inherited_names, name) && one.value != "false") options.inherited.push_back("--" + name + (one.value == "true" ? "" : ' ' + one.value));
  return options;
}

result<node_options> parse_temporary(const settings& given) {
  for (const auto* name : {"data-dir", "config", "initial-cluster", "join", "rejoin", "rescue", "advertise", "http-advertise"})
    if (given.contains(name)) return wrong("--temporary starts a new node that runs alone, so it takes no --" + std::string(name) + "; leave one of them out");
  // These ports are replaced below, and differ from any that is given.
  auto with_ports = given;
  with_ports.insert({{"listen", {"127.0.0.1:1", "--listen"}}, {"http", {"127.0.0.1:2", "--http"}}});
  const auto redis = with_ports.find("redis");
  const bool is_redis_port_free = redis != with_ports.end() && redis->second.value.ends_with(":0");
  if (is_redis_port_free) redis->second.value.back() = '3';
  auto options = parse(with_ports);
  if (!options) return options;
  for (const auto& address : {options->listen, options->http.value_or(options->listen), options->redis.value_or(options->listen)})
    if (address.host != "127.0.0.1" && address.host != "::1")
      return wrong("--temporary listens only on loopback, not on " + address.text() + "; give 127.0.0.1 or [::1], or leave the address out");
  options->is_temporary = true;
  if (options->disk_reserve_bytes == 0) options->disk_reserve_bytes = routing::temporary_reserve;
  if (!given.contains("listen")) options->listen.port = 0;
  if (!given.contains("http")) options->http->port = 0;
  if (is_redis_port_free) options->redis->port = 0;
  return options;
}

}  // namespace

std::vector<std::string> common_options(const node_options& options) {
  const node_options usual;
  const auto time = [](std::uint32_t ms) { return ms % 1000 == 0 ? std::to_string(ms / 1000) + 's' : std::to_string(ms) + "ms"; };
  constexpr std::size_t mib = 1 << 20;
  const auto size = options.max_value_size;
  std::vector<std::string> found;
  if (options.election_timeout_ms != usual.election_timeout_ms) found.push_back("--election-timeout " + time(options.election_timeout_ms));
  if (options.heartbeat_interval_ms != usual.heartbeat_interval_ms) found.push_back("--heartbeat-interval " + time(options.heartbeat_interval_ms));
  if (!options.shares_log) found.emplace_back("--logs own");
  if (size != usual.max_value_size) found.push_back("--max-value-size " + (size % mib == 0 ? std::to_string(size / mib) + "MiB" : std::to_string(size)));
  return found;
}

result<configuration> configuration_of(const std::map<std::string, std::string>& invited, int argc, const char* const* argv) {
  auto merged = read_command_line(argc, argv);
  if (!merged) return merged.error();
  for (const auto& [name, value] : invited) merged->try_emplace(name, value, "the invitation's " + name);
  std::string text = "# Written by kahuna-node setup. kahuna-node --help lists all options.\n";
  for (auto& [name, one] : *merged) {
    if (!option_names().contains(name) || is_for_command_line(name) || name == "config" || name == "rescue")
      return wrong(one.origin + " cannot be written into a configuration; leave it out");
    // The node may be started in any folder.
    if ((name == "data-dir" || name == "certs" || name == "audit-log") && !one.value.empty() && !one.value.starts_with('~'))
      one.value = std::filesystem::absolute(one.value).lexically_normal();
    const auto line = line_of_setting(name, one.value);
    if (!line) return wrong(one.origin + " has characters that a configuration file cannot hold; give another value");
    text += *line;
  }
  auto options = parse(*merged);
  if (!options) return options.error();
  return configuration{std::move(text), std::move(*options)};
}

result<std::variant<information, node_options>> load_node_options(int argc, const char* const* argv, const char* const* environment) {
  using outcome = std::variant<information, node_options>;
  auto merged = read_command_line(argc, argv);
  if (!merged) return merged.error();
  if (merged->contains("help")) {
    std::ostringstream text;
    text << "kahuna-node runs one node of a Kahuna cluster. It reads each option from the\n"
            "command line, the environment (as in KAHUNA_DATA_DIR) or the file named by\n"
            "--config, in that order. Times and sizes have units, as in 300ms, 7d or 2MiB.\n\n"
            "kahuna-node setup [DIR] [--no-start] [options] < INVITATION installs and starts\n"
            "a node that kahuna-cli cluster create, add or replace has invited. With DIR, its\n"
            "configuration, certificates and data go into that folder.\n\n"
         << describe_options();
    return outcome(information{text.str()});
  }
  if (merged->contains("version")) return outcome(information{std::string("kahuna-node ") + version + '\n'});
  // The variables of a terminal are meant for another node, or for kahuna-cli.
  if (merged->contains("temporary")) {
    auto options = parse_temporary(*merged);
    if (!options) return options.error();
    return outcome(std::move(*options));
  }
  // What is there already wins over what comes later.
  merged->merge(read_environment(environment));
  if (auto refusal = refuse_misspelt(environment, *merged)) return std::move(*refusal);
  std::string empty_config;
  if (const auto file = merged->find("config"); file != merged->end()) {
    auto from_file = read_file(file->second.value);
    if (!from_file) return from_file.error();
    if (from_file->empty()) empty_config = file->second.value;
    merged->merge(std::move(*from_file));
  }
  auto options = parse(*merged);
  if (!options) return options.error();
  options->empty_config = std::move(empty_config);
  return outcome(std::move(*options));
}

}  // namespace kahuna::config
