// Computations of logins by password and secret.
#define CAF_SUITE scram
#include "caf/test/unit_test.hpp"

#include <chrono>
#include <set>
#include <string>
#include <thread>

#include "messages/security/login_secret.hpp"
#include "messages/security/scram.hpp"

using namespace kahuna;
using namespace kahuna::security;

namespace {

std::string bytes_of(std::string_view hex) {
  std::string bytes;
  for (std::size_t i = 0; i < hex.size(); i += 2)
    bytes.push_back(static_cast<char>(std::stoi(std::string(hex.substr(i, 2)), nullptr, 16)));
  return bytes;
}

const result<login_keys>& wait_for(const stretched_password& password) {
  while (password.keys() == nullptr) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  return *password.keys();
}

}  // namespace

// For "pencil", stretched by PBKDF2 as in the RFC.
CAF_TEST(the exchange is that of RFC 7677) {
  const auto keys = keys_of_salted(bytes_of("c4a49510323ab4f952cac1fa99441939e78ea74d6be81ddf7096e87513dc615d"));
  const std::string_view terms =
      "n=user,r=rOprNGfwEbeRWgbNEkqO,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,"
      "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
  const auto proof = proof_of(keys, terms);
  CAF_CHECK(proof == bytes_of("747cdb65aa56224e2352137e52d7bdcad6a0f738df30782caa69a2cfb0277554"));
  const auto known = verifier_of(keys, "salt", password_cost);
  CAF_CHECK(signature_of(known.server_key, terms) ==
            bytes_of("eabae24d1062db75a9451ff0b6ea7e98c8546549ff741e672d3251b2397de46e"));
  CAF_CHECK(is_proof(known, terms, proof));
  CAF_CHECK(!is_proof(known, std::string(terms) + "0", proof));
  CAF_CHECK(!is_proof(known, terms, proof.substr(1)));
  CAF_CHECK(!is_proof(known, terms, ""));
}

// By Python's hashlib.scrypt(n=2**15, r=8, p=3). Stored verifiers depend on it.
CAF_TEST(a password is stretched by scrypt) {
  const auto keys = keys_of("correct horse battery", "0123456789abcdef", password_cost);
  CAF_REQUIRE(keys);
  const auto known = verifier_of(*keys, "0123456789abcdef", password_cost);
  CAF_CHECK(known.stored_key == bytes_of("f9b35ca738f9e75a92d62447f98047522a2c86139666843bbbc0afc985e1dbbc"));
  CAF_CHECK(known.server_key == bytes_of("b4d0a02b9c2de4e099a1a086cd76ecb7fd95b42cdbb47b36354b13bac09eef5f"));
  // Neither cheaper nor unlimited, whatever nodes ask for.
  CAF_CHECK(!keys_of("correct horse battery", "0123456789abcdef", password_cost - 1));
  CAF_CHECK(!keys_of("correct horse battery", "0123456789abcdef", 63));
}

CAF_TEST(a short password is refused with the required length) {
  const auto refused = make_verifier("elevenchars");
  CAF_REQUIRE(!refused);
  CAF_CHECK(refused.error().code == errc::invalid_argument);
  CAF_CHECK(refused.error().message.contains("at least 12 characters"));
  // Characters, not bytes.
  CAF_CHECK(!make_verifier("éééééé"));
  const auto twelve = make_verifier("éééééééééééé");
  CAF_REQUIRE(twelve);
  CAF_CHECK_EQUAL(twelve->cost, password_cost);
}

CAF_TEST(only secrets are checked directly) {
  const auto secret = make_secret();
  CAF_CHECK(is_secret(secret.view()));
  CAF_CHECK(!(make_secret() == secret));
  const auto known = verifier_of_secret(secret.view());
  CAF_CHECK(known.cost == 0 && known.salt.size() == 16);
  CAF_CHECK(check_secret(known, secret.view()));
  CAF_CHECK(!check_secret(known, make_secret().view()));
  CAF_CHECK(!check_secret(known, ""));
  auto of_password = known;
  of_password.cost = password_cost;
  CAF_CHECK(!check_secret(of_password, secret.view()));
  CAF_CHECK(make_verifier(secret.view())->cost == 0);
}

CAF_TEST(unknown users get a salt and a cost like others) {
  std::set<std::string> salts;
  std::set<std::uint32_t> costs;
  for (int i = 0; i < 64; ++i) {
    const auto name = "user" + std::to_string(i);
    const auto one = decoy_verifier("a key", name), again = decoy_verifier("a key", name);
    CAF_CHECK(one.salt == again.salt && one.cost == again.cost);
    CAF_CHECK(one.salt != decoy_verifier("another key", name).salt);
    CAF_CHECK_EQUAL(one.salt.size(), 16u);
    salts.insert(one.salt);
    costs.insert(one.cost);
  }
  CAF_CHECK_EQUAL(salts.size(), 64u);
  CAF_CHECK(costs == (std::set<std::uint32_t>{0, password_cost}));
}

CAF_TEST(a password is stretched once in a process) {
  const std::string salt = "0123456789abcdef";
  const login_secret ann("ann", "correct horse battery");
  const auto first = ann.stretch(salt, password_cost);
  // Another connection or client of the same user.
  CAF_CHECK(login_secret("ann", "correct horse battery").stretch(salt, password_cost) == first);
  CAF_CHECK(ann.stretch("another salt", password_cost) != first);
  CAF_CHECK(login_secret("ann", "another password").stretch(salt, password_cost) != first);
  const auto latest = ann.stretch(salt, password_cost);
  CAF_CHECK(latest == first && (ann.is_stretching() || first->keys() != nullptr));
  const auto& keys = wait_for(*first);
  CAF_CHECK(!ann.is_stretching());
  CAF_REQUIRE(keys);
  CAF_CHECK(keys->client_key == keys_of("correct horse battery", salt, password_cost)->client_key);
  CAF_CHECK(ann.stretch(salt, password_cost) == first);
}

CAF_TEST(a proof of low cost does not reveal a password) {
  const login_secret ann("ann", "correct horse battery");
  const auto asked = ann.stretch("salt", 0);
  CAF_REQUIRE(asked->keys() != nullptr && *asked->keys());
  CAF_CHECK(!((*asked->keys())->client_key == keys_of("correct horse battery", "salt", 0)->client_key));
  const auto secret = make_secret();
  CAF_CHECK((*login_secret("shop", secret.view()).stretch("salt", 0)->keys())->client_key ==
            keys_of(secret.view(), "salt", 0)->client_key);
}

CAF_TEST(wiped text is overwritten) {
  std::string text = "a password that is longer than what fits into the string itself";
  const auto* bytes = text.data();
  const auto capacity = text.capacity();
  wipe(text);
  CAF_CHECK(text.empty());
  CAF_CHECK(std::string_view(bytes, capacity).find_first_not_of('\0') == std::string_view::npos);
}
