// Completions in bash after kahuna-cli.
#define CAF_SUITE argument_completion
#include "caf/test/unit_test.hpp"

#include "cli/argument_completion.hpp"

#include <algorithm>

using kahuna::cli::argument_completions;

namespace {

using words = std::vector<std::string>;

bool offers(const words& typed, const std::string& word) {
  const auto found = argument_completions(typed);
  return std::find(found.begin(), found.end(), word) != found.end();
}

}  // namespace

CAF_TEST(commands are completed as in the shell) {
  CAF_CHECK(offers({""}, "get"));
  CAF_CHECK_EQUAL(argument_completions({"exp"}), words{"export"});
  CAF_CHECK_EQUAL(argument_completions({"ev"}), words{"eval"});
  CAF_CHECK_EQUAL(argument_completions({"at"}), words{"atomic"});
  CAF_CHECK_EQUAL(argument_completions({"add", "k", "1", "m"}), (words{"max", "min"}));
  CAF_CHECK_EQUAL(argument_completions({"ext"}), words{"extend"});
  CAF_CHECK_EQUAL(argument_completions({"cer"}), words{"certs"});
  CAF_CHECK_EQUAL(argument_completions({"ele"}), words{"elect"});
  CAF_CHECK_EQUAL(argument_completions({"cons"}), words{"console"});
  CAF_CHECK(argument_completions({"lock", "job", "--", "ge"}).empty());
  CAF_CHECK_EQUAL(argument_completions({"certs", ""}), (words{"node", "user"}));
  CAF_CHECK_EQUAL(argument_completions({"user", "add", "ann", "with", "s"}), words{"secret"});
  CAF_CHECK_EQUAL(argument_completions({"get", "by", "bu"}), words{"bucket"});
  CAF_CHECK(offers({"set", "a key", "a value with \"quotes\" and # more", ""}, "nx"));
  CAF_CHECK_EQUAL(argument_completions({"get", ""}), words{"by"});
}

CAF_TEST(commands that only the shell has are not offered) {
  CAF_CHECK_EQUAL(argument_completions({"exi"}), words{"exists"});
  for (const auto* word : {"begin", "commit", "rollback", "clear", "quit"}) CAF_CHECK(argument_completions({word}).empty());
  CAF_CHECK_EQUAL(argument_completions({"hel"}), words{"help"});
  CAF_CHECK_EQUAL(argument_completions({"help", "exi"}), (words{"exists", "exit"}));
}

CAF_TEST(bash cuts words at colons and equals signs) {
  CAF_CHECK(offers({"-c", "10.0.0.1", ":", "4870", "g"}, "get"));
  CAF_CHECK(offers({"--connect", "=", "10.0.0.1", ":", "4870", "g"}, "get"));
  CAF_CHECK(argument_completions({"-c", "10.0.0.1", ":", "4870"}).empty());
  CAF_CHECK(argument_completions({"--format", "=", "g"}).empty());
}

CAF_TEST(options come before the command) {
  CAF_CHECK_EQUAL(argument_completions({"--con"}), words{"--connect"});
  CAF_CHECK(offers({"--connect", "10.0.0.1:4870", "--raw", "g"}, "get"));
  CAF_CHECK(offers({"-c", "10.0.0.1:4870", "g"}, "get"));
  CAF_CHECK(argument_completions({"--connect", "g"}).empty());
  CAF_CHECK(argument_completions({}).empty());
  CAF_CHECK(argument_completions({"nonsense", "g"}).empty());
}
