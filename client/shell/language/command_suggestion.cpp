#include "client/shell/language/command_suggestion.hpp"

#include <algorithm>
#include <array>
#include <vector>

#include "client/shell/language/command_lexer.hpp"
#include "client/shell/language/command_table.hpp"
#include "core/base/text/ascii.hpp"
#include "core/base/text/nearest_word.hpp"

namespace kahuna::shell {

namespace {

struct foreign_word {
  std::string_view word;
  std::string_view hint;
};

constexpr std::string_view set_hint = "; to set a key: set KEY VALUE";
constexpr std::string_view get_hint = "; to read a key: get KEY";
constexpr std::string_view delete_hint = "; to delete a key: delete KEY";
constexpr std::string_view keys_hint = "; to list keys: keys, or keys PREFIX";
constexpr std::string_view expiry_hint = "; to let a key expire: extend KEY 60s";
constexpr std::string_view counter_hint = "; to count: add KEY 1, or add KEY -1";
constexpr std::string_view watch_hint = "; to see changes: watch KEY, or watch by prefix PREFIX";
constexpr std::string_view save_hint = "; in your system's shell: kahuna-cli backup FILE";
constexpr std::string_view access_hint =
    "; for users and rights: user list, user add NAME, grant read on prefix services/ to NAME";
constexpr std::string_view login_hint = "; to log in: kahuna-cli --user NAME; whoami shows the present user";
constexpr std::string_view flush_hint = "; to delete many keys: delete by prefix PREFIX, or delete all keys";

constexpr std::array<foreign_word, 80> foreign_words{{
    {"put", set_hint},
    {"store", set_hint},
    {"write", set_hint},
    {"insert", set_hint},
    {"setex", "; to set a key that expires: set KEY VALUE ex 60s"},
    {"psetex", "; to set a key that expires: set KEY VALUE ex 500ms"},
    {"setnx", "; to set a key only if it is absent: set KEY VALUE nx"},
    {"mset", "; to set several keys at once: begin, a set for each, commit"},
    {"msetnx", "; to set several keys at once: begin, a set with nx for each, commit"},
    {"read", get_hint},
    {"fetch", get_hint},
    {"cat", get_hint},
    {"show", get_hint},
    {"mget", "; to read several keys: get a b c"},
    {"select", get_hint},
    {"del", delete_hint},
    {"rm", delete_hint},
    {"remove", delete_hint},
    {"unset", delete_hint},
    {"unlink", delete_hint},
    {"drop", delete_hint},
    {"ls", keys_hint},
    {"list", keys_hint},
    {"dir", keys_hint},
    {"find", keys_hint},
    {"expire", expiry_hint},
    {"pexpire", expiry_hint},
    {"touch", expiry_hint},
    {"renew", expiry_hint},
    {"persist", "; to remove a key's expiry: extend KEY 0"},
    {"pttl", "; did you mean ttl?"},
    {"incr", counter_hint},
    {"decr", counter_hint},
    {"incrby", counter_hint},
    {"decrby", counter_hint},
    {"flushall", flush_hint},
    {"flushdb", flush_hint},
    {"dbsize", "; did you mean count?"},
    {"multi", "; did you mean begin?"},
    {"start", "; did you mean begin?"},
    {"txn", "; for a transaction: begin, commands, commit"},
    {"exec", "; did you mean commit?"},
    {"discard", "; did you mean rollback?"},
    {"abort", "; did you mean rollback?"},
    {"info", "; did you mean status?"},
    {"ping", "; did you mean status?"},
    {"health", "; did you mean status?"},
    {"members", "; did you mean cluster?"},
    {"nodes", "; did you mean cluster?"},
    {"subscribe", watch_hint},
    {"elect", "; to stand for election: lock NAME wait 1h note VALUE; for a program: kahuna-cli elect NAME -- COMMAND"},
    {"campaign", "; to stand for election: lock NAME wait 1h note VALUE; for a program: kahuna-cli elect NAME -- COMMAND"},
    {"acquire", "; did you mean lock?"},
    {"release", "; did you mean unlock?"},
    {"lease", "; to delete a key when its program ends: set KEY VALUE session"},
    {"backup", save_hint},
    {"restore", "; in your system's shell: kahuna-cli restore FILE"},
    {"verify", "; to check a backup, in your system's shell: kahuna-cli backup verify FILE"},
    {"console", "; in your system's shell: kahuna-cli console"},
    {"dump", "; in your system's shell: kahuna-cli export > FILE"},
    {"save", save_hint},
    {"snapshot", save_hint},
    {"acl", access_hint},
    {"permission", access_hint},
    {"permissions", access_hint},
    {"allow", access_hint},
    {"deny", "; rights can only be granted; to remove one: revoke"},
    {"auth", login_hint},
    {"login", login_hint},
    {"su", login_hint},
    {"passwd", "; to set a password: user password NAME"},
    {"password", "; to set a password: user password NAME"},
    {"users", "; did you mean user list?"},
    {"roles", "; did you mean role list?"},
    {"certs", "; in your system's shell: kahuna-cli certs user NAME"},
    {"shell", "; at a terminal, kahuna-cli without a command opens the shell"},
    {"kahuna-cli", "; leave out that word here"},
    {"version", "; did you mean --version?"},
    {"export", "; in your system's shell: kahuna-cli export > FILE"},
    {"import", "; in your system's shell: kahuna-cli import FILE"},
}};

// Words after `user` and `role` in etcd, Redis and databases.
constexpr std::array<foreign_word, 15> foreign_verbs{{
    {"grant-permission", "; to grant: grant read on prefix services/ to NAME"},
    {"revoke-permission", "; to revoke: revoke read on prefix services/ from NAME"},
    {"grant-role", "; to give a role: grant role ROLE to NAME"},
    {"revoke-role", "; to take a role: revoke role ROLE from NAME"},
    {"grant", "; to grant: grant read on prefix services/ to NAME"},
    {"revoke", "; to revoke: revoke read on prefix services/ from NAME"},
    {"delete", "; did you mean remove?"},
    {"del", "; did you mean remove?"},
    {"drop", "; did you mean remove?"},
    {"get", "; did you mean show?"},
    {"passwd", "; did you mean password?"},
    {"create", "; did you mean add?"},
    {"new", "; did you mean add?"},
    {"ls", "; did you mean list?"},
    {"lock", "; did you mean disable?"},
}};

}  // namespace

std::string_view guess_for_verb(std::string_view word) {
  const auto* known = std::find_if(foreign_verbs.begin(), foreign_verbs.end(), [&](const auto& f) { return f.word == word; });
  return known != foreign_verbs.end() ? known->hint : std::string_view{};
}

std::string guess_for(std::string_view word) {
  const auto lowered = to_lower(word.substr(0, 64));
  const auto* foreign =
      std::find_if(foreign_words.begin(), foreign_words.end(), [&](const auto& f) { return f.word == lowered; });
  if (foreign != foreign_words.end()) return std::string(foreign->hint);
  static const auto known = [] {
    std::vector<std::string_view> words;
    for (const auto& row : all_commands()) words.push_back(std::string_view(row.name).substr(0, row.name.find(' ')));
    return words;
  }();
  const auto near = nearest_word(lowered, known);
  return near.empty() ? "; help lists all" : "; did you mean " + std::string(near) + "?";
}

}  // namespace kahuna::shell
