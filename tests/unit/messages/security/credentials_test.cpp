// Owners of certificates, and the folders that programs start with.
#define CAF_SUITE credentials
#include "caf/test/unit_test.hpp"

#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "messages/security/pem_files.hpp"
#include "messages/security/secret_bytes.hpp"
#include "tests/unit/messages/security/certificate_folder.hpp"

using namespace kahuna;
using namespace kahuna::security;
using kahuna::tests::certificate_folder;

namespace {

namespace fs = std::filesystem;

std::string why_refused(const std::string& folder) {
  const auto loaded = credentials::load(folder);
  return loaded ? "" : loaded.error().message;
}

bool speaks_of(const std::string& text, const std::string& part) { return text.contains(part); }

}  // namespace

CAF_TEST(an owner is named by one URI alone) {
  CAF_CHECK_EQUAL(uri_of({owner_kind::node, "n1"}), "kahuna:node:n1");
  CAF_CHECK(*parse_identity("kahuna:user:ann") == (identity{owner_kind::user, "ann"}));
  CAF_CHECK(*parse_identity("kahuna:node:n-1.x") == (identity{owner_kind::node, "n-1.x"}));
  for (const std::string_view wrong : {"", "kahuna:", "kahuna:node:", "kahuna:role:ann", "KAHUNA:user:ann", "kahuna:user:a b",
                                       "kahuna:user:ann/x", "https://kahuna:user:ann", " kahuna:user:ann"})
    CAF_CHECK(!parse_identity(wrong));
  CAF_CHECK(!parse_identity(std::string_view("kahuna:user:admin\0.evil", 23)));
}

CAF_TEST(created certificates can be loaded) {
  const certificate_folder certs;
  const auto n1 = certs.load(owner_kind::node, "n1");
  CAF_CHECK(*n1->self() == (identity{owner_kind::node, "n1"}));
  const auto left = std::chrono::duration_cast<std::chrono::hours>(n1->expires_at() - std::chrono::system_clock::now()).count();
  CAF_CHECK(left > 24 * 1824 && left <= 24 * 1825);
  struct stat key{};
  CAF_REQUIRE(::stat((certs.path() + "/n1/tls.key").c_str(), &key) == 0);
  CAF_CHECK_EQUAL(key.st_mode & 0777, 0600u);
  CAF_CHECK(!fs::exists(certs.path() + "/n1/ca.key"));
}

CAF_TEST(the longest names get certificates) {
  const certificate_folder certs;
  const std::string longest(64, 'a');
  CAF_CHECK(*certs.load(owner_kind::user, longest)->self() == (identity{owner_kind::user, longest}));
  const std::string node(64, 'n');
  CAF_CHECK(*certs.load(owner_kind::node, node)->self() == (identity{owner_kind::node, node}));
}

CAF_TEST(a certificate is valid as soon as it is created) {
  const certificate_folder certs;
  certs.make(owner_kind::user, "admin");
  // One system clock is up to 10 ms late, and may still show the previous second.
  const auto into_second = [] {
    using namespace std::chrono;
    const auto now = system_clock::now();
    return now - time_point_cast<seconds>(now);
  };
  while (into_second() > std::chrono::microseconds(300)) {
  }
  CAF_CHECK(certs.load(owner_kind::node, "n1") != nullptr);
}

CAF_TEST(creating a certificate again renews it under the same authority) {
  const certificate_folder certs;
  const std::vector<certificate_command> orders{{{owner_kind::node, "n1"}, {"10.0.0.1", "::1", "db.example"}}};
  const auto first = make_certificates(certs.path(), orders);
  const auto second = make_certificates(certs.path(), orders);
  CAF_REQUIRE(first && second);
  CAF_CHECK(first->is_authority_new && !second->is_authority_new);
  CAF_CHECK(!first->all.front().is_renewal && second->all.front().is_renewal);
  CAF_CHECK_EQUAL(why_refused(certs.path() + "/n1"), "");
}

CAF_TEST(a renewal without addresses keeps those from before) {
  const certificate_folder certs;
  const auto names_after = [&](std::vector<std::string> hosts) {
    CAF_REQUIRE(make_certificates(certs.path(), {{{owner_kind::node, "n1"}, std::move(hosts)}}));
    const auto made = read_certificates(certs.path() + "/n1/tls.crt");
    CAF_REQUIRE(made);
    auto* certificate = sk_X509_value(made->get(), 0);
    return std::string(X509_check_ip_asc(certificate, "10.0.0.1", 0) == 1 ? "10.0.0.1 " : "") +
           (X509_check_ip_asc(certificate, "10.0.0.2", 0) == 1 ? "10.0.0.2 " : "") +
           (X509_check_host(certificate, "db.example", 0, 0, nullptr) == 1 ? "db.example" : "");
  };
  CAF_CHECK_EQUAL(names_after({"10.0.0.1", "db.example"}), "10.0.0.1 db.example");
  CAF_CHECK_EQUAL(names_after({}), "10.0.0.1 db.example");
  CAF_CHECK_EQUAL(names_after({"10.0.0.2"}), "10.0.0.2 ");
  CAF_CHECK_EQUAL(why_refused(certs.path() + "/n1"), "");
}

CAF_TEST(orders with wrong names or the folder of another owner are refused) {
  const certificate_folder certs;
  certs.make(owner_kind::node, "n1");
  const auto order = [&](owner_kind kind, const std::string& name, std::vector<std::string> hosts = {}) {
    const auto made = make_certificates(certs.path(), {{{kind, name}, std::move(hosts)}});
    return made ? "" : made.error().message;
  };
  CAF_CHECK(speaks_of(order(owner_kind::user, "n1"), "the certificate of node n1"));
  CAF_CHECK(speaks_of(order(owner_kind::user, "ca"), "the folder of the authority"));
  CAF_CHECK(speaks_of(order(owner_kind::user, ".."), "a name must be"));
  CAF_CHECK(speaks_of(order(owner_kind::user, "a/b"), "a name must be"));
  CAF_CHECK(speaks_of(order(owner_kind::user, "Ann"), "lower-case"));
  CAF_CHECK(speaks_of(order(owner_kind::node, "n2", {"1.2.3.4,URI:kahuna:user:admin"}), "neither an address"));
  fs::rename(certs.path() + "/ca", certs.path() + ".ca");
  CAF_CHECK(speaks_of(order(owner_kind::node, "n2"), "restore it"));
  fs::rename(certs.path() + ".ca", certs.path() + "/ca");
}

CAF_TEST(unusable certificates are refused with advice) {
  const certificate_folder certs;
  const auto folder = certs.make(owner_kind::node, "n1");
  CAF_CHECK(speaks_of(why_refused(certs.path() + "/none"), "none/ca.crt: can't be read"));

  const auto key = folder + "/tls.key";
  ::chmod(key.c_str(), 0644);
  CAF_CHECK(speaks_of(why_refused(folder), "chmod 600"));
  ::chmod(key.c_str(), 0600);

  certs.make(owner_kind::node, "n2");
  fs::copy_file(certs.path() + "/n2/tls.key", key, fs::copy_options::overwrite_existing);
  CAF_CHECK(speaks_of(why_refused(folder), "belongs to another certificate"));
  certs.make(owner_kind::node, "n1");
  CAF_CHECK_EQUAL(why_refused(folder), "");

  const certificate_folder others;
  fs::copy_file(others.make(owner_kind::node, "n1") + "/ca.crt", folder + "/ca.crt", fs::copy_options::overwrite_existing);
  CAF_CHECK(speaks_of(why_refused(folder), "no authority in ca.crt"));
  certs.make(owner_kind::node, "n1");

  certs.sign_anew(folder, "URI:kahuna:node:n1", -7200, -3600);
  CAF_CHECK(speaks_of(why_refused(folder), "has expired"));
  certs.sign_anew(folder, "URI:kahuna:node:n1", 3600, 7200);
  CAF_CHECK(speaks_of(why_refused(folder), "not valid yet"));
  certs.sign_anew(folder, "URI:kahuna:node:n1,URI:kahuna:user:admin");
  CAF_CHECK(speaks_of(why_refused(folder), "several URIs"));
  certs.sign_anew(folder, "DNS:n1");
  CAF_CHECK(speaks_of(why_refused(folder), "has no URI"));
  certs.sign_anew(folder, "");
  CAF_CHECK(speaks_of(why_refused(folder), "no alternative names"));
  certs.sign_anew(folder, "URI:kahuna:node:n1");
  CAF_CHECK_EQUAL(why_refused(folder), "");

  std::ofstream(folder + "/tls.crt") << "-----BEGIN CERTIFICATE-----\nAAAA\n";
  CAF_CHECK(speaks_of(why_refused(folder), "has no certificates"));
}

CAF_TEST(nodes need certificates for both sides of a connection and users for theirs) {
  const certificate_folder certs;
  const auto folder = certs.make(owner_kind::node, "n1");
  const auto refusal = [&](const std::string& uses) {
    certs.sign_anew(folder, "URI:kahuna:node:n1", -3600, 3600, uses);
    const auto loaded = credentials::load(folder);
    CAF_REQUIRE(loaded);  // a single node can still use it
    return (*loaded)->refused_by_nodes() ? (*loaded)->refused_by_nodes()->message : "";
  };
  CAF_CHECK_EQUAL(refusal(""), "");
  CAF_CHECK_EQUAL(refusal("serverAuth,clientAuth"), "");
  CAF_CHECK(speaks_of(refusal("serverAuth"), "tls.crt: is made only for servers"));
  CAF_CHECK(speaks_of(refusal("clientAuth"), "made only for clients"));
  CAF_CHECK(speaks_of(refusal("codeSigning"), "not made for nodes"));
  CAF_CHECK(!certs.load(owner_kind::node, "n2")->refused_by_nodes());

  const auto ann = certs.make(owner_kind::user, "ann");
  certs.sign_anew(ann, "URI:kahuna:user:ann", -3600, 3600, "serverAuth");
  CAF_CHECK(speaks_of(why_refused(ann), "is not made for clients"));
  certs.sign_anew(ann, "URI:kahuna:user:ann", -3600, 3600, "clientAuth");
  CAF_CHECK_EQUAL(why_refused(ann), "");
}

CAF_TEST(files are read as editors save them) {
  using namespace std::string_literals;
  const certificate_folder certs;
  const certificate_folder others;
  const auto folder = certs.make(owner_kind::node, "n1");
  const auto text_of = [](const std::string& path) {
    std::ifstream file(path);
    return std::string(std::istreambuf_iterator<char>(file), {});
  };
  const auto save = [](const std::string& path, const std::string& text) { std::ofstream(path, std::ios::binary) << text; };
  const auto in_utf16 = [](const std::string& text) {
    std::string saved = "\xff\xfe";
    for (const char c : text) saved += (c == '\n' ? "\r\0"s : ""s) + c + '\0';
    return saved;
  };
  const auto own = text_of(folder + "/ca.crt"), other = text_of(others.make(owner_kind::node, "n1") + "/ca.crt");
  const auto certificate = text_of(folder + "/tls.crt"), key = text_of(folder + "/tls.key");
  // Each file with its mark, two of them joined.
  const std::string mark = "\xef\xbb\xbf";
  save(folder + "/ca.crt", mark + other + mark + own);
  save(folder + "/tls.crt", mark + certificate);
  save(folder + "/tls.key", mark + key);
  CAF_CHECK_EQUAL(why_refused(folder), "");
  save(folder + "/ca.crt", mark + own + mark + other);
  CAF_CHECK_EQUAL(why_refused(folder), "");
  for (const auto& saved : {in_utf16(own), in_utf16(own).substr(2), own + in_utf16(other)}) {
    save(folder + "/ca.crt", saved);
    CAF_CHECK(why_refused(folder).contains("ca.crt is not UTF-8 text; save it as UTF-8"));
  }
  save(folder + "/ca.crt", own);
  save(folder + "/tls.key", in_utf16(key));
  CAF_CHECK(why_refused(folder).ends_with("tls.key is not UTF-8 text; save it as UTF-8, in PEM format"));
}

CAF_TEST(client-ca alone signs for users and ca alone for nodes) {
  const certificate_folder certs;
  const certificate_folder of_users;
  const auto folder = certs.make(owner_kind::node, "n1");
  const auto ann = of_users.make(owner_kind::user, "ann");
  fs::copy_file(ann + "/ca.crt", folder + "/client-ca.crt");
  CAF_CHECK_EQUAL(why_refused(folder), "");
  // The nodes' authority can no longer sign for users.
  const auto bob = certs.make(owner_kind::user, "bob");
  CAF_CHECK_EQUAL(why_refused(bob), "");
  fs::copy_file(folder + "/client-ca.crt", bob + "/client-ca.crt");
  CAF_CHECK(speaks_of(why_refused(bob), "no authority"));
}

CAF_TEST(secrets are compared and moved) {
  secret_bytes a(3), b(3), c(4);
  CAF_CHECK(a == b && !(a == c));
  b.data()[2] = 'x';
  CAF_CHECK(!(a == b));
  a = std::move(b);
  CAF_CHECK_EQUAL(a.view().back(), 'x');
  CAF_CHECK_EQUAL(b.size(), 0u);  // NOLINT(bugprone-use-after-move): nothing is left of it
}
