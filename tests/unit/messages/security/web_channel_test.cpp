// The HTTP port's end of TLS against an OpenSSL client, without sockets.
#define CAF_SUITE web_channel
#include "caf/test/unit_test.hpp"

#include <openssl/ssl.h>

#include <memory>
#include <string>

#include "messages/security/web_channel.hpp"
#include "tests/unit/messages/security/certificate_folder.hpp"

using namespace kahuna;
using namespace kahuna::security;
using kahuna::tests::certificate_folder;

namespace {

constexpr std::string_view request = "GET /health HTTP/1.1\r\n\r\n";

struct browser {
  explicit browser(int version, const std::string& certificate_folder = {})
      : context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free), ssl(nullptr, SSL_free) {
    SSL_CTX_set_min_proto_version(context.get(), version);
    SSL_CTX_set_max_proto_version(context.get(), version);
    if (!certificate_folder.empty()) {
      SSL_CTX_use_certificate_chain_file(context.get(), (certificate_folder + "/tls.crt").c_str());
      SSL_CTX_use_PrivateKey_file(context.get(), (certificate_folder + "/tls.key").c_str(), SSL_FILETYPE_PEM);
    }
    ssl.reset(SSL_new(context.get()));
    SSL_set_bio(ssl.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_connect_state(ssl.get());
  }

  // Sends the request once possible, and reads what arrives. Returns the bytes to send.
  std::string go_on(const std::vector<char>& received) {
    BIO_write(SSL_get_rbio(ssl.get()), received.data(), static_cast<int>(received.size()));
    if (SSL_do_handshake(ssl.get()) == 1) {
      if (!has_asked) SSL_write(ssl.get(), request.data(), static_cast<int>(request.size()));
      has_asked = true;
      char bytes[4096];
      for (int count; (count = SSL_read(ssl.get(), bytes, sizeof bytes)) > 0;)
        heard.append(bytes, static_cast<std::size_t>(count));
    }
    char* bytes = nullptr;
    const auto count = BIO_get_mem_data(SSL_get_wbio(ssl.get()), &bytes);
    std::string sent(bytes, static_cast<std::size_t>(count));
    BIO_reset(SSL_get_wbio(ssl.get()));
    return sent;
  }

  std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context;
  std::unique_ptr<SSL, decltype(&SSL_free)> ssl;
  bool has_asked = false;
  std::string heard;
};

struct fixture {
  fixture() : channel(web_context::make(certs.load(owner_kind::node, "n1"))) {}

  // Exchanges single bytes until neither side has more. Returns whether the channel would continue.
  bool talk(browser& client) {
    std::vector<char> to_client;
    for (auto sent = client.go_on({}); !sent.empty(); sent = client.go_on(std::exchange(to_client, {})))
      for (const char byte : sent)
        if (!channel.open({&byte, 1}, said, to_client)) return false;
    return true;
  }

  certificate_folder certs;
  web_channel channel;
  std::string said;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(web_channel_tests, fixture)

CAF_TEST(HTTP 2 is chosen only if a client offers nothing else) {
  const std::string both("\x02h2\x08http/1.1", 12), h2("\x02h2", 3), none;
  for (const auto& [offered, wanted] : {std::pair{both, "http/1.1"}, std::pair{h2, "h2"}, std::pair{none, ""}}) {
    fixture server;
    browser client(TLS1_3_VERSION);
    SSL_set_alpn_protos(client.ssl.get(), reinterpret_cast<const unsigned char*>(offered.data()),
                        static_cast<unsigned>(offered.size()));
    CAF_CHECK(server.talk(client));
    CAF_CHECK_EQUAL(server.said, request);
    const unsigned char* chosen = nullptr;
    unsigned size = 0;
    SSL_get0_alpn_selected(client.ssl.get(), &chosen, &size);
    CAF_CHECK_EQUAL(std::string(reinterpret_cast<const char*>(chosen), size), wanted);
  }
}

CAF_TEST(a client without a certificate is served by both versions of TLS) {
  for (const int version : {TLS1_2_VERSION, TLS1_3_VERSION}) {
    fixture one;
    browser client(version);
    CAF_CHECK(one.talk(client));
    CAF_CHECK_EQUAL(one.said, request);
    CAF_CHECK(!one.channel.peer());
    CAF_CHECK_EQUAL(one.channel.distrust(), "");
    std::vector<char> sealed;
    const std::string answer(100'000, 'x');
    one.channel.seal(answer, sealed);
    client.go_on(std::exchange(sealed, {}));
    CAF_CHECK(client.heard == answer);
    // The next request comes on the same connection.
    client.has_asked = false;
    CAF_CHECK(one.talk(client));
    CAF_CHECK_EQUAL(one.said, std::string(request) + std::string(request));
    one.channel.seal("more", sealed);
    one.channel.end(sealed);
    client.go_on(sealed);
    CAF_CHECK(client.heard == answer + "more");
    CAF_CHECK_EQUAL(SSL_get_shutdown(client.ssl.get()) & SSL_RECEIVED_SHUTDOWN, SSL_RECEIVED_SHUTDOWN);
  }
}

CAF_TEST(records that arrive together are all read at once and with the fastest cipher) {
  for (const int version : {TLS1_2_VERSION, TLS1_3_VERSION}) {
    fixture one;
    browser client(version);
    CAF_REQUIRE(one.talk(client));
    CAF_CHECK_EQUAL(SSL_get_cipher_bits(client.ssl.get(), nullptr), 128);
    // Three records of the greatest length.
    const std::string body(48 << 10, 'x');
    SSL_write(client.ssl.get(), body.data(), static_cast<int>(body.size()));
    std::vector<char> to_client;
    CAF_CHECK(one.channel.open(client.go_on({}), one.said, to_client));
    CAF_CHECK(one.said == std::string(request) + body);
  }
}

CAF_TEST(older versions are refused) {
  browser client(TLS1_1_VERSION);
  // Otherwise it would not even ask.
  SSL_set_security_level(client.ssl.get(), 0);
  CAF_CHECK(!talk(client));
  CAF_CHECK(!client.has_asked);
}

CAF_TEST(a certificate identifies the client) {
  for (const int version : {TLS1_2_VERSION, TLS1_3_VERSION}) {
    fixture one;
    browser client(version, one.certs.make(owner_kind::user, "ann"));
    CAF_CHECK(one.talk(client));
    CAF_REQUIRE(one.channel.peer().has_value());
    CAF_CHECK_EQUAL(text_of(one.channel.peer()->owner), "user ann");
    CAF_CHECK(!one.channel.peer()->serial.empty());
  }
}

CAF_TEST(a client with an untrusted certificate can still send requests) {
  const certificate_folder others;
  browser client(TLS1_3_VERSION, others.make(owner_kind::user, "admin"));
  CAF_CHECK(talk(client));
  CAF_CHECK_EQUAL(said, request);
  CAF_CHECK(!channel.peer());
  CAF_CHECK(!channel.distrust().empty());
}

CAF_TEST(a handshake without end is cut off) {
  std::vector<char> to_client;
  // Begins a record that never ends.
  bool goes_on = channel.open(std::string_view("\x16\x03\x01\x40\x00", 5), said, to_client);
  for (int i = 0; i < 64 && goes_on; ++i) goes_on = channel.open(std::string(4096, '\0'), said, to_client);
  CAF_CHECK(!goes_on);
  CAF_CHECK(said.empty());
}

CAF_TEST_FIXTURE_SCOPE_END()
