// Admission to a cluster with certificates, its answers to refused clients and nodes, and renewals under load.
#define CAF_SUITE system_security_certificates
#include "caf/test/unit_test.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <mutex>
#include <regex>
#include <thread>

#include "messages/connection/accepted_login.hpp"
#include "tests/support/callers/wire_client.hpp"
#include "tests/support/cluster/certificates.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;
using kahuna::messages::frame_kind;
namespace fs = std::filesystem;
namespace messages = kahuna::messages;
namespace security = kahuna::security;

namespace {

constexpr milliseconds timeout(30'000);

bool has(const std::string& text, std::string_view part) { return text.contains(part); }

// Sends a hello with this certificate, which our own clients would check first.
run_result dial_with_openssl(const std::string& endpoint, const std::string& certs, std::vector<std::string> further = {},
                             milliseconds time = timeout) {
  std::vector<std::string> command{"/usr/bin/openssl", "s_client", "-quiet", "-connect", endpoint};
  if (!certs.empty()) command.insert(command.end(), {"-cert", certs + "/tls.crt", "-key", certs + "/tls.key"});
  command.insert(command.end(), further.begin(), further.end());
  return run(command, frame_bytes(frame_kind::hello, client_hello(5)), time);
}

run_result ask(const std::string& endpoint, const std::string& certs) {
  std::vector<std::string> command{cli_program(), "-c", endpoint, "--timeout", "10000", "--get", "k"};
  if (!certs.empty()) command.insert(command.begin() + 1, {"--certs", certs});
  return run(command);
}

void check_told(const std::string& who, const run_result& asked, std::string_view words) {
  CAF_MESSAGE(who << " is told: " << asked.output << asked.error);
  CAF_CHECK_NOT_EQUAL(asked.status, 0);
  CAF_CHECK(has(asked.error, words));
}

struct stranger {
  std::string who;
  std::string certs;
  int alert;               // ends the handshake (RFC 8446, 6.2)
  std::string_view words;  // shown to the user
};

void check_strangers(const cluster& nodes, const certificates& ours) {
  const certificates others;
  const std::string admin = "URI:kahuna:user:admin";
  const std::vector<stranger> strangers{
      {"expired", ours.odd("expired", admin, -7200, -3600), 45, "has expired; renew it with kahuna-cli certs"},
      {"not yet valid", ours.odd("early", admin, 3600, 7200), 42, "is not valid yet; compare the clocks of the machines"},
      {"self-signed", ours.self_signed("alone"), 48, "is signed by no authority in ca.crt"},
      {"of another authority", others.user("admin"), 48,
       "is signed by no authority in ca.crt; both sides need certificates of the same cluster"},
      {"two URIs", ours.odd("two", admin + ",URI:kahuna:user:ann"), 40, "has several URIs"},
      {"no URI", ours.odd("none", "DNS:admin"), 40, "has no URI"},
      {"somebody else's URI", ours.odd("web", "URI:https://admin.test"), 40, "names neither a node nor a user of Kahuna"},
  };
  for (const auto& [who, certs, alert, words] : strangers) {
    const auto dialed = dial_with_openssl(nodes.endpoint(1), certs);
    const auto expected = "SSL alert number " + std::to_string(alert);
    if (!has(dialed.error, expected)) CAF_ERROR(who << ": " << dialed.error);
    CAF_CHECK(!has(dialed.output, nodes.endpoint(2)));
    check_told(who, ask(nodes.endpoint(1), certs), words);
  }
  // Without such a fault it is admitted, and gets the nodes' addresses.
  const auto good = ours.odd("good", admin);
  CAF_CHECK(eventually(timeout, [&] {
    return has(dial_with_openssl(nodes.endpoint(1), good, {}, milliseconds(1500)).output, nodes.endpoint(2));
  }));
  CAF_CHECK_EQUAL(ask(nodes.endpoint(1), good).status, 0);
  // Older TLS is always refused.
  CAF_CHECK(has(dial_with_openssl(nodes.endpoint(1), good, {"-tls1_2"}).error, "SSL alert number 70"));
  // Without a certificate only the handshake succeeds.
  const auto nobody = dial_with_openssl(nodes.endpoint(1), "");
  CAF_CHECK(has(nobody.output, messages::no_login_words));
  CAF_CHECK(!has(nobody.output, nodes.endpoint(2)));
  check_told("without a certificate", ask(nodes.endpoint(1), ours.authority_alone("nobody")),
             "tls.crt is missing; create it with kahuna-cli certs user NAME, or log in with a user and a password");
  check_told("in clear text", ask(nodes.endpoint(1), ""), "give --certs");
}

// Returns the node's answer to a member's hello with this certificate.
std::string answer_to_member(const cluster& nodes, const std::string& certs, const std::string& name) {
  wire_client asking(nodes.port(1), certs);
  const auto map = [&] {
    wire_client client(nodes.port(1), certs);
    return client.shake_hands(6) ? client.map() : kahuna::routing::partition_map{};
  }();
  messages::hello hello;
  hello.role = messages::connection_role::node;
  hello.cluster_id = map.cluster_id;
  hello.node = kahuna::routing::find_member(map, name)->id;
  hello.incarnation = 7;
  hello.election_timeout_ms = 300;
  hello.is_probe = true;
  CAF_REQUIRE(asking.say(frame_kind::hello, hello));
  const auto answer = asking.hear(timeout);
  CAF_REQUIRE(answer.has_value());
  if (answer->kind != frame_kind::refusal) return "welcome";
  return messages::decode<messages::refusal>(answer->body)->reason.message;
}

void check_node_speaks_for_itself(const cluster& nodes, const certificates& ours) {
  const auto folder = ours.folder().string();
  CAF_CHECK(has(answer_to_member(nodes, folder + "/n2", "n3"), "the certificate of node n2 is not valid for node n3"));
  CAF_CHECK(has(answer_to_member(nodes, folder + "/admin", "n3"), "the certificate of user admin is not valid for node n3"));
}

// Checks a client's error about a peer that pretends to be n1, with the certificate in `certs`.
void check_impostor(const cluster& nodes, const certificates& ours, const std::string& certs, std::string_view words) {
  wire_client client(nodes.port(1), ours.folder() / "admin");
  CAF_REQUIRE(client.say(frame_kind::hello, client_hello(8)));
  const auto welcome = client.hear(timeout);
  CAF_REQUIRE(welcome.has_value() && welcome->kind == frame_kind::welcome);

  tcp_listener door;
  const temporary_directory directory;
  const auto told = directory.path() / "told";
  process asking({cli_program(), "--certs", (ours.folder() / "admin").string(), "-c",
                  "127.0.0.1:" + std::to_string(door.port()), "--timeout", "5000", "--get", "k"},
                 {{}, told, told});
  while (asking.is_running()) {
    auto taken = door.accept(milliseconds(50));
    if (!taken) continue;
    const auto own = security::credentials::load(certs);
    CAF_REQUIRE(own.has_value());
    security::tls_channel channel(*own, security::tls_side::accepting);
    std::vector<char> sealed;
    const auto answer = frame_of_bytes(static_cast<std::uint8_t>(welcome->kind), welcome->body);
    while (const auto received = taken->receive_next(timeout)) {
      bool is_greeted = false;
      const auto failed = channel.open(*received, [&](std::string_view) { is_greeted = true; });
      sealed.clear();
      channel.seal(is_greeted ? answer : std::string_view(), sealed);
      taken->send({sealed.data(), sealed.size()});
      if (failed) break;
    }
  }
  const auto text = read_file(told);
  if (!has(text, words)) CAF_ERROR("not told that it " << words << ": " << text);
}

}  // namespace

CAF_TEST(only valid certificates of the cluster are accepted) {
  const certificates ours;
  cluster nodes;
  nodes.secure_all(ours);
  nodes.start_all_and_wait();
  // Half a handshake.
  const auto own = security::credentials::load(ours.folder() / "admin");
  CAF_REQUIRE(own.has_value());
  std::vector<char> greeting;
  security::tls_channel(*own, security::tls_side::dialing).seal({}, greeting);
  tcp_socket half(nodes.port(1)), silent(nodes.port(1));
  CAF_REQUIRE(half.send({greeting.data(), greeting.size() / 2}));

  check_strangers(nodes, ours);
  check_node_speaks_for_itself(nodes, ours);
  ours.user("ann");
  check_impostor(nodes, ours, ours.folder() / "ann", "the certificate belongs to user ann, but only a node may answer");
  check_impostor(nodes, ours, ours.folder() / "n2", "says that it is n1, and has the certificate of node n2");

  CAF_CHECK(half.is_closed_within(time_limit(milliseconds(8000))));
  CAF_CHECK(silent.is_closed_within(time_limit(milliseconds(8000))));
  // The limit on a handshake has closed them all, and not one of the limits of 30 s.
  const auto has_logged = [&](const char* words) { return nodes.log(1).contains(words); };
  CAF_CHECK(eventually(timeout, [&] { return has_logged("no hello in time"); }));
  CAF_CHECK(!has_logged("reason=silence") && !has_logged("a frame took too long"));
  CAF_CHECK_EQUAL(nodes.run_cli(1, {"--status"}).status, 0);
}

namespace {

// Whether all bytes are TLS records, of which the last may be cut.
bool is_tls(std::string_view bytes) {
  while (!bytes.empty()) {
    const auto byte = [&](std::size_t i) { return i < bytes.size() ? static_cast<unsigned char>(bytes[i]) : 0; };
    if (byte(0) < 20 || byte(0) > 23 || (bytes.size() > 1 && byte(1) != 3)) return false;
    bytes.remove_prefix(std::min(bytes.size(), std::size_t{5} + 256u * byte(3) + byte(4)));
  }
  return true;
}

}  // namespace

CAF_TEST(a client with certificates never sends clear text) {
  const certificates ours;
  const auto admin = ours.user("admin");
  const auto refusal = frame_bytes(frame_kind::refusal, messages::refusal{{kahuna::errc::unavailable, "speak up"}, false});
  struct conduct {
    std::string_view name;
    std::string answer;
    milliseconds silence;  // before it closes the connection
  };
  for (const auto& [name, answer, silence] :
       {conduct{"hangs up", "", milliseconds(0)}, conduct{"is silent", "", milliseconds(1000)},
        conduct{"refuses in clear text", refusal, milliseconds(200)},
        conduct{"speaks http", "HTTP/1.1 400 Bad Request\r\n\r\n", milliseconds(200)}}) {
    tcp_listener door;
    const temporary_directory directory;
    const auto told = directory.path() / "told";
    process asking({cli_program(), "--certs", admin, "-c", "127.0.0.1:" + std::to_string(door.port()), "--timeout", "3000",
                    "--set", "key", "--value", "value"},
                   {{}, told, told});
    int connections = 0, spoken = 0;
    while (asking.is_running()) {
      auto taken = door.accept(milliseconds(20));
      if (!taken) continue;
      ++connections;
      auto said = taken->receive_next(timeout).value_or("");
      // The client may time out before its first bytes.
      spoken += said.empty() ? 0 : 1;
      taken->send(answer);
      said += taken->receive_all(silence);
      if (!is_tls(said)) CAF_ERROR("to one that " << name << " it said: " << said);
    }
    CAF_MESSAGE(name << ": " << connections << " connections, " << read_file(told));
    CAF_CHECK_GREATER(spoken, 0);
    const auto ended = asking.wait(milliseconds(0));
    CAF_CHECK(ended && ended->status != 0);
  }
  // Open nodes speak no TLS either.
  cluster open({.nodes = 1, .node_arguments = {}});
  open.start_all_and_wait();
  check_told("at an open node", ask(open.endpoint(1), admin), "speak TLS; a node needs --certs for that");
}

namespace {

// The environment of pod kahuna-0 in config/kubernetes.yaml, with its certificates in `certs`.
std::vector<std::string> pod_environment(const std::string& certs) {
  const auto text = read_file(fs::path(KAHUNA_SOURCE_DIR) / "config/kubernetes.yaml");
  std::vector<std::string> variables{"KUBERNETES_SERVICE_HOST=10.0.0.1", "KAHUNA_NODE_ID=kahuna-0"};
  const std::regex given("name: (KAHUNA_[A-Z_]+), *value: \"([^\"]*)\"");
  for (std::sregex_iterator found(text.begin(), text.end(), given), end; found != end; ++found) {
    auto value = (*found)[2].str();
    if (const auto at = value.find("$(KAHUNA_NODE_ID)"); at != std::string::npos) value.replace(at, 17, "kahuna-0");
    if (value.starts_with("/certs/")) value.replace(0, 6, certs);
    variables.push_back((*found)[1].str() + "=" + value);
  }
  return variables;
}

}  // namespace

// The files belong to root and the pod's fsGroup, with the volume's defaultMode, below symbolic links. The disk is accessible
// to this group and to others.
CAF_TEST(certificates that Kubernetes mounts are taken or the message says how to mount them) {
  constexpr uid_t pod_user = 4870;
  const std::vector<std::string> as_pod_user{"/usr/bin/setpriv", "--reuid", "4870", "--regid", "4870", "--clear-groups"};
  const auto with = [](std::vector<std::string> words, const std::vector<std::string>& more) {
    words.insert(words.end(), more.begin(), more.end());
    return words;
  };
  if (::geteuid() != 0 || run(with(as_pod_user, {node_program(), "--version"})).status != 0) {
    CAF_MESSAGE("skipped: this case needs root, and programs that every user can reach");
    return;
  }
  const certificates ours;
  const temporary_directory mounted;
  const auto certs = mounted.path() / "certs", disk = mounted.path() / "disk", log = mounted.path() / "node.log";
  const auto version = certs / "..version", folder = version / "kahuna-0";
  fs::create_directories(version);
  fs::copy(ours.node("kahuna-0"), folder);
  fs::create_directory_symlink("..version", certs / "..data");
  fs::create_directory_symlink("..data/kahuna-0", certs / "kahuna-0");
  const auto hand_over = [](const fs::path& path, mode_t mode) {
    CAF_REQUIRE(::chown(path.c_str(), 0, pod_user) == 0 && ::chmod(path.c_str(), mode) == 0);
  };
  const auto mount_with = [&](mode_t mode) {
    for (const auto& file : fs::directory_iterator(folder)) hand_over(file.path(), mode);
  };
  fs::create_directory(disk);
  hand_over(disk, 02775);
  for (const auto& path : {mounted.path(), certs, version, folder}) hand_over(path, 0755);
  const auto endpoint = "127.0.0.1:" + std::to_string(free_port());
  auto node = with({"/usr/bin/env"}, pod_environment(certs));
  // Only one node here, at a free port.
  node = with(with(node, as_pod_user), {node_program(), "--listen", endpoint, "--initial-cluster", "kahuna-0=" + endpoint,
                                        "--http", "off", "--data-dir", disk});

  mount_with(0644);
  const auto refused = run(node);
  CAF_CHECK_EQUAL(refused.status, 2);
  if (!has(refused.error, "defaultMode: 0440")) CAF_ERROR("no way out is named: " << refused.error);

  mount_with(0440);
  process running(node, {{}, log, log});
  CAF_CHECK(eventually(timeout, [&] { return has(read_file(log), " ready on ") || !running.is_running(); }));
  CAF_CHECK_EQUAL(ask(endpoint, ours.user("admin")).status, 0);
  if (has(read_file(log), "open to others")) CAF_ERROR(read_file(log));
}

CAF_TEST(both sides announce the end of a connection) {
  const certificates ours;
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.secure_all(ours);
  nodes.start_all_and_wait();
  const auto admin = ours.folder() / "admin";
  wire_client client(nodes.port(1), admin);
  CAF_REQUIRE(client.shake_hands(9).has_value());
  // This connection ends first.
  CAF_CHECK_EQUAL(ask(nodes.endpoint(1), admin).status, 0);
  nodes.stop(1);
  while (client.hear(timeout)) {
  }
  CAF_CHECK_EQUAL(client.failure(), "the other side has closed the connection");
  CAF_CHECK(!has(nodes.log(1), "malformed input"));
}

namespace {

// Passes up to `bytes_max` between a client and a node, each piece after a pause, then closes both connections.
class relay {
 public:
  relay(tcp_socket client, int port, std::size_t bytes_max, milliseconds pause)
      : client_(std::move(client)), node_(port), left_(bytes_max), pause_(pause) {
    from_client_ = std::thread([this] { pass_on(client_, node_, said_); });
    from_node_ = std::thread([this] { pass_on(node_, client_, heard_); });
  }
  ~relay() { end(); }
  relay(const relay&) = delete;
  relay& operator=(const relay&) = delete;

  // Returns all that the client sent, passed on or not, once both sides have closed.
  const std::string& end() {
    if (from_client_.joinable()) from_client_.join();
    if (from_node_.joinable()) from_node_.join();
    return said_;
  }

 private:
  void pass_on(tcp_socket& from, tcp_socket& to, std::string& said) {
    while (const auto piece = from.receive_next(timeout)) {
      said += *piece;
      pause_briefly(pause_);
      const std::lock_guard guard(mutex_);
      const auto passed = std::min(left_, piece->size());
      left_ -= passed;
      to.send({piece->data(), passed});
      if (passed == piece->size()) continue;
      client_.finish_sending();
      node_.finish_sending();
    }
    to.finish_sending();
  }

  tcp_socket client_, node_;
  std::mutex mutex_;
  std::size_t left_;  // still to be passed on
  milliseconds pause_;
  std::string said_, heard_;
  std::thread from_client_, from_node_;
};

}  // namespace

CAF_TEST(a client whose handshakes are cut or delayed retries by TLS until it is admitted) {
  const certificates ours;
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.secure_all(ours);
  nodes.start_all_and_wait();
  struct conduct {
    std::string_view name;
    std::size_t first, more;  // bytes that the first connection passes, and more for each later one
    milliseconds pause;
  };
  for (const auto& [name, first, more, pause] :
       {conduct{"cuts", 0, 700, milliseconds(0)}, conduct{"delays", std::size_t{1} << 20, 0, milliseconds(200)}}) {
    tcp_listener door;
    const temporary_directory directory;
    const auto told = directory.path() / "told";
    process asking({cli_program(), "--certs", ours.folder() / "admin", "-c", "127.0.0.1:" + std::to_string(door.port()),
                    "--timeout", "30000", "--set", std::string(name), "--value", "v"},
                   {{}, told, told});
    std::deque<relay> relays;
    while (asking.is_running())
      if (auto taken = door.accept(milliseconds(10)))
        relays.emplace_back(std::move(*taken), nodes.port(1), first + more * relays.size(), pause);
    for (auto& one : relays)
      if (const auto& said = one.end(); !is_tls(said)) CAF_ERROR("to one that " << name << " it said: " << said);
    CAF_MESSAGE(name << ": " << relays.size() << " connections, " << read_file(told));
    const auto ended = asking.wait(milliseconds(0));
    CAF_CHECK(ended && ended->status == 0);
    if (more != 0) CAF_CHECK_GREATER(relays.size(), 3u);
  }
}

CAF_TEST(a node with wrong certificates does not start and says why) {
  const certificates ours, others;
  const temporary_directory directory;
  // One of two members.
  const auto listen = "127.0.0.1:" + std::to_string(free_port());
  const auto both = "n1=" + listen + ",n2=127.0.0.1:" + std::to_string(free_port());
  const auto start = [&](const std::string& certs) {
    return run({node_program(), "--node-id", "n1", "--listen", listen, "--initial-cluster", both, "--http", "off", "--data-dir",
                (directory.path() / "data").string(), "--certs", certs},
               "", timeout);
  };
  const auto check = [&](const std::string& certs, std::string_view words) {
    const auto refused = start(certs);
    CAF_MESSAGE(refused.error);
    CAF_CHECK_EQUAL(refused.status, 2);
    CAF_CHECK_EQUAL(std::count(refused.error.begin(), refused.error.end(), '\n'), 1);
    CAF_CHECK(has(refused.error, words));
  };
  const auto mine = ours.node("n1");
  check(ours.node("n2"), "belongs to node n2, but this is node n1; give --certs the folder of n1");
  check(ours.user("ann"), "belongs to user ann, but this is node n1");
  check(directory.path() / "nothing", "ca.crt: can't be read");
  fs::permissions(mine + "/tls.key", fs::perms::group_read | fs::perms::others_read, fs::perm_options::add);
  check(mine, "other users can read this key; chmod 600 " + mine + "/tls.key");
  ours.node("n1");
  replace_file(mine + "/tls.key", read_file(ours.folder() / "n2/tls.key"));
  check(mine, "belongs to another certificate than tls.crt");
  ours.node("n1");
  others.node("n1");
  replace_file(mine + "/ca.crt", others.authority());
  check(mine, "is signed by no authority in ca.crt");
  check(ours.odd("late", "URI:kahuna:node:n1", -7200, -3600), "has expired; renew it with kahuna-cli certs");
  check(ours.node_for_servers("n1"), "is made only for servers, but nodes also connect to each other");
}

namespace {

int count_of(const std::string& text, std::string_view part) {
  int count = 0;
  for (auto at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) ++count;
  return count;
}

// Nodes check their files every ten seconds.
void wait_for_renewals(const cluster& nodes, int count) {
  CAF_REQUIRE(eventually(
      timeout,
      [&] {
        for (int node = 1; node <= 3; ++node)
          if (count_of(nodes.log(node), "certificates renewed") < count) return false;
        return true;
      },
      milliseconds(50)));
}

}  // namespace

CAF_TEST(certificates and their authority are changed under load) {
  const certificates before, after;
  const std::vector<std::string> names{"n1", "n2", "n3", "admin"};
  const auto renew = [](const certificates& by, const std::string& name) {
    return name == "admin" ? by.user(name) : by.node(name);
  };
  // A leader that waits for the processor must stay leader.
  cluster nodes({.node_arguments = slow_elections});
  nodes.secure_all(before);
  // After the first step both authorities are trusted.
  for (const auto& name : names) renew(after, name);
  for (const auto& name : names) replace_file(before.folder() / name / "ca.crt", before.authority() + after.authority());
  nodes.start_all_and_wait();
  register_load load(nodes.endpoints(), {.timeout = timeout, .certs = before.folder() / "admin"});
  load.start();
  CAF_REQUIRE(load.wait_for_answers(200, timeout));
  const auto terms = nodes.settled_terms();

  // A node without its cluster, perhaps due to wrong certificates, accepts new ones too.
  const certificates awaited;
  cluster waiting;
  waiting.secure_all(awaited);
  waiting.start(1);
  CAF_REQUIRE(eventually(timeout, [&] { return has(waiting.log(1), "not ready"); }));
  // But none that would prevent its start.
  awaited.node_for_servers("n1");

  // Second step: all others are renewed, slowly, file by file.
  for (const auto& name : names) replace_file(before.folder() / name / "tls.crt", read_file(after.folder() / name / "tls.crt"));
  CAF_REQUIRE(load.wait_for_answers(200, timeout));
  for (const auto& name : names) replace_file(before.folder() / name / "tls.key", read_file(after.folder() / name / "tls.key"));
  wait_for_renewals(nodes, 1);
  CAF_REQUIRE(load.wait_for_answers(200, timeout));
  CAF_CHECK(eventually(timeout, [&] { return has(waiting.log(1), "certificates not taken"); }));
  CAF_CHECK(!has(waiting.log(1), "certificates renewed"));
  const auto status = waiting.run_cli(1, {"--status"}).output;
  if (!has(status, "made only for servers")) CAF_ERROR("status: " << status);
  awaited.node("n1");

  // Third step: the old authority and its certificates are no longer trusted.
  const auto old_user = before.user("ann");
  for (const auto& name : names) replace_file(before.folder() / name / "ca.crt", after.authority());
  wait_for_renewals(nodes, 2);
  CAF_REQUIRE(load.wait_for_answers(200, timeout));
  CAF_CHECK(nodes.settled_terms() == terms);
  CAF_CHECK(has(dial_with_openssl(nodes.endpoint(1), old_user).error, "SSL alert number 48"));
  CAF_CHECK_EQUAL(load.end_undisturbed(nodes.endpoints()), "");
  CAF_CHECK(eventually(timeout, [&] { return has(waiting.log(1), "certificates renewed"); }));
}
