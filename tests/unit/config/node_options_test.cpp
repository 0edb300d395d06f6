#define CAF_SUITE node_options
#include "caf/test/unit_test.hpp"

#include <array>
#include <fstream>
#include <filesystem>

#include "config/node_options.hpp"
#include "config/version.hpp"
#include "tests/support/environment_setting.hpp"
#include "tests/support/process.hpp"

using namespace kahuna;
using namespace kahuna::config;

namespace {

using arguments = std::vector<std::string>;

result<std::variant<information, node_options>> load(const arguments& command_line, const arguments& environment = {}) {
  std::vector<const char*> argv{"kahuna-node"};
  for (const auto& argument : command_line) argv.push_back(argument.c_str());
  std::vector<const char*> variables;
  for (const auto& variable : environment) variables.push_back(variable.c_str());
  variables.push_back(nullptr);
  return load_node_options(static_cast<int>(argv.size()), argv.data(), variables.data());
}

node_options options_of(const arguments& command_line, const arguments& environment = {}) {
  const auto loaded = load(command_line, environment);
  if (!loaded) CAF_FAIL(loaded.error().message);
  return std::get<node_options>(*loaded);
}

// That it is refused, in one line that holds all of these.
void check_refused(const arguments& command_line, const std::vector<std::string>& named, const arguments& environment = {}) {
  const auto loaded = load(command_line, environment);
  CAF_REQUIRE(!loaded);
  CAF_CHECK(loaded.error().code == errc::invalid_argument);
  CAF_CHECK(loaded.error().message.find('\n') == std::string::npos);
  for (const auto& text : named)
    if (loaded.error().message.find(text) == std::string::npos) CAF_ERROR("'" << text << "' is not in: " << loaded.error().message);
}

std::string write_file(const kahuna::testing::temporary_directory& directory, const std::string& text) {
  const auto path = (directory.path() / "node.conf").string();
  std::ofstream(path) << text;
  return path;
}

}  // namespace

CAF_TEST(without options the defaults of config/kahuna-node.conf hold) {
  const auto options = options_of({});
  CAF_CHECK_EQUAL(options.node_id, "n1");
  CAF_CHECK_EQUAL(options.listen.text(), "127.0.0.1:4870");
  CAF_CHECK_EQUAL(options.http->text(), "127.0.0.1:4871");
  CAF_CHECK_EQUAL(options.data_dir, "./kahuna-data");
  CAF_CHECK((options.initial_members == std::vector<std::pair<std::string, std::string>>{{"n1", "127.0.0.1:4870"}}));
  CAF_CHECK(!options.is_initial_cluster_given);
  CAF_CHECK_EQUAL(options.partitions, 16u);
  CAF_CHECK_EQUAL(options.heartbeat_interval_ms, 50u);
  CAF_CHECK_EQUAL(options.election_timeout_ms, 300u);
  CAF_CHECK(options.read_mode == config::read_mode::read_index);
  CAF_CHECK(options.shares_log);
  CAF_CHECK_EQUAL(options.max_value_size, 1048576u);
  CAF_CHECK_EQUAL(options.ephemeral_max_bytes, std::size_t{256} << 20);
  CAF_CHECK(!options.partition_threads);
  CAF_CHECK(!options.rejoin);
  CAF_CHECK_EQUAL(options.log_level, "info");
}

CAF_TEST(every option can be given) {
  const auto options = options_of({"--node-id", "n2", "--listen=0.0.0.0:5000", "--http", "off", "--data-dir", "/d", "--initial-cluster",
                                   "n1=h1:4870,n2=h2:5000,n3=[::1]:4870", "--partitions", "8", "--replication-factor", "2",
                                   "--heartbeat-interval", "20ms", "--election-timeout", "200ms", "--read-mode", "lease", "--logs", "own",
                                   "--max-value-size", "16777216", "--history-max-revisions", "5", "--history-max-age", "1000ms",
                                   "--ephemeral-max-bytes", "2 GiB", "--partition-threads", "0", "--rejoin", "--first-start", "--log-level", "debug",
                                   "--log-format", "json"});
  CAF_CHECK_EQUAL(options.node_id, "n2");
  CAF_CHECK_EQUAL(options.listen.text(), "0.0.0.0:5000");
  CAF_CHECK(!options.http);
  CAF_CHECK_EQUAL(options.initial_members.size(), 3u);
  CAF_CHECK_EQUAL(options.initial_members[2].second, "[::1]:4870");
  CAF_CHECK_EQUAL(options.partitions, 8u);
  CAF_CHECK_EQUAL(options.replication_factor, 2u);
  CAF_CHECK_EQUAL(options.heartbeat_interval_ms, 20u);
  CAF_CHECK(options.read_mode == config::read_mode::lease);
  CAF_CHECK(!options.shares_log);
  CAF_CHECK_EQUAL(options.max_value_size, 16777216u);
  CAF_CHECK_EQUAL(options.history_max_revisions, 5u);
  CAF_CHECK_EQUAL(options.ephemeral_max_bytes, std::size_t{2} << 30);
  CAF_CHECK(options.partition_threads == std::uint32_t{0});
  CAF_CHECK(options.rejoin && options.first_start);
  CAF_CHECK(options.log_format == log_format::json);
}

CAF_TEST(the command line wins then the environment then the file) {
  const kahuna::testing::temporary_directory directory;
  const auto file = write_file(directory, "# a comment\n\nnode-id = from-file\npartitions=4\n data-dir = /from/file \nrejoin = true\n");
  const arguments environment{"KAHUNA_NODE_ID=from-environment", "KAHUNA_PARTITIONS=5", "KAHUNA_SOMETHING_ELSE=1", "HOME=/"};
  auto options = options_of({"--config", file, "--node-id", "from-command-line"}, environment);
  CAF_CHECK_EQUAL(options.node_id, "from-command-line");
  CAF_CHECK_EQUAL(options.partitions, 5u);
  CAF_CHECK_EQUAL(options.data_dir, "/from/file");
  CAF_CHECK(options.rejoin);
  options = options_of({}, {"KAHUNA_CONFIG=" + file});
  CAF_CHECK_EQUAL(options.node_id, "from-file");
}

CAF_TEST(a doubtful time is refused) {
  for (const auto& [time, advice] : {std::pair{"6M", "min"}, {"604800", "604800s"}}) {
    const auto refused = load({"--history-max-age", time});
    CAF_REQUIRE(!refused.has_value());
    CAF_CHECK(refused.error().message.starts_with("--history-max-age: '" + std::string(time) + "' "));
    CAF_CHECK(refused.error().message.contains(advice));
  }
  CAF_CHECK_EQUAL(options_of({"--history-max-age", "7 days", "--file-check-interval", "90min"}).history_max_age_ms, 604'800'000u);
}

CAF_TEST(a tiny memory for ephemeral keys needs a unit) {
  for (const auto& [name, size] : {std::pair{"--ephemeral-max-bytes", "256"}, {"--ephemeral-shares", "a/=1MiB,b/=256"}}) {
    const auto refused = load({name, size});
    CAF_REQUIRE(!refused.has_value());
    CAF_CHECK(refused.error().message.starts_with(name) && refused.error().message.contains("write 256MiB"));
  }
  CAF_CHECK_EQUAL(options_of({"--ephemeral-max-bytes", "268435456", "--ephemeral-shares", "a/=1KiB"}).ephemeral_shares.size(), 1u);
}

CAF_TEST(numbers are whole and within their range) {
  for (const auto* wrong : {"", "x", "1x", "-1", "1.5", "0", "4097", "99999999999999999999999"})
    check_refused({"--partitions", wrong}, {"--partitions", "1 to 4096"});
  check_refused({"--history-max-age", "7"}, {"--history-max-age", "write 7d"});
  check_refused({"--max-value-size", "16777217"}, {"--max-value-size", "16777216"});
  check_refused({"--ephemeral-max-bytes", "12 potatoes"}, {"--ephemeral-max-bytes"});
  check_refused({"--ephemeral-max-bytes", "99999999999999GiB"}, {"--ephemeral-max-bytes"});
}

CAF_TEST(shares of ephemeral memory have a prefix and a size) {
  const decltype(node_options::ephemeral_shares) expected{{"redis100:", 64 << 20}, {"A=b/", 1024}};
  CAF_CHECK(options_of({"--ephemeral-shares", "redis100:=64MiB, A=b/ = 1KiB"}).ephemeral_shares == expected);
  for (const auto* wrong : {"a", "a=", "=1MiB", "a=0", "a=much", "a=1MiB,,b=1MiB"})
    check_refused({"--ephemeral-shares", wrong}, {"--ephemeral-shares", "not a share"});
  check_refused({"--ephemeral-shares", "a=1MiB,a=2MiB"}, {"--ephemeral-shares", "twice"});
}

CAF_TEST(what is wrong is named with where it stands) {
  const kahuna::testing::temporary_directory directory;
  check_refused({"--no-such", "1"}, {"no-such"});
  check_refused({"--part", "4"}, {"part"});  // no guessing
  for (const auto* argument : {"--no%original_token%", "--no%original_token%=", "--=%original_token%"})  // Boost's own placeholder
    check_refused({argument}, {"unrecognised option '--"});
  check_refused({"stray"}, {"--help"});
  check_refused({"--partitions", "4", "--partitions", "5"}, {"--partitions", "2 times"});
  check_refused({"--partitions"}, {"partitions"});
  check_refused({}, {"KAHUNA_PARTITIONS", "many"}, {"KAHUNA_PARTITIONS=many"});
  check_refused({"--config", write_file(directory, "a = 1\n")}, {"line 1", "'a'"});
  check_refused({"--config", write_file(directory, "\npartitions\n")}, {"line 2"});
  check_refused({"--config", write_file(directory, "partitions = 4\npartitions = 5\n")}, {"line 2", "twice"});
  check_refused({"--config", write_file(directory, "partitions = many\n")}, {"line 1", "many"});
  check_refused({"--config", "/no/such/file"}, {"/no/such/file"});
  check_refused({"--read-mode", "stale"}, {"--read-mode", "lease", "read-index"});
  check_refused({"--log-level", "loud"}, {"--log-level", "warn"});
  check_refused({"--node-id", "a b"}, {"--node-id"});
  check_refused({"--listen", "nowhere"}, {"--listen", "HOST:PORT"});
  check_refused({"--listen", "h:0"}, {"--listen"});
  check_refused({"--listen", "h:65536"}, {"--listen"});
  check_refused({"--http", "on"}, {"--http"});
}

CAF_TEST(what does not fit together is refused) {
  check_refused({"--heartbeat-interval", "150ms"}, {"--election-timeout", "--heartbeat-interval"});
  check_refused({"--replication-factor", "2"}, {"--replication-factor", "1 member"});
  check_refused({"--join", "h1:4870", "--replication-factor", "3"}, {"a node that joins", "cluster set replication-factor"});
  check_refused({"--initial-cluster", "n2=h:1"}, {"--initial-cluster", "n1"});
  check_refused({"--initial-cluster", "n1=127.0.0.1:4871"}, {"--initial-cluster", "--listen"});
  check_refused({"--initial-cluster", "n1=h:4870,n1=h:2"}, {"n1", "twice"});
  check_refused({"--initial-cluster", "n1=h:4870,n2=h:4870"}, {"h:4870", "twice"});
  check_refused({"--initial-cluster", "n1=h:4870,"}, {"--initial-cluster"});
  check_refused({"--initial-cluster", "n1"}, {"--initial-cluster", "NAME=HOST:PORT"});
  check_refused({"--initial-cluster", ""}, {"--initial-cluster"});
  check_refused({"--http", "127.0.0.1:4870"}, {"--http", "--listen"});
}

CAF_TEST(a file is read as people save it) {
  const kahuna::testing::temporary_directory directory;
  const std::string clean = "node-id = n7\nlog-level = debug\nelection-timeout = 400ms\nmax-value-size = 2097152\nhistory-max-age = 7d\n";
  const auto check_same = [&](const std::string& text) {
    const auto options = options_of({"--config", write_file(directory, text)});
    CAF_CHECK_EQUAL(options.node_id, "n7");
    CAF_CHECK_EQUAL(options.log_level, "debug");
    CAF_CHECK_EQUAL(options.election_timeout_ms, 400u);
    CAF_CHECK_EQUAL(options.max_value_size, 2097152u);
    CAF_CHECK_EQUAL(options.history_max_age_ms, 604800000u);
  };
  check_same(clean);
  check_same("\xef\xbb\xbf" + clean);
  for (const std::string end : {"\r\n", "\r"}) {
    std::string text;
    for (const char c : clean) text += c == '\n' ? end : std::string(1, c);
    if (end == "\r") check_refused({"--config", write_file(directory, "# a remark" + end + text)}, {"carriage return"});
    else check_same("# a remark" + end + text);
  }
  check_same("; a remark\nNODE_ID = \"n7\"  # its name\nlog_level = DEBUG # more\nelection-timeout = '400ms'\nmax-value-size = 2 mb\nhistory-max-age=7d");
  check_same("node-id =\xc2\xa0n7\xc2\xa0\n" + clean.substr(clean.find('\n') + 1));
  for (const bool is_little : {true, false}) {
    std::string text = is_little ? "\xff\xfe" : "\xfe\xff";
    for (const char c : clean) text += is_little ? std::string{c, '\0'} : std::string{'\0', c};
    for (const auto& saved : {text, text.substr(2)}) check_refused({"--config", write_file(directory, saved)}, {"is not UTF-8 text; save it as UTF-8"});
  }
  check_refused({"--config", write_file(directory, "data-dir = Z\xfcrich\n")}, {"is not UTF-8 text"});
  check_refused({"--config", write_file(directory, "node-id = \"n7\n")}, {"line 1", "no end"});
  check_refused({"--config", write_file(directory, "node-id = \"n7\" n8\n")}, {"line 1", "n8"});
  check_refused({"--config", write_file(directory, "node-id = \xe2\x80\x9cn7\xe2\x80\x9d\n")}, {"line 1", "typographic"});
  check_refused({"--config", write_file(directory, "[node]\nnode-id = n7\n")}, {"line 1", "sections"});
  check_refused({"--config", write_file(directory, "data-dir = /d // the disk\n")}, {"line 1", "comment begins with #"});
  check_refused({"--config", write_file(directory, "data-dir = /d;\n")}, {"line 1", "';'"});
  check_refused({"--config", write_file(directory, "name = n7\n")}, {"line 1", "did you mean node-id?"});
  check_refused({"--config", write_file(directory, "log-level = info.\n")}, {"line 1", "remove the period"});
  check_refused({"--config", write_file(directory, "log-level =\n")}, {"line 1", "the value is empty"});
  check_refused({"--config", write_file(directory, "log-level = \xef\xbd\x89nfo\n")}, {"line 1", "full-width"});
}

CAF_TEST(a directory is the one that was meant) {
  const kahuna::testing::temporary_directory directory;
  const kahuna::testing::environment_setting home("HOME", "/home/somebody");
  const auto of_line = [&](const std::string& value) { return options_of({"--config", write_file(directory, "data-dir = " + value + "\n")}).data_dir; };
  CAF_CHECK_EQUAL(of_line("\"/disks/one two\""), "/disks/one two");
  CAF_CHECK_EQUAL(of_line("/disks/one   # the big one"), "/disks/one");
  CAF_CHECK_EQUAL(of_line("/disks/a#b"), "/disks/a#b");
  CAF_CHECK_EQUAL(of_line("~/kahuna"), "/home/somebody/kahuna");
  CAF_CHECK_EQUAL(options_of({"--data-dir=~/kahuna"}).data_dir, "/home/somebody/kahuna");
  check_refused({"--data-dir", "$HOME/kahuna"}, {"--data-dir", "~/"});
  // What the first release has stored under the name as it is written is not left behind.
  const auto literal = (directory.path() / "data # big").string();
  std::filesystem::create_directory(literal);
  check_refused({"--config", write_file(directory, "data-dir = " + literal + "\n")}, {"line 1", "move that there"});
  std::filesystem::create_directory(directory.path() / "data");
  CAF_CHECK_EQUAL(of_line(literal), (directory.path() / "data").string());
}

CAF_TEST(a file that sets nothing is told of) {
  const kahuna::testing::temporary_directory directory;
  for (const std::string text : {"", "# node-id = n7\n\n"}) {
    const auto path = write_file(directory, text);
    CAF_CHECK_EQUAL(options_of({"--config", path}).empty_config, path);
  }
  CAF_CHECK_EQUAL(options_of({"--config", write_file(directory, "node-id = n7\n")}).empty_config, "");
}

CAF_TEST(a slip is met with a guess) {
  check_refused({"--data_dir", "/d"}, {"data_dir", "did you mean --data-dir?"});
  check_refused({"--nodeid", "n2"}, {"did you mean --node-id?"});
  check_refused({"--listen-client-urls", "x"}, {"did you mean --listen?"});
  check_refused({"--node-id", "n2", "some.conf"}, {"'some.conf'", "--config"});
  check_refused({"-data-dir", "x"}, {"'-data-dir'", "two dashes"});
}

CAF_TEST(a variable that is nearly an option is refused) {
  check_refused({}, {"KAHUNA_DATADIR is not a setting; rename it to KAHUNA_DATA_DIR, or unset it"}, {"KAHUNA_DATADIR=/d"});
  check_refused({}, {"KAHUNA_CERT ", "KAHUNA_CERTS"}, {"KAHUNA_CERT=/c"});
  check_refused({}, {"KAHUNA_LISTN", "KAHUNA_LISTEN"}, {"KAHUNA_LISTN=h:1", "KAHUNA_NAME=n2"});
  check_refused({}, {"KAHUNA_NAME", "KAHUNA_NODE_ID"}, {"KAHUNA_NAME=n2"});
  check_refused({}, {"KAHUNA_PORT", "KAHUNA_LISTEN"}, {"KAHUNA_PORT=5000"});
  // The value may be given on, under the right name.
  CAF_CHECK_EQUAL(options_of({"--data-dir", "/d"}, {"KAHUNA_DATADIR=/d"}).data_dir, "/d");
  CAF_CHECK_EQUAL(options_of({}, {"KAHUNA_DATADIR=/d", "KAHUNA_DATA_DIR=/d"}).data_dir, "/d");
  // The cause of another error is named first.
  check_refused({}, {"KAHUNA_NODEID", "KAHUNA_NODE_ID"}, {"KAHUNA_INITIAL_CLUSTER=n2=127.0.0.1:4870", "KAHUNA_NODEID=n2"});
}

CAF_TEST(variables with another purpose are left alone) {
  // By Kubernetes, for services called kahuna, kahuna-http and kahuna-data; by Docker.
  arguments environment{"KAHUNA_SERVICE_HOST=10.0.0.1", "KAHUNA_SERVICE_PORT=4870", "KAHUNA_SERVICE_PORT_CLIENT=4870",
                        "KAHUNA_SERVICE_PORT_HTTP=4871", "KAHUNA_PORT=tcp://10.0.0.1:4870", "KAHUNA_NAME=/web/kahuna"};
  for (const std::string service : {"KAHUNA", "KAHUNA_HTTP", "KAHUNA_DATA"}) {
    environment.push_back(service + "_PORT_4870_TCP=tcp://10.0.0.1:4870");
    for (const std::string end : {"PROTO=tcp", "PORT=4870", "ADDR=10.0.0.1"}) environment.push_back(service + "_PORT_4870_TCP_" + end);
  }
  for (const std::string service : {"KAHUNA_HTTP", "KAHUNA_DATA"})
    for (const std::string end : {"SERVICE_HOST=10.0.0.1", "SERVICE_PORT=4870", "PORT=tcp://10.0.0.1:4870"})
      environment.push_back(service + "_" + end);
  // Of kahuna-cli, of the programs that it runs, and of tests.
  for (const std::string name :
       {"CONNECT", "CERTS", "USER", "CHECK", "PASSWORD", "PASSWORD_FILE", "NEW_PASSWORD_FILE", "PAGER", "HISTORY", "FORMAT", "TIMEOUT",
        "TOKEN", "LOCK", "CHANGE", "KEY", "REVISION", "VALUE", "VERSION", "HELP", "FULL", "SEED", "REWRITE", "FAULT_POINT", "PLANTED_BUG",
        "HISTORY_HELD_MS", "TRIAL_GROWTH", "SIM_SEED", "SIM_SEEDS", "OLD_BIN", "OLD_BIN_2", "WATCH_SECONDS", "LOCK_ROUNDS", "HANDSHAKES"})
    environment.push_back("KAHUNA_" + name + "=/tmp/1");
  if (const auto loaded = load({}, environment); !loaded) CAF_ERROR(loaded.error().message);
}

CAF_TEST(help and version are information) {
  const auto help = load({"--help"});
  CAF_REQUIRE(std::holds_alternative<information>(*help));
  CAF_CHECK(std::get<information>(*help).text.find("--initial-cluster") != std::string::npos);
  const auto said = load({"--version"});
  CAF_CHECK_EQUAL(std::get<information>(*said).text, std::string("kahuna-node ") + KAHUNA_PROJECT_VERSION + "\n");
}

CAF_TEST(the example files can be started with) {
  const std::filesystem::path folder = KAHUNA_SOURCE_DIR "/config";
  std::size_t files = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(folder)) {
    if (entry.path().extension() != ".conf") continue;
    ++files;
    const auto options = options_of({"--config", entry.path().string()});
    if (entry.path().parent_path() != folder) CAF_CHECK_EQUAL(options.initial_members.size(), 3u);
  }
  CAF_CHECK_EQUAL(files, 4u);
}

CAF_TEST(the http port serves what it is told to for those that are named) {
  CAF_CHECK(options_of({}).http_serves == http_service::by_protection);
  const auto options = options_of({"--http-serves", "all", "--http-origins", "https://Console.example, http://[::1]:8080,http://n1:80",
                                   "--http-names=kahuna.example,k"});
  CAF_CHECK(options.http_serves == http_service::everything);
  CAF_CHECK((options.http_origins == std::vector<std::string>{"https://console.example", "http://[::1]:8080", "http://n1:80"}));
  CAF_CHECK((options.http_names == std::vector<std::string>{"kahuna.example", "k"}));
  CAF_CHECK(options_of({"--http-serves", "status"}).http_serves == http_service::state);
  check_refused({"--http-serves", "some"}, {"--http-serves", "auto, all, status"});
  for (const std::string wrong : {"console.example", "https://console.example/", "https://", "ftp://a", "https://a:b", "https://a,", "*", "null"})
    check_refused({"--http-origins", wrong}, {"--http-origins", "origin such as"});
  for (const std::string right : {"n1.example:4871", "https://n1.example", "http://[::1]:80"})
    CAF_CHECK_EQUAL(options_of({"--http-advertise", right}).http_advertise, right);
  for (const std::string wrong : {"n1.example", "https://n1.example/", "ftp://n1.example:21", ""})
    check_refused({"--http-advertise", wrong}, {"--http-advertise", "is not HOST:PORT"});
  check_refused({"--http", "off", "--http-advertise", "n1.example:4871"}, {"--http-advertise", "--http is off"});
  for (const std::string wrong : {"n1:4871", "", "a,,b", "a b"}) check_refused({"--http-names", wrong}, {"--http-names", "leave out the port"});
}

CAF_TEST(a node is open or secured and says which) {
  CAF_CHECK_EQUAL(options_of({}).certs, "");
  const auto secured = options_of({"--also-plain", "--certs", "/c"}, {"KAHUNA_INSECURE=false"});
  CAF_CHECK_EQUAL(secured.certs, "/c");
  CAF_CHECK(secured.also_plain && !secured.insecure);
  CAF_CHECK(options_of({"--insecure"}).insecure);
  const auto audited = options_of({"--audit-writes", "--audit-log", "/var/log/kahuna/audit"});
  CAF_CHECK(audited.audit_writes);
  CAF_CHECK_EQUAL(audited.audit_log, "/var/log/kahuna/audit");
  CAF_CHECK(!load({"--also-plain"}));
  CAF_CHECK_EQUAL(secured.anonymous_user, "");
  CAF_CHECK_EQUAL(options_of({"--certs", "/c", "--anonymous-user", "guest"}).anonymous_user, "guest");
  check_refused({"--anonymous-user", "guest"}, {"--anonymous-user", "--certs"});
  for (const std::string wrong : {"admin", "Guest", "a b"}) check_refused({"--certs", "/c", "--anonymous-user", wrong}, {"--anonymous-user"});
  CAF_CHECK(!load({"--insecure", "--certs", "/c"}));
}

CAF_TEST(the options that all nodes share are written as they can be given) {
  CAF_CHECK(common_options(options_of({"--election-timeout", "300ms"})).empty());
  const auto given =
      options_of({"--election-timeout", "2000", "--heartbeat-interval", "150ms", "--logs", "own", "--max-value-size", "2097152"});
  const arguments written{"--election-timeout 2s", "--heartbeat-interval 150ms", "--logs own", "--max-value-size 2MiB"};
  CAF_CHECK(common_options(given) == written);
  CAF_CHECK(common_options(options_of({"--max-value-size", "1000"})) == arguments{"--max-value-size 1000"});
  // Scripts append them to the command that `cluster add` prints.
  CAF_CHECK_EQUAL(options_of({"--election-timeout", "2s", "--election-timeout", "3s"}).election_timeout_ms, 3000u);
}

CAF_TEST(a wrong time is answered with examples and without the limit of its type) {
  check_refused({"--history-max-age", "soon"}, {"is not a time; give a whole number with a unit, such as 300ms, 5s or 7d"});
  check_refused({"--election-timeout", "2m"}, {"is not a time from 10 to 60000 ms; give"});
}

CAF_TEST(an error shows only examples that the option would take) {
  check_refused({"--election-timeout", "5ms"}, {"; give one in that range, such as 300ms or 5s"});
  check_refused({"--max-value-size", "32MiB"}, {"; give one in that range, such as 512KiB or 2MiB"});
  check_refused({"--max-value-size", "much"}, {"; give a whole number with a unit, such as 512KiB or 2MiB"});
  check_refused({"--memory", "1.5GiB"}, {"is not a size; give a whole number with a unit"});
  check_refused({"--memory", "100MiB"}, {"is not a size of at least 256MiB"});
  check_refused({"--redis", "on"}, {"e.g. 127.0.0.1:6379"});
  check_refused({"--http", "on"}, {"e.g. 127.0.0.1:4871"});
}

CAF_TEST(the short option for help is understood) {
  const std::array<const char*, 2> words{"kahuna-node", "-h"};
  const std::array<const char*, 1> no_variables{nullptr};
  const auto loaded = load_node_options(2, words.data(), no_variables.data());
  CAF_CHECK(loaded && std::holds_alternative<information>(*loaded));
}
