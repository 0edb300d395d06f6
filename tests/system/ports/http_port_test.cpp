// The HTTP port answers whatever other clients do.
#define CAF_SUITE system_http_port
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <filesystem>

#include "messages/connection/open_files.hpp"
#include "messages/json/bytes.hpp"
#include "messages/security/scram.hpp"
#include "node/monitoring/node_door.hpp"
#include "ports/web_system.hpp"
#include "tests/support/callers/https.hpp"
#include "tests/support/cluster/certificates.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/metrics_page.hpp"
#include "tests/support/files_with.hpp"
#include "tests/support/preload/preload.hpp"
#include "tests/support/socket.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;

namespace {

cluster_options one_node() {
  cluster_options options;
  options.nodes = 1;
  return options;
}

// In clear text; 0: no answer.
int status_of(int port, const std::string& path) {
  const auto answer = http_get(port, path);
  return answer ? answer->status : 0;
}

// Probes that waited for a silent connection would take longer.
const milliseconds at_once = time_limit(kahuna::ports::connection_times().head_max * 4 / 5);

constexpr milliseconds timeout(40'000);

void check_answered(const cluster& nodes) {
  for (const std::string path : {"/health", "/ready", "/metrics", "/v1/cluster"}) {
    const auto began = steady_clock::now();
    const auto answer = http_get(nodes.http_port(1), path, timeout);
    const auto took = elapsed_ms(began, steady_clock::now());
    CAF_MESSAGE(path << " after " << took << " ms");
    if (!answer) CAF_MESSAGE(nodes.log(1));
    CAF_REQUIRE(answer.has_value());
    CAF_CHECK_EQUAL(answer->status, 200);
    CAF_CHECK_LESS(took, static_cast<double>(at_once.count()));
  }
}

// A node's server, at an address that it does not take for loopback.
struct https_port {
  explicit https_port(const std::string& folder, bool is_plain_allowed = false) {
    kahuna::access::access_record record;
    for (const std::string name : {"ann", "bob"}) {
      kahuna::access::user one;
      one.name = name;
      if (name == "ann") one.grants.push_back({kahuna::access::right::observe});
      one.login = kahuna::security::verifier_of_secret(secret);
      record.users.push_back(std::move(one));
    }
    record.users.emplace_back().name = "pat";
    record.users.back().login = *kahuna::security::make_verifier(password);
    auto opened = kahuna::security::certificate_files::open(folder);
    CAF_REQUIRE(opened.has_value());
    files = *opened;
    auto listening = kahuna::messages::listen_on("127.0.0.1", static_cast<std::uint16_t>(port));
    CAF_REQUIRE(listening.has_value());
    for (auto& listener : *listening) listener.is_loopback = false;
    const auto users = std::make_shared<kahuna::actors::shared_access_record>(record);
    users->note_compared();
    kahuna::node::node_door_sources sources;
    sources.self = kahuna::node_id{1};
    sources.status = [] { return std::optional(kahuna::actors::node_status{}); };
    sources.metrics = [] { return std::string("figures\n"); };
    sources.pace = [] { return kahuna::pace_reading{}; };
    sources.access = users;
    std::vector<std::unique_ptr<kahuna::ports::door>> doors;
    doors.push_back(std::make_unique<kahuna::node::node_door>(server.thread(), std::move(sources)));
    kahuna::ports::server_options options;
    options.times.head_max = options.times.idle_max;  // longer than `at_once` on any machine
    options.certificates = files;
    options.is_plain_allowed = is_plain_allowed;
    server.serve(*listening, options, std::move(doors));
  }

  const int port = free_port();
  const std::string password = "a long password";
  const std::string secret{kahuna::security::make_secret().view()};
  std::shared_ptr<kahuna::security::certificate_files> files;
  kahuna::ports::web_system server{2, kahuna::silent_log()};
};

// The status; 0: the server was not trusted.
int ask(const https_port& node, const std::string& path, const https_caller& as) {
  const auto answer = https_get(node.port, path, as);
  return answer ? answer->status : 0;
}

std::string basic(const std::string& user, const std::string& secret) {
  return "Basic " + kahuna::json::to_base64(user + ':' + secret);
}

std::string get_as(int port, const std::string& path, const std::string& authorization) {
  tcp_socket socket(port);
  CAF_REQUIRE(socket.send("GET " + path + " HTTP/1.1\r\nHost: here\r\nConnection: close\r\n" +
                          (authorization.empty() ? "" : "Authorization: " + authorization + "\r\n") + "\r\n"));
  return socket.receive_all(timeout);
}

}  // namespace

CAF_TEST(probes are answered while many connections are kept open) {
  cluster nodes(one_node());
  nodes.start_all_and_wait();
  // Probes that waited for the silent connections would leave them closed. A busy machine may be that slow too, but not each
  // time.
  const auto are_answered_meanwhile = [&] {
    std::vector<tcp_socket> kept, silent;
    kept.reserve(16);
    silent.reserve(200);
    for (int i = 0; i < 16; ++i) {
      kept.emplace_back(nodes.http_port(1));
      CAF_REQUIRE(kept.back().send("GET /health HTTP/1.1\r\nHost: here\r\n\r\n"));
    }
    check_answered(nodes);
    // Silent ones, and many more than there is room for.
    for (int i = 0; i < 200; ++i) silent.emplace_back(nodes.http_port(1));
    check_answered(nodes);
    return !silent.back().is_closed_within(milliseconds(0));
  };
  CAF_CHECK(are_answered_meanwhile() || are_answered_meanwhile() || are_answered_meanwhile());
}

CAF_TEST(the size of a request is limited) {
  cluster nodes(one_node());
  nodes.start_all_and_wait();
  tcp_socket endless(nodes.http_port(1));
  const std::string piece(1 << 16, 'x');
  int taken = 0;
  while (taken < 512 && endless.send(piece)) ++taken;
  CAF_MESSAGE(taken << " pieces of 64 KiB were taken");
  CAF_CHECK(taken < 512);
  tcp_socket many_headers(nodes.http_port(1));
  CAF_REQUIRE(many_headers.send("GET /health HTTP/1.1\r\n"));
  std::string headers;
  for (int i = 0; i < 2000; ++i) headers += "X-" + std::to_string(i) + ": some\r\n";
  static_cast<void>(many_headers.send(headers));
  CAF_CHECK(many_headers.receive_all(timeout).starts_with("HTTP/1.1 431 "));
  check_answered(nodes);
}

CAF_TEST(thousands of hostile connections take little memory and do not delay probes) {
  kahuna::messages::raise_open_files_max();
  cluster nodes(one_node());
  nodes.start_all_and_wait();
  const int port = nodes.http_port(1);
  const auto memory_mib = [&] { return read_metrics(port).sum("process_resident_memory_bytes") / (1 << 20); };
  const auto before = memory_mib();

  const std::string half(1 << 14, 'x'), get = "GET /health HTTP/1.1\r\n",
                                        put = "PUT /v1/keys/k HTTP/1.1\r\nHost: localhost\r\n";
  const std::string requests[] = {
      "",                                                                     // idle
      "GET /" + half.substr(100),                                             // endless line
      get + "X: " + half.substr(100),                                         // endless field
      put + "Content-Length: 4000000000\r\n\r\n" + half,                      // a body that is too long
      put + "Transfer-Encoding: chunked\r\n\r\nffffffff\r\n" + half,          // a chunk that is too long
      put + "Transfer-Encoding: chunked\r\n\r\n1;" + half,                    // an endless extension of a chunk
      put + "Transfer-Encoding: chunked\r\nContent-Length: 4\r\n\r\n" + get,  // one request, or two
      "\x16\x03\x01" + half,                                                  // TLS, not spoken here
  };
  std::vector<tcp_socket> open, slow;
  open.reserve(5000);
  slow.reserve(100);
  for (int i = 0; i < 100; ++i) slow.emplace_back(port);
  std::vector<double> answered_ms;
  for (std::size_t round = 0; round < 100; ++round) {
    // The node has 4,096 places at most.
    for (int i = 0; i < 50; ++i) {
      open.emplace_back(port);
      static_cast<void>(open.back().send(requests[open.size() % std::size(requests)]));
    }
    // A byte a round.
    for (auto& one : slow) static_cast<void>(one.send({&get[round % get.size()], 1}));
    const auto asked = steady_clock::now();
    CAF_CHECK_EQUAL(status_of(port, "/health"), 200);
    answered_ms.push_back(elapsed_ms(asked, steady_clock::now()));
  }
  // Bodies that may come, and are more than the node holds together.
  std::vector<tcp_socket> with_body;
  with_body.reserve(100);
  const std::string large = put + "Content-Length: 1000000\r\n\r\n" + std::string(999'999, 'x');
  for (int i = 0; i < 100; ++i) {
    with_body.emplace_back(port);
    static_cast<void>(with_body.back().send(large));
  }
  int refused = 0;
  CAF_CHECK(eventually(milliseconds(20'000), [&] {
    for (auto& one : with_body) refused += one.receive_next(milliseconds(0)).value_or("").starts_with("HTTP/1.1 503 ");
    return refused > 20;
  }));
  const auto after = memory_mib();
  std::sort(answered_ms.begin(), answered_ms.end());
  CAF_MESSAGE("/health took " << answered_ms[50] << " ms, at most " << answered_ms.back() << " ms; resident " << before
                              << " MiB before, " << after << " MiB after, with " << refused << " bodies refused");
  // On a busy machine the node waits for its turn, but not each time.
  if (asserts_times()) CAF_CHECK_LESS(answered_ms[25], 100.0);
  CAF_CHECK_LESS(answered_ms.back(), static_cast<double>(at_once.count()));
  if (!is_sanitized) CAF_CHECK_LESS(after, before + 256);
  CAF_CHECK_EQUAL(nodes.run_cli(1, {"set", "k", "v"}).status, 0);
  // Pages of other sites, and names that others may point here.
  const auto answer = [&](const std::string& more) {
    tcp_socket one(port);
    CAF_REQUIRE(one.send("GET /v1/keys/k HTTP/1.1\r\nConnection: close\r\n" + more + "\r\n"));
    return one.receive_all(timeout).substr(0, 12);
  };
  CAF_CHECK_EQUAL(answer("Host: localhost\r\n"), "HTTP/1.1 200");
  CAF_CHECK_EQUAL(answer("Host: localhost\r\nOrigin: https://elsewhere.example\r\n"), "HTTP/1.1 403");
  CAF_CHECK_EQUAL(answer("Host: elsewhere.example\r\n"), "HTTP/1.1 421");
}

CAF_TEST(the port is served although accepting connections failed at first) {
  cluster nodes(one_node());
  {
    const preload failing(KAHUNA_FAILING_NETWORK, {{"FAILING_ACCEPTS", "3"}});
    nodes.start_all();
  }
  nodes.start_all_and_wait();
  check_answered(nodes);
}

CAF_TEST(beyond loopback the port needs TLS and checks logins) {
  const certificates certs;
  const https_port node(certs.node("n1"));
  const auto authority = (certs.folder() / "ca/ca.crt").string();
  const auto status = [&](const std::string& path, const std::string& user = {}, const std::string& secret = {}) {
    return ask(node, path, {authority, {}, user.empty() ? "" : basic(user, secret)});
  };
  for (const std::string open : {"/health", "/ready"}) CAF_CHECK_NOT_EQUAL(status(open), 401);
  CAF_CHECK_EQUAL(status("/health"), 200);
  for (const std::string path : {"/metrics", "/v1/cluster"}) {
    CAF_CHECK_EQUAL(status(path), 401);
    CAF_CHECK_EQUAL(status(path, "ann", node.secret), 200);
    CAF_CHECK_EQUAL(status(path, "ann", "wrong"), 401);
    CAF_CHECK_EQUAL(status(path, "bob", node.secret), 403);
    CAF_CHECK_EQUAL(status(path, "pat", node.password), 401);
  }
  const auto by_certificate = [&](const std::string& folder) { return ask(node, "/metrics", {authority, folder}); };
  CAF_CHECK_EQUAL(by_certificate(certs.user("admin")), 200);
  CAF_CHECK_EQUAL(by_certificate(certs.user("bob")), 403);
  CAF_CHECK_EQUAL(by_certificate(certs.self_signed("odd")), 401);
  // In clear text it only refers to HTTPS.
  const auto plain = http_get(node.port, "/metrics");
  CAF_REQUIRE(plain.has_value());
  CAF_CHECK_EQUAL(plain->status, 400);
  CAF_CHECK_NOT_EQUAL(plain->body.find("https://"), std::string::npos);
}

CAF_TEST(a certificate for another address is noticed and a renewed one is taken at once) {
  const certificates certs;
  CAF_REQUIRE_EQUAL(certs.make({"node", "n1=10.0.0.9"}).status, 0);
  const https_port node((certs.folder() / "n1").string());
  const auto status = [&] { return ask(node, "/health", {(certs.folder() / "ca/ca.crt").string()}); };
  CAF_CHECK_EQUAL(status(), 0);
  certs.node("n1");
  CAF_REQUIRE(node.files->look_again().is_renewed);
  CAF_CHECK_EQUAL(status(), 200);
}

CAF_TEST(silent connections do not delay probes by TLS) {
  const certificates certs;
  const https_port node(certs.node("n1"));
  std::vector<tcp_socket> silent;
  silent.reserve(200);
  for (int i = 0; i < 200; ++i) {
    silent.emplace_back(node.port);
    // Half have begun a handshake.
    if (i % 2 == 0) static_cast<void>(silent.back().send("\x16\x03\x01"));
  }
  const auto began = steady_clock::now();
  CAF_CHECK_EQUAL(ask(node, "/health", {(certs.folder() / "ca/ca.crt").string()}), 200);
  CAF_CHECK_LESS(elapsed_ms(began, steady_clock::now()), static_cast<double>(at_once.count()));
}

CAF_TEST(while a cluster is being secured the port accepts clear text and TLS) {
  const certificates certs;
  const https_port node(certs.node("n1"), true);
  CAF_CHECK_EQUAL(status_of(node.port, "/metrics"), 200);
  CAF_CHECK_EQUAL(ask(node, "/metrics", {(certs.folder() / "ca/ca.crt").string(), {}, basic("ann", node.secret)}), 200);
}

CAF_TEST(on loopback a secured node accepts clear text and checks logins) {
  const certificates certs;
  cluster nodes(one_node());
  nodes.secure_all(certs);
  nodes.start_all_and_wait();
  const auto port = nodes.http_port(1);
  CAF_CHECK_EQUAL(status_of(port, "/health"), 200);
  CAF_CHECK_EQUAL(status_of(port, "/metrics"), 401);
  const auto added = nodes.run_cli(1, {"user", "add", "prometheus", "with", "secret"});
  CAF_REQUIRE_EQUAL(added.status, 0);
  const auto begin = added.output.find("kahuna_");
  CAF_REQUIRE_NOT_EQUAL(begin, std::string::npos);
  const auto secret = added.output.substr(begin, added.output.find_first_of(" \n", begin) - begin);
  const auto login = basic("prometheus", secret);
  CAF_CHECK(get_as(port, "/metrics", login).starts_with("HTTP/1.1 403 "));
  CAF_REQUIRE_EQUAL(nodes.run_cli(1, {"grant", "observe", "to", "prometheus"}).status, 0);
  CAF_CHECK(get_as(port, "/metrics", login).starts_with("HTTP/1.1 200 "));
  CAF_REQUIRE_EQUAL(nodes.run_cli(1, {"user", "disable", "prometheus"}).status, 0);
  CAF_CHECK(get_as(port, "/metrics", login).starts_with("HTTP/1.1 401 "));
  // The audit, here in the event log, names the client, and no secret.
  CAF_CHECK(eventually(timeout, [&] { return nodes.log(1).contains("audit refusal"); }));
  nodes.kill_all();
  for (const auto& file : files_with(nodes.directory(), {secret})) CAF_ERROR("the secret is in " << file);
}
