// Certificate files that change while in use.
#define CAF_SUITE certificate_files
#include "caf/test/unit_test.hpp"

#include <filesystem>

#include "messages/security/certificate_files.hpp"
#include "tests/unit/messages/security/certificate_folder.hpp"

using namespace kahuna;
using namespace kahuna::security;
using kahuna::tests::certificate_folder;

namespace fs = std::filesystem;

CAF_TEST(only a complete set of files is loaded) {
  const certificate_folder certs;
  const auto folder = certs.make(owner_kind::node, "n1");
  const auto files = certificate_files::open(folder);
  CAF_REQUIRE(files);
  const auto first = (*files)->current();
  auto news = (*files)->look_again();
  CAF_CHECK(!news.is_renewed && news.trouble.empty());

  const auto next = certs.path() + ".next";
  fs::copy(folder, next);
  certs.make(owner_kind::node, "n1");
  fs::copy_file(next + "/tls.key", folder + "/tls.key.old");
  fs::rename(folder + "/tls.key", folder + "/tls.key.new");
  fs::rename(folder + "/tls.key.old", folder + "/tls.key");
  news = (*files)->look_again();
  CAF_CHECK(!news.is_renewed);
  CAF_CHECK(news.trouble.contains("belongs to another certificate"));
  CAF_CHECK((*files)->current() == first);

  fs::rename(folder + "/tls.key.new", folder + "/tls.key");
  news = (*files)->look_again();
  CAF_CHECK(news.is_renewed && news.trouble.empty());
  CAF_CHECK((*files)->current() != first);
  CAF_CHECK(!(*files)->look_again().is_renewed);
  fs::remove_all(next);
}

CAF_TEST(a renewal is checked like the first certificate) {
  const certificate_folder certs;
  const auto folder = certs.make(owner_kind::node, "n1");
  const auto find_wrong = [](const credentials& found) { return found.refused_by_nodes(); };
  const auto files = certificate_files::open(folder, find_wrong);
  CAF_REQUIRE(files);
  const auto first = (*files)->current();
  certs.sign_anew(folder, "URI:kahuna:node:n1", -3600, 3600, "serverAuth");
  const auto news = (*files)->look_again();
  CAF_CHECK(!news.is_renewed);
  CAF_CHECK((*files)->current() == first);
  const auto anew = certificate_files::open(folder, find_wrong);
  CAF_REQUIRE(!anew);
  CAF_CHECK_EQUAL(anew.error().message, news.trouble);
}

CAF_TEST(the files of another owner are refused) {
  const certificate_folder certs;
  const auto folder = certs.make(owner_kind::node, "n1");
  const auto files = certificate_files::open(folder);
  CAF_REQUIRE(files);
  const auto other = certs.make(owner_kind::node, "n2");
  for (const auto* name : {"/tls.key", "/tls.crt"})
    fs::copy_file(other + name, folder + name, fs::copy_options::overwrite_existing);
  const auto news = (*files)->look_again();
  CAF_CHECK(!news.is_renewed);
  CAF_CHECK(news.trouble.contains("is of node n2"));
}
