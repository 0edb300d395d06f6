// Input to the HTTP port before any login.
#include <algorithm>
#include <string>
#include <vector>

#include "core/base/check.hpp"
#include "ports/origin_rules.hpp"
#include "ports/target.hpp"
#include "tests/fuzz/byte_source.hpp"
#include "tests/fuzz/fuzz_target.hpp"
#include "tests/support/read_requests.hpp"

namespace kahuna::fuzz {

namespace {

// Blocks of a connection, which must give the same requests as one piece.
void fuzz_http(std::string_view input) {
  std::vector<std::string_view> pieces;
  std::string all;
  for (byte_source source(input); !source.is_empty();) {
    pieces.push_back(source.take_block());
    all += pieces.back();
  }
  const auto whole = testing::read_requests({all}, 1000);
  const auto cut = testing::read_requests(pieces, 1000);
  KAHUNA_CHECK(whole == cut, whole, cut);
}

std::vector<std::string> http_seeds() {
  const std::string get = "GET /v1/keys/a%20b?as_of=1 HTTP/1.1\r\nHost: n1\r\n\r\n";
  const std::string put = "PUT /v1/keys/a HTTP/1.1\r\nContent-Length: 5\r\nExpect: 100-continue\r\n\r\nhello";
  const std::string chunked = "PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n5;a=b\r\nhello\r\n0\r\nX: y\r\n\r\n";
  return {block_of(get) + block_of(put), block_of(get.substr(0, 30)) + block_of(get.substr(30) + chunked),
          block_of(chunked.substr(0, 55)) + block_of(chunked.substr(55)),
          block_of("GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n")};
}

// Lines of Host and Origin, as another site's page may send them.
void fuzz_origin(std::string_view input) {
  const auto line = [&] {
    const auto next = input.substr(0, input.find('\n'));
    input.remove_prefix(std::min(input.size(), next.size() + 1));
    return std::string(next);
  };
  ports::request asked{"GET", {"/", {}}, {}, "", {}};
  const auto host = line(), origin = line();
  asked.head.add("Host", host);
  asked.head.add("Origin", origin);
  const ports::origin_rules rules{{"https://console.example"}, {"n1.example"}};
  if (ports::check_origin(rules, asked, false) || origin == "https://console.example") return;
  // Accepted requests name this port, and come from its own page.
  const auto name = ports::host_name(host);
  KAHUNA_CHECK(name && origin.size() >= host.size(), host, origin);
  KAHUNA_CHECK(name->find_first_not_of("0123456789abcdef.:") == std::string::npos || *name == "localhost" ||
                   *name == "n1.example" || ports::is_same_name(origin, "https://console.example"),
               host);
}

std::vector<std::string> origin_seeds() {
  return {"localhost:4871\nhttp://localhost:4871", "n1.example\nhttps://n1.example", "[::1]:4871\nhttp://[::1]:4871",
          "x\nhttps://console.example", "evil.example\nhttp://evil.example"};
}

}  // namespace

std::vector<fuzz_target> web_targets() { return {{"http", fuzz_http, http_seeds}, {"origin", fuzz_origin, origin_seeds}}; }

}  // namespace kahuna::fuzz
