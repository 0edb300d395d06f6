// Two ends of a connection without a socket. One may be OpenSSL itself.
#define CAF_SUITE tls_channel
#include "caf/test/unit_test.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "core/base/prng.hpp"
#include "messages/security/openssl_handles.hpp"
#include "messages/security/tls_channel.hpp"
#include "tests/unit/messages/security/certificate_folder.hpp"

using namespace kahuna;
using namespace kahuna::security;
using kahuna::tests::certificate_folder;

namespace {

struct end {
  explicit end(std::shared_ptr<const credentials> own, tls_side side,
               std::uint64_t records_per_key = tls_channel::records_per_key)
      : channel(std::move(own), side, records_per_key) {}

  void say(std::string_view text) { channel.seal(text, sent); }
  // In pieces of at most `piece` bytes.
  void hear(std::vector<char>& from, std::size_t piece) {
    const std::string bytes(from.begin(), from.end());
    from.clear();
    for (std::size_t i = 0; i < bytes.size() && !failure; i += piece)
      failure = channel.open(std::string_view(bytes).substr(i, piece), [&](std::string_view said) { heard += said; });
    channel.seal({}, sent);
  }

  tls_channel channel;
  std::vector<char> sent;
  std::string heard;
  std::optional<error> failure;
};

// Runs until neither side sends more.
void talk(end& client, end& node, std::size_t piece = 1 << 20) {
  client.say({});
  while (!client.sent.empty() || !node.sent.empty()) {
    node.hear(client.sent, piece);
    client.hear(node.sent, piece);
  }
}

std::string words(const end& one) { return one.failure ? one.failure->message : ""; }
bool speaks_of(const std::string& text, const std::string& part) { return text.contains(part); }

// OpenSSL's own connection, in memory.
struct openssl_end {
  openssl_end(const std::string& folder, bool is_accepting, const char* suite)
      : context(SSL_CTX_new(is_accepting ? TLS_server_method() : TLS_client_method())) {
    SSL_CTX_use_certificate_file(context.get(), (folder + "/tls.crt").c_str(), SSL_FILETYPE_PEM);
    SSL_CTX_use_PrivateKey_file(context.get(), (folder + "/tls.key").c_str(), SSL_FILETYPE_PEM);
    SSL_CTX_set_ciphersuites(context.get(), suite);
    connection.reset(SSL_new(context.get()));
    in = BIO_new(BIO_s_mem());
    out = BIO_new(BIO_s_mem());
    SSL_set_bio(connection.get(), in, out);
    SSL_set_msg_callback(connection.get(), note_message);
    SSL_set_msg_callback_arg(connection.get(), this);
    is_accepting ? SSL_set_accept_state(connection.get()) : SSL_set_connect_state(connection.get());
  }

  static void note_message(int is_sent, int, int kind, const void* bytes, std::size_t size, SSL*, void* self) {
    auto* end = static_cast<openssl_end*>(self);
    const std::string text(static_cast<const char*>(bytes), size);
    if (is_sent == 0 && kind == SSL3_RT_HEADER) end->record_header = text;
    if (is_sent == 0 && kind == SSL3_RT_HANDSHAKE) end->messages.emplace_back(end->record_header, text);
  }

  void hear(std::vector<char>& from) {
    if (!from.empty()) BIO_write(in, from.data(), static_cast<int>(from.size()));
    from.clear();
    std::vector<char> said(20'000);
    for (int count = 0; (count = SSL_read(connection.get(), said.data(), static_cast<int>(said.size()))) > 0;)
      heard.append(said.data(), static_cast<std::size_t>(count));
    const auto code = ERR_peek_error();
    if (code != 0) failure = ERR_GET_REASON(code);
    ERR_clear_error();
  }
  void say(const std::string& text) const {
    if (!text.empty()) SSL_write(connection.get(), text.data(), static_cast<int>(text.size()));
  }
  std::string sent() const {
    char* bytes = nullptr;
    const auto count = BIO_get_mem_data(out, &bytes);
    std::string taken(bytes, static_cast<std::size_t>(count));
    BIO_reset(out);
    return taken;
  }

  context_handle context;
  std::unique_ptr<SSL, freed_by<SSL_free>> connection;
  BIO* in;
  BIO* out;
  std::string heard;
  int failure = 0;
  std::string record_header;                                  // the last one received
  std::vector<std::pair<std::string, std::string>> messages;  // handshake and later ones, with their records' headers
};

struct mixed_ends {
  mixed_ends(const certificate_folder& certs, tls_side side, const char* suite = "TLS_AES_128_GCM_SHA256")
      : channel(certs.load(owner_kind::node, "n1"), side, 5),
        other(certs.make(owner_kind::node, "n2"), side == tls_side::dialing, suite) {}

  void talk() {
    for (int turn = 0; turn < 6; ++turn) {
      std::vector<char> sent;
      channel.seal({}, sent);
      other.hear(sent);
      const auto back = other.sent();
      if (!back.empty() && !failure) failure = channel.open(back, [&](std::string_view said) { heard += said; });
    }
  }

  tls_channel channel;
  openssl_end other;
  std::string heard;
  std::optional<error> failure;
};

}  // namespace

CAF_TEST(both ends identify each other and read data in pieces of any size) {
  const certificate_folder certs;
  const auto admin = certs.load(owner_kind::user, "admin");
  const auto n1 = certs.load(owner_kind::node, "n1");
  prng dice(7);
  for (const std::size_t piece : {1u, 3u, 1000u, 100'000u}) {
    end client(admin, tls_side::dialing, 3);
    end node(n1, tls_side::accepting, 5);
    client.say("said before the node is known; ");
    talk(client, node, piece);
    CAF_REQUIRE(client.channel.is_established() && node.channel.is_established());
    CAF_CHECK(client.channel.peer()->owner == (identity{owner_kind::node, "n1"}));
    CAF_CHECK(node.channel.peer()->owner == (identity{owner_kind::user, "admin"}));
    CAF_CHECK_EQUAL(node.heard, "said before the node is known; ");
    node.heard.clear();
    std::string from_client, from_node;
    // More records than a key may seal, both ways.
    for (int turn = 0; turn < 12; ++turn) {
      const std::string text(dice.below(40'000), static_cast<char>('a' + turn));
      client.say(text);
      from_client += text;
      node.say(text + "!");
      from_node += text + "!";
      talk(client, node, piece);
    }
    CAF_CHECK(node.heard == from_client);
    CAF_CHECK(client.heard == from_node);
    CAF_CHECK_EQUAL(words(client) + words(node), "");
  }
}

CAF_TEST(a client may connect without a certificate to log in) {
  const certificate_folder certs;
  const auto folder = certs.make(owner_kind::user, "ann");
  std::filesystem::remove(folder + "/tls.crt");
  CAF_CHECK(!credentials::load(folder, own_certificate::if_there));  // a key needs its certificate
  std::filesystem::remove(folder + "/tls.key");
  CAF_CHECK(!credentials::load(folder));
  const auto nobody = credentials::load(folder, own_certificate::if_there);
  CAF_REQUIRE(nobody);
  CAF_CHECK((*nobody)->self() == nullptr);
  end client(*nobody, tls_side::dialing);
  end node(certs.load(owner_kind::node, "n1"), tls_side::accepting);
  client.say("login");
  talk(client, node);
  CAF_REQUIRE(client.channel.is_established() && node.channel.is_established());
  CAF_CHECK_EQUAL(node.heard, "login");
  CAF_CHECK(node.channel.peer() == nullptr);
  CAF_CHECK(client.channel.peer()->owner == (identity{owner_kind::node, "n1"}));
  CAF_CHECK(!node.channel.check_again(*certs.load(owner_kind::node, "n1"), false));
  // A login's binding is the same at both ends, and new each time.
  CAF_CHECK_EQUAL(client.channel.binding().size(), 32u);
  CAF_CHECK(client.channel.binding() == node.channel.binding());
  end later(*nobody, tls_side::dialing);
  end again(certs.load(owner_kind::node, "n1"), tls_side::accepting);
  talk(later, again);
  CAF_CHECK(later.channel.binding() == again.channel.binding());
  CAF_CHECK(later.channel.binding() != client.channel.binding());
}

CAF_TEST(an orderly end is distinguished from a broken connection) {
  const certificate_folder certs;
  end client(certs.load(owner_kind::user, "admin"), tls_side::dialing);
  end node(certs.load(owner_kind::node, "n1"), tls_side::accepting);
  // The other side is still unknown.
  client.channel.end(client.sent);
  CAF_CHECK(client.sent.empty());
  talk(client, node);
  client.say("the last word");
  client.channel.end(client.sent);
  const auto bytes = client.sent.size();
  client.channel.end(client.sent);
  client.say("nothing more");
  CAF_CHECK_EQUAL(client.sent.size(), bytes);
  node.hear(client.sent, 7);
  CAF_CHECK_EQUAL(node.heard, "the last word");
  CAF_REQUIRE(node.failure.has_value());
  CAF_CHECK(node.failure->code == errc::unavailable);
  // It is answered, once.
  const auto answer = node.sent.size();
  CAF_CHECK_GREATER(answer, 0u);
  node.channel.end(node.sent);
  node.say("nothing more");
  CAF_CHECK_EQUAL(node.sent.size(), answer);
}

CAF_TEST(half a record is noticed) {
  const certificate_folder certs;
  end client(certs.load(owner_kind::user, "admin"), tls_side::dialing);
  end node(certs.load(owner_kind::node, "n1"), tls_side::accepting);
  talk(client, node);
  client.say("hello");
  const auto record = client.sent;
  const auto nothing = [](std::string_view) {};
  for (std::size_t i = 0; i < record.size(); ++i) {
    CAF_CHECK_EQUAL(node.channel.has_partial_record(), i != 0);
    CAF_REQUIRE(!node.channel.open({record.data() + i, 1}, nothing));
  }
  CAF_CHECK(!node.channel.has_partial_record());
}

CAF_TEST(a wrong certificate ends the handshake with an error on both sides) {
  const certificate_folder certs;
  const certificate_folder others;
  const auto n1 = certs.load(owner_kind::node, "n1");
  const auto admin = certs.load(owner_kind::user, "admin");
  const auto try_both = [](std::shared_ptr<const credentials> dialing, std::shared_ptr<const credentials> accepting) {
    end client(std::move(dialing), tls_side::dialing);
    end node(std::move(accepting), tls_side::accepting);
    talk(client, node);
    CAF_CHECK_EQUAL(node.heard, "");
    return std::pair(words(client), words(node));
  };
  // A node of another cluster: both sides learn it.
  auto said = try_both(admin, others.load(owner_kind::node, "n1"));
  CAF_CHECK(speaks_of(said.first, "signed by no authority"));
  CAF_CHECK(speaks_of(said.second, "no authority that it trusts"));
  // A user's certificate, not a node's.
  said = try_both(admin, certs.load(owner_kind::user, "ann"));
  CAF_CHECK(speaks_of(said.first, "belongs to user ann, but only a node may answer"));
  // Expired since it was read.
  const auto folder = certs.make(owner_kind::user, "late");
  const auto late = [&] {
    for (long seconds = 1;; seconds *= 2) {
      certs.sign_anew(folder, "URI:kahuna:user:late", -3600, seconds);
      // On a busy machine it may expire before it is read.
      if (auto loaded = credentials::load(folder); loaded || seconds > 30) return loaded;
    }
  }();
  CAF_REQUIRE(late);
  const auto end_of_it = (*late)->expires_at() + std::chrono::milliseconds(1100);
  while (std::chrono::system_clock::now() < end_of_it) {
  }
  said = try_both(*late, n1);
  CAF_CHECK(speaks_of(said.second, "user late, or one of those that signed it, has expired"));
  CAF_CHECK(speaks_of(said.first, "has expired; renew it"));
}

CAF_TEST(data that is not TLS gets an error that says so) {
  const certificate_folder certs;
  end node(certs.load(owner_kind::node, "n1"), tls_side::accepting);
  std::vector<char> plain{'\x20', 0, 0, 0, 1, 2, 3};
  node.hear(plain, 100);
  CAF_CHECK(speaks_of(words(node), "does not speak TLS"));
}

CAF_TEST(a changed byte ends the connection) {
  const certificate_folder certs;
  end client(certs.load(owner_kind::user, "admin"), tls_side::dialing);
  end node(certs.load(owner_kind::node, "n1"), tls_side::accepting);
  talk(client, node);
  client.say("transfer 10");
  client.sent.back() = static_cast<char>(client.sent.back() ^ 1);
  node.hear(client.sent, 100);
  CAF_CHECK(node.failure.has_value());
  CAF_CHECK_EQUAL(node.heard, "");
}

CAF_TEST(a connected peer is checked again with newer files) {
  const certificate_folder certs;
  const certificate_folder others;
  const auto n1 = certs.load(owner_kind::node, "n1");
  end client(certs.load(owner_kind::user, "admin"), tls_side::dialing);
  end node(n1, tls_side::accepting);
  talk(client, node);
  CAF_CHECK(!node.channel.check_again(*certs.load(owner_kind::node, "n1"), false));
  CAF_CHECK(!client.channel.check_again(*n1, false));
  CAF_CHECK(node.channel.check_again(*others.load(owner_kind::node, "n1"), false).has_value());
}

CAF_TEST(the channel works with OpenSSL at the other end) {
  const certificate_folder certs;
  prng dice(11);
  for (const auto side : {tls_side::accepting, tls_side::dialing})
    for (const auto* suite : {"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"}) {
      // The accepting side also sends tickets, and hides message lengths.
      mixed_ends ends(certs, side, suite);
      SSL_set_block_padding(ends.other.connection.get(), 1000);
      ends.talk();
      CAF_REQUIRE(ends.channel.is_established());
      CAF_CHECK_EQUAL(std::string(SSL_get_cipher(ends.other.connection.get())), suite);
      std::string to_other, from_other;
      for (int turn = 0; turn < 40; ++turn) {
        const std::string text(dice.below(turn % 8 == 0 ? 50'000 : 200), static_cast<char>('a' + turn % 26));
        std::vector<char> sent;
        ends.channel.seal(text, sent);
        ends.other.hear(sent);
        to_other += text;
        if (dice.below(4) == 0)
          SSL_key_update(ends.other.connection.get(),
                         dice.below(2) == 0 ? SSL_KEY_UPDATE_REQUESTED : SSL_KEY_UPDATE_NOT_REQUESTED);
        ends.other.say(text + "!");
        from_other += text + "!";
        ends.talk();
      }
      CAF_CHECK(ends.other.heard == to_other);
      CAF_CHECK(ends.heard == from_other);
      CAF_CHECK_EQUAL(ends.other.failure, 0);
      CAF_CHECK(!ends.failure);
      // A proper end, both ways.
      if (dice.below(2) == 0) {
        std::vector<char> last;
        ends.channel.end(last);
        ends.other.hear(last);
        CAF_CHECK_EQUAL(SSL_get_shutdown(ends.other.connection.get()), SSL_RECEIVED_SHUTDOWN);
      } else {
        SSL_shutdown(ends.other.connection.get());
        ends.talk();
        CAF_REQUIRE(ends.failure.has_value());
        CAF_CHECK(ends.failure->code == errc::unavailable);
        CAF_CHECK_EQUAL(SSL_get_shutdown(ends.other.connection.get()), SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
      }
    }
}

// They close the connection at a ticket, and at a key change that shares a record.
CAF_TEST(released programs of format level 4 understand what follows the handshake) {
  const certificate_folder certs;
  for (const auto side : {tls_side::accepting, tls_side::dialing}) {
    mixed_ends ends(certs, side);
    ends.talk();
    CAF_REQUIRE(ends.channel.is_established());
    for (const auto& [header, message] : ends.other.messages)
      CAF_CHECK_NOT_EQUAL(int{message.front()}, SSL3_MT_NEWSESSION_TICKET);
    ends.other.messages.clear();
    // The channel's own key changes, and requested ones.
    for (int turn = 0; turn < 12; ++turn) {
      std::vector<char> sent;
      ends.channel.seal("said", sent);
      ends.other.hear(sent);
      if (turn % 4 == 0) SSL_key_update(ends.other.connection.get(), SSL_KEY_UPDATE_REQUESTED);
      ends.other.say("answered");
      ends.talk();
    }
    CAF_CHECK_EQUAL(ends.heard.size(), 12 * std::string("answered").size());
    // Requested changes may coincide with its own.
    CAF_CHECK_GREATER(ends.other.messages.size(), 2u);
    for (const auto& [header, message] : ends.other.messages) {
      CAF_CHECK(header == std::string("\x17\x03\x03\0\x16", 5));
      CAF_CHECK(message == std::string("\x18\0\0\x01\0", 5));
    }
  }
}

CAF_TEST(the other side is told why it was not understood) {
  const certificate_folder certs;
  mixed_ends ends(certs, tls_side::accepting);
  ends.talk();
  ends.other.say("transfer 10");
  auto record = ends.other.sent();
  record.back() = static_cast<char>(record.back() ^ 1);
  ends.failure = ends.channel.open(record, [&](std::string_view said) { ends.heard += said; });
  CAF_REQUIRE(ends.failure.has_value());
  CAF_CHECK_EQUAL(ends.failure->message, "received data was changed in transit");
  ends.talk();
  CAF_CHECK_EQUAL(ends.heard, "");
  CAF_CHECK_EQUAL(ends.other.failure, SSL_AD_REASON_OFFSET + SSL_AD_BAD_RECORD_MAC);
}

CAF_TEST(a side that only changes its keys is refused) {
  const certificate_folder certs;
  for (const bool is_in_pieces : {false, true}) {
    mixed_ends ends(certs, tls_side::accepting);
    ends.talk();
    const auto renew = [&] {
      SSL_key_update(ends.other.connection.get(), SSL_KEY_UPDATE_REQUESTED);
      SSL_do_handshake(ends.other.connection.get());
    };
    // Long connections change keys often: only changes without data in between are refused.
    for (int i = 0; i < 320; ++i) {
      renew();
      if (i % 32 == 31) ends.other.say(".");
      if (is_in_pieces) ends.talk();
    }
    ends.talk();
    CAF_REQUIRE(!ends.failure);
    CAF_CHECK_EQUAL(ends.heard, "..........");
    int count = 0;
    for (; count < 100 && !ends.failure; ++count) {
      renew();
      if (is_in_pieces) ends.talk();
    }
    ends.talk();
    CAF_REQUIRE(ends.failure.has_value());
    CAF_CHECK(ends.failure->code == errc::unauthenticated);
    if (is_in_pieces) CAF_CHECK_EQUAL(count, 33);
  }
}

CAF_TEST(a side that accepts only short records is sent no others) {
  const certificate_folder certs;
  mixed_ends ends(certs, tls_side::accepting);
  SSL_set_tlsext_max_fragment_length(ends.other.connection.get(), TLSEXT_max_fragment_length_1024);
  ends.talk();
  CAF_REQUIRE(ends.channel.is_established());
  const std::string text(5000, 'x');
  std::vector<char> sent;
  ends.channel.seal(text, sent);
  ends.other.hear(sent);
  CAF_CHECK(ends.other.heard == text);
  CAF_CHECK_EQUAL(ends.other.failure, 0);
}
