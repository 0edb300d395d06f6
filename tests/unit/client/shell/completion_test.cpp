#define CAF_SUITE cli_completion
#include "client/shell/language/completion.hpp"

#include "caf/test/unit_test.hpp"
#include "client/shell/output/cluster_report.hpp"
#include "client/shell/language/command_help.hpp"
#include "client/shell/language/help_topics.hpp"
#include "client/shell/language/command_table.hpp"
#include "client/shell/language/shell_language.hpp"

using namespace kahuna;
using namespace kahuna::shell;

namespace {

std::string offered(std::string_view line) {
  std::string text;
  for (const auto& word : completions(line)) text += (text.empty() ? "" : " ") + word;
  return text;
}

// Its words, wherever lines break.
std::string unwrapped(std::string_view text) {
  std::string words;
  for (const char c : text)
    if (c != ' ' && c != '\n') words += c;
  return words;
}

// An argument that the grammar takes where the table names one.
std::string example_of(std::string_view argument) {
  if (argument == "KEY" || argument == "BUCKET" || argument == "PREFIX" || argument == "[PREFIX]") return "k";
  if (argument == "[TIME]") return "1m";
  if (argument == "RATE") return "1/s";
  if (argument == "[RATE]") return "1MiB/s";
  if (argument == "[TOPIC]") return "get";
  if (argument == "COMMAND...") return "\"get k\"";
  if (argument == "[NAME=VALUE...]") return "n=1";
  if (argument == "VALUE") return "\"v\"";
  if (argument == "NODE=HOST[:PORT]") return "n4=h:1";
  if (argument == "HOST:PORT") return "h:1";
  if (argument == "TIME" || argument == "TIME|forever|off" || argument == "MOMENT") return "1m";
  if (argument == "optimistic|pessimistic") return "optimistic";
  if (argument.front() >= 'a' && argument.front() <= 'z') return std::string(argument.substr(0, argument.find('|')));
  return "1";
}

}  // namespace

CAF_TEST(completion goes by position) {
  const std::vector<std::pair<std::string, std::string>> table{
      {"s", "scan session sessions set status"},
      {"SE", "session sessions set"},
      {"  cl", "clear cluster"},
      {"set", "set"},
      {"set ", ""},
      {"set k", ""},
      {"set k ", ""},
      {"set k \"v\"", ""},
      {"set k \"v", ""},
      {"set k 1", ""},
      {"set k 1 ", "cmp cmprev ex nx session xx"},
      {"set `k` \"a b\\\" # c\" ", "cmp cmprev ex nx session xx"},
      {"set k 1 c", "cmp cmprev"},
      {"SET k 1 NX ", "cmp cmprev ex session"},
      {"set k 1 xx ", "cmp cmprev ex session"},
      {"set k 1 cmp ", ""},
      {"set k 1 cmp 2 ", "cmprev ex nx session xx"},
      {"set k 1 nx ex 10 ", "cmp cmprev"},
      {"set k 1 nx nx ", ""},
      {"set k 1 wrong ", ""},
      {"eset k 1 e", "ex"},
      {"get ", "by"},
      {"get b", "by"},
      {"get by ", "bucket"},
      {"get by x ", ""},
      {"get by bucket ", ""},
      {"get by bucket b ", "after as before limit reverse"},
      {"eget by bucket b limit 5 ", "after as before reverse"},
      {"get by prefix b ", ""},
      {"get k ", "as at"},
      {"get `by` ", "as at"},
      {"get k at 3 ", ""},
      {"get k as ", "of"},
      {"get k as of ", "now"},
      {"get k as of now ", ""},
      {"scan by prefix p ", "after as before limit reverse"},
      {"scan ", "by"},
      {"scan by ", "prefix"},
      {"exists k ", "as"},
      {"delete ", "all by"},
      {"delete all ", "keys"},
      {"delete all keys ", "yes"},
      {"delete by ", "bucket prefix"},
      {"delete by prefix p ", "yes"},
      {"keys p ", "after as before limit reverse"},
      {"undo ", "by"},
      {"undo k ", "as"},
      {"undo k as of 5m ", "except nx preview shown yes"},
      {"delete k # ", ""},
      {"begin ", "as locking=optimistic locking=pessimistic timeout="},
      {"begin locking=p", "locking=pessimistic"},
      {"begin locking=optimistic ", "as timeout="},
      {"watch ", "by"},
      {"watch by ", "bucket prefix"},
      {"watch k ", "for from latest limit previous state"},
      {"watch k state l", "latest limit"},
      {"watch k state latest ", "for limit previous"},
      {"watch by prefix p from ", "now"},
      {"observe db ", "for limit"},
      {"lock db ", "delay ex note of shared wait"},
      {"lock db of 3 ", "delay ex note wait"},
      {"lo", "lock locks"},
      {"end ", "session"},
      {"describe ", "partition"},
      {"describe partition ", ""},
      {"help s", "scan scripts security session sessions set standby status"},
      {"help get ", "by"},
      {"help get by ", "bucket"},
      {"help set ", ""},
      {"grant ", "admin observe operate read role write"},
      {"grant read ", "on"},
      {"grant read, ", "admin observe operate read role write"},
      {"grant read, write on ", "bucket key prefix"},
      {"grant read on prefix ", ""},
      {"grant read on prefix a/ ", "to"},
      {"grant role web ", "to"},
      {"revoke observe ", "from"},
      {"user add ann ", "with"},
      {"user add ann with ", "password secret"},
      {"user password ann ", "off"},
      {"nonsense ", ""},
      {"# ", ""},
      {"\"", ""},
  };
  for (const auto& [line, expected] : table) {
    const auto found = offered(line);
    if (found != expected) CAF_ERROR("after [" << line << "]: [" << found << "], not [" << expected << "]");
  }
  CAF_CHECK(completions("").size() > 15);
}

CAF_TEST(the words of a rule of history are offered) {
  CAF_CHECK_EQUAL(offered("cluster set history a/ "), "forever off");
  CAF_CHECK_EQUAL(offered("cluster set history a/ 1h "), "no or revisions");
}

CAF_TEST(everything in the table is understood) {
  for (const auto& row : all_commands()) {
    std::string line = row.name;
    for (const auto& argument : row.arguments) line += " " + example_of(argument.label);
    CAF_MESSAGE(line);
    CAF_CHECK(!std::holds_alternative<kv::syntax_error>(parse_input(line)));
    for (const auto& option : row.options) {
      auto with_option = line + " " + std::string(option.words);
      if (!option.argument.empty()) with_option += (option.words.ends_with('=') ? "" : " ") + example_of(option.argument);
      CAF_MESSAGE(with_option);
      CAF_CHECK(!std::holds_alternative<kv::syntax_error>(parse_input(with_option)));
      // What is offered is an option of this position.
      if (row.is_offered) CAF_CHECK(!completions(line + " " + std::string(option.words.substr(0, 1))).empty());
    }
    if (!row.example.empty()) CAF_CHECK(!std::holds_alternative<kv::syntax_error>(parse_input(row.example)));
  }
}

CAF_TEST(help tells of every command and option) {
  const auto overview = help_overview();
  for (const auto& row : command_table()) {
    CAF_MESSAGE(row.name);
    CAF_CHECK_EQUAL(overview.find("\n  " + row.name + " ") != std::string::npos || overview.find("\n  " + row.name + "\n") != std::string::npos, row.is_offered);
    const auto text = help_on(row.name);
    CAF_CHECK(unwrapped(text).find(unwrapped(row.usage())) != std::string::npos);
    for (const auto& option : row.options) CAF_CHECK(unwrapped(text).find(unwrapped(option.summary)) != std::string::npos);
    for (const auto& shown : {text, overview})
      for (std::size_t at = 0; at < shown.size();) {
        const auto end = shown.find('\n', at);
        CAF_CHECK_LESS(columns_of(std::string_view(shown).substr(at, end - at)), 80u);
        at = end + 1;
      }
  }
  // A form that is too long for its column has its text below, where the others have theirs.
  CAF_CHECK(overview.find("\n  delete by bucket BUCKET …\n" + std::string(28, ' ') + "delete all keys") != std::string::npos);
  CAF_CHECK(overview.find("\n  get KEY …" + std::string(17, ' ') + "print the value") != std::string::npos);
  const auto get = help_on("  GET ");
  CAF_CHECK(get.find("get KEY [at REVISION]") != std::string::npos);
  CAF_CHECK(get.find("get by bucket BUCKET") != std::string::npos);
  CAF_CHECK(get.find("get by prefix") == std::string::npos);
  CAF_CHECK(help_on("get by prefix").find("the same as get by bucket") != std::string::npos);
  CAF_CHECK_EQUAL(help_on("eset"), help_on("set"));
  CAF_CHECK_EQUAL(help_on("nonsense"), "");
  CAF_CHECK_EQUAL(help_on(""), "");
}

CAF_TEST(help explains each topic and names its page) {
  for (const auto& row : help_topics()) {
    const std::string name(row.name);
    CAF_CHECK(find_help_topic(name) == &row);
    CAF_CHECK(help_on(name).find("In the manual: " + std::string(row.page)) != std::string::npos);
    CAF_CHECK(std::holds_alternative<shell_command>(parse_input("help " + name)));
  }
  CAF_CHECK_EQUAL(help_on("Zone"), help_on("zones"));
  CAF_CHECK_EQUAL(help_on("regions"), help_on("zones"));
  CAF_CHECK(help_on("backup").ends_with("\n" + help_on("backups")));
  CAF_CHECK_EQUAL(help_on("s"), "");
}

CAF_TEST(help explains the commands that are only arguments of the program) {
  for (const std::string name : {"import", "export", "backup", "backup verify", "restore", "elect", "console", "certs"}) {
    CAF_CHECK(help_on(name).starts_with("kahuna-cli " + name + " "));
    CAF_CHECK(help_overview().find("\n  " + name + " ") != std::string::npos);
    CAF_CHECK(std::holds_alternative<shell_command>(parse_input("help " + name)));
  }
  CAF_CHECK_EQUAL(help_on("verify"), help_on("backup verify"));
  CAF_CHECK_EQUAL(help_on("etcd import"), help_on("import"));
  CAF_CHECK(std::get<kv::syntax_error>(parse_input("backup x")).message.ends_with("kahuna-cli backup FILE"));
  CAF_CHECK(std::get<kv::syntax_error>(parse_input("verify x")).message.ends_with("kahuna-cli backup verify FILE"));
}

CAF_TEST(what a command takes is told from its arguments on) {
  const std::vector<std::pair<std::string, std::string>> table{
      {"", ""},
      {"ex", ""},
      {"extend", " KEY TIME"},
      {"extend ", "KEY TIME"},
      {"EXTEND k", ""},
      {"eextend k ", "TIME"},
      {"ttl", " KEY"},
      {"ttl \"a b\" ", ""},
      {"ttl \"a b", ""},
      {"set k v ", "[nx] [xx] [cmp VALUE] [cmprev REVISION] [ex TIME] [session]"},
      {"set k v nx ", ""},
      {"get by ", ""},
      {"get by bucket ", "BUCKET [limit N] [after KEY] [before KEY] [reverse] [as of MOMENT]"},
      {"cluster add ", "NODE=HOST[:PORT]"},
      {"cluster set history-max-age ", "TIME"},
      {"relock db ", "TOKEN TIME"},
      {"observe ", "NAME [limit N] [for TIME]"},
      {"commit ", ""},
      {"nonsense ", ""},
  };
  for (const auto& [line, hint] : table) CAF_CHECK_EQUAL(line + "|" + argument_hint(line).substr(0, hint.size()), line + "|" + hint);
  for (const auto* line : {"", "ex", "extend k", "set k v nx ", "get by ", "commit "}) CAF_CHECK_EQUAL(argument_hint(line), "");
}
