#define CAF_SUITE command_language
#include "caf/test/unit_test.hpp"

#include "core/base/prng.hpp"
#include "client/shell/language/command_language.hpp"
#include "core/base/text/moment.hpp"

using namespace kahuna;
using namespace kahuna::kv;
using kahuna::errc;
using kahuna::prng;

namespace {

using namespace std::string_literals;

constexpr auto ephemeral = durability::ephemeral;

struct good_line {
  std::string line;
  statement expected;
};

struct bad_line {
  std::string line;
  std::size_t column;
  std::string message;
};

statement on_key(std::string op_name, std::string key, command what) { return {std::move(op_name), std::move(key), std::move(what)}; }
statement on_list(std::string op_name, list_command what) { return {std::move(op_name), std::nullopt, std::move(what)}; }
statement on_many(std::string op_name, delete_many_command what) { return {std::move(op_name), std::nullopt, std::move(what)}; }
statement about_transaction(std::string name, command what) { return {std::move(name), std::nullopt, std::move(what)}; }

void check(const std::vector<good_line>& table) {
  for (const auto& row : table) {
    const auto parsed = parse_line(row.line);
    if (const auto* e = std::get_if<syntax_error>(&parsed)) CAF_ERROR(row.line << " -> " << to_error(*e, 1).message);
    CAF_CHECK(std::holds_alternative<statement>(parsed));
    if (parsed != parsed_line{row.expected}) CAF_ERROR("not the expected statement: " << row.line);
  }
}

void check(const std::vector<bad_line>& table) {
  for (const auto& row : table) {
    const auto parsed = parse_line(row.line);
    const auto* e = std::get_if<syntax_error>(&parsed);
    if (!e) {
      CAF_ERROR("no error: " << row.line);
      continue;
    }
    CAF_CHECK_EQUAL(row.line + " -> " + std::to_string(e->column) + " " + e->message,
                    row.line + " -> " + std::to_string(row.column) + " " + row.message);
  }
}

// A text in quotes that the language reads back as `bytes`, with the choices that there are made at random.
std::string write_quoted(std::string_view bytes, prng& dice) {
  static constexpr std::string_view digits = "0123456789abcdefABCDEF";
  const char quote = "\"'`"[dice.below(3)];
  std::string text(1, quote);
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == quote || c == '\\') {
      text += '\\';
      text += c;
    } else if (c == '\n' && dice.chance(1, 2)) {
      text += "\\n";
    } else if (dice.chance(1, 4)) {
      text += "\\x";
      text += digits[byte >> 4];
      text += digits[(byte & 15) >= 10 && dice.chance(1, 2) ? (byte & 15) + 6 : byte & 15];
    } else {
      text += c;
    }
  }
  return text + quote;
}

std::string draw_bytes(prng& dice, std::size_t bytes_max) {
  std::string bytes(dice.below(bytes_max + 1), '\0');
  for (auto& c : bytes) c = static_cast<char>(dice.below(256));
  return bytes;
}

std::string draw_case(std::string_view keyword, prng& dice) {
  std::string text(keyword);
  for (auto& c : text)
    if (c >= 'a' && c <= 'z' && dice.chance(1, 2)) c = static_cast<char>(c - 'a' + 'A');
  return text;
}

std::string blanks(prng& dice) { return std::array{" ", "  ", "\t", " \t "}[dice.below(4)]; }

}  // namespace

CAF_TEST(blank and comment lines are no statements) {
  for (const auto* line : {"", " ", "\t  \t", "#", "# set a 1", "   # set a", "\r", " \r", "#\r"})
    if (!std::holds_alternative<std::monostate>(parse_line(line))) CAF_ERROR("not blank: " << line);
}

CAF_TEST(set and its conditions) {
  check(std::vector<good_line>{
      {"set a 1", on_key("set", "a", set_request{.key = "a", .value = "1"})},
      {"SET a 1", on_key("set", "a", set_request{.key = "a", .value = "1"})},
      {"eSet a 1", on_key("eset", "a", set_request{.key = "a", .value = "1", .space = ephemeral})},
      {"\tset\ta\t1\t\r", on_key("set", "a", set_request{.key = "a", .value = "1"})},
      {"set a 1 # two", on_key("set", "a", set_request{.key = "a", .value = "1"})},
      {"set a '1'# two", on_key("set", "a", set_request{.key = "a", .value = "1"})},
      {"set a 1 ; # two", on_key("set", "a", set_request{.key = "a", .value = "1"})},
      {"set a 1;", on_key("set", "a", set_request{.key = "a", .value = "1"})},
      {"set a '#'", on_key("set", "a", set_request{.key = "a", .value = "#"})},
      {"set a '' nx", on_key("set", "a", set_request{.key = "a", .value = "", .if_absent = true})},
      {"set a '1' XX", on_key("set", "a", set_request{.key = "a", .value = "1", .if_present = true})},
      {"set a 1 nx xx", on_key("set", "a", set_request{.key = "a", .value = "1", .if_absent = true, .if_present = true})},
      {"set a 1 cmp 'x y'", on_key("set", "a", set_request{.key = "a", .value = "1", .if_value = "x y"})},
      {"set a 1 cmp ''", on_key("set", "a", set_request{.key = "a", .value = "1", .if_value = ""})},
      {"set a 1 cmprev -1", on_key("set", "a", set_request{.key = "a", .value = "1", .if_revision = -1})},
      {"set a 1 ex 10000", on_key("set", "a", set_request{.key = "a", .value = "1", .expires = std::chrono::milliseconds(10'000)})},
      {"set a 1 ex 60s", on_key("set", "a", set_request{.key = "a", .value = "1", .expires = std::chrono::milliseconds(60'000)})},
      {"set a 1 EX 1H30m", on_key("set", "a", set_request{.key = "a", .value = "1", .expires = std::chrono::milliseconds(5'400'000)})},
      {"set a 1 ex 500ms", on_key("set", "a", set_request{.key = "a", .value = "1", .expires = std::chrono::milliseconds(500)})},
      {"set a 1 ex -5", on_key("set", "a", set_request{.key = "a", .value = "1", .expires = std::chrono::milliseconds(-5)})},
      {"set a 1 ex 9ms cmprev 0 cmp 2 xx",
       on_key("set", "a",
              set_request{.key = "a", .value = "1", .if_present = true, .if_value = "2", .if_revision = 0, .expires = std::chrono::milliseconds(9)})},
      {"set a 1 cmprev 9223372036854775807",
       on_key("set", "a", set_request{.key = "a", .value = "1", .if_revision = INT64_MAX})},
      {"set a 1 cmprev -9223372036854775808",
       on_key("set", "a", set_request{.key = "a", .value = "1", .if_revision = INT64_MIN})},
  });
}

CAF_TEST(values are quoted or bare and kept as typed) {
  for (const auto* value : {"0", "-0", "007", "-12", "3.14", "1e9", "1.50E-3", "true", "TRUE", "False", "99999999999999999999999999", "hello",
                            "10.0.0.7:8080", "/usr/bin", "nxt", "1.", ".5", "-", "a@b.c"})
    check(std::vector<good_line>{{"set a "s + value, on_key("set", "a", set_request{.key = "a", .value = value})}});
  check(std::vector<bad_line>{
      {"set a +1", 7, "unexpected character +; put a key or value with it in quotes"},
      {"set a hello world", 13, "expected nx, xx, cmp, cmprev, ex, session or end of line, found world; put a value of several words in quotes"},
  });
}

CAF_TEST(a comment does not cut a word) {
  const std::string message = "a # inside a word; put the word in quotes if the # belongs to it, or a blank before the # to begin a comment";
  check(std::vector<bad_line>{{"delete user#42", 12, message}, {"set a 1# two", 8, message}, {"get#", 4, message}});
  check(std::vector<good_line>{{"delete user #42", on_key("delete", "user", delete_request{"user"})},
                               {"delete 'user#42'", on_key("delete", "user#42", delete_request{"user#42"})}});
}

CAF_TEST(what other programs make of text is named) {
  const std::string quote = "a typographic quote, which has no meaning here; write \" or '";
  check(std::vector<bad_line>{
      {"set a \xe2\x80\x9cone\xe2\x80\x9d", 7, quote},
      {"set a one\xe2\x80\x99", 10, quote},
      {"set\xc2\xa0""a 1", 4, "an unusual kind of blank, perhaps copied from a web page; type an ordinary one"},
      {"set a \xe2\x80\x93""1", 7, "a typographic dash; write - or put the text in quotes"},
      {"\xef\xbb\xbfset a 1", 1, "a byte-order mark; save the text without it"},
      {"get \x1b[1ma", 5, "an escape character, perhaps from coloured text of a terminal; copy the text without its colours"},
      {"# all\rset a 1\rget a", 6, "a carriage return inside a comment; save the file with line feeds at the ends of its lines"},
      {"; a comment", 1, "a comment begins with #, not with ;"},
      {"get a; get b", 6, "a ; cannot separate commands; write one command per line, and put text with a ; in quotes"},
      {"keys user:*", 11, "unexpected character *; write a prefix without it (keys app/, get by prefix app/, delete by prefix app/), "
                          "or put a key or value with it in quotes"},
      {"set a b ttl 10", 9, "expected nx, xx, cmp, cmprev, ex, session or end of line, found ttl; write an expiry as ex 10s"},
      {"set a b nx EXPIRES 1h", 12, "expected nx, xx, cmp, cmprev, ex, session or end of line, found EXPIRES; write an expiry as ex 10s"},
      {"kahuna-cli status", 1, "unknown command kahuna-cli; leave out that word here"},
  });
}

CAF_TEST(what is stored can be asked for) {
  check(std::vector<good_line>{
      {"keys", on_list("keys", {.is_scan = true, .content = list_content::keys})},
      {"keys a/ limit 5 after a/b as of now",
       on_list("keys", {.is_scan = true, .prefix_or_bucket = "a/", .limit = 5, .after = "a/b", .is_as_of_now = true, .content = list_content::keys})},
      {"ekeys limit 5", on_list("ekeys", {.is_scan = true, .space = ephemeral, .limit = 5, .content = list_content::keys})},
      {"keys 'limit'", on_list("keys", {.is_scan = true, .prefix_or_bucket = "limit", .content = list_content::keys})},
      {"buckets", on_list("buckets", {.is_scan = true, .content = list_content::buckets})},
      {"count a as of 1700000000005", on_list("count", {.is_scan = true, .prefix_or_bucket = "a", .as_of = kv::moment_of(1700000000005), .content = list_content::count})},
      {"ttl a", on_key("ttl", "a", ttl_command{"a"})},
      {"ettl a", on_key("ettl", "a", ttl_command{"a", ephemeral})},
      {"delete by", on_key("delete", "by", delete_request{"by"})},
      {"delete by prefix a/", on_many("delete by prefix", {.prefix_or_bucket = "a/"})},
      {"delete all keys", on_many("delete all keys", {})},
      {"edelete ALL keys yes", on_many("edelete all keys", {.space = ephemeral, .is_confirmed = true})},
      {"delete all", on_key("delete", "all", delete_request{"all"})},
      {"undo a as of 1700000000000 yes", on_key("undo", "a", undo_command{watched_kind::key, "a", moment_of(1'700'000'000'000), true})},
      {"undo a as of 1700000000000 except prefix b except prefix except prefix 'yes' except prefix nx",
       on_key("undo", "a",
              undo_command{.name = "a",
                           .as_of = moment_of(1'700'000'000'000),
                           .excepted = {"prefix", "prefix"},
                           .excepted_prefixes = {"b", "yes"},
                           .if_absent = true})},
      {"undo by prefix '' as of 1700000000000",
       statement{"undo by prefix", std::nullopt, undo_command{watched_kind::prefix, "", moment_of(1'700'000'000'000)}}},
      {"history a", on_key("history", "a", history_command{"a"})},
      {"history 'a' limit 3", on_key("history", "a", history_command{"a", 3})},
      {"history a before 7", on_key("history", "a", history_command{"a", 20, 7})},
      {"edelete BY bucket a yes", on_many("edelete by bucket", {.is_bucket = true, .prefix_or_bucket = "a", .space = ephemeral, .is_confirmed = true})},
      {"scan by prefix p as of now", on_list("scan by prefix", {.is_scan = true, .prefix_or_bucket = "p", .is_as_of_now = true})},
  });
  check(std::vector<bad_line>{
      {"count limit 1", 7, "expected as of or end of line, found limit"},
      {"delete by name", 8, "expected bucket or prefix after by; a key named by must be quoted"},
      {"delete by prefix a no", 20, "expected yes or end of line, found no"},
      {"undo a", 7, "expected as of MOMENT, found end of line"},
      {"undo a as of now", 8, "undo needs a former moment, such as 10m (ago)"},
      {"undo by prefix a as of 5 yes", 18, "this moment is before 2000; for a time ago add its unit, such as 5m"},
      {"get a as of 1763860000", 13, "1763860000 looks like Unix time in seconds; give milliseconds, 1763860000000"},
  });
}

CAF_TEST(keys are quoted or bare) {
  for (const auto* key : {"a", "A-b_c.d/e:f@g", "10.0.0.7:8080", "-", "12", "true", "set", "nx", "at", "limit"})
    check(std::vector<good_line>{{"get "s + key, on_key("get", key, get_request{.key = key})}});
  check(std::vector<good_line>{
      {"get `a b`", on_key("get", "a b", get_request{.key = "a b"})},
      {"get \"a'b`\"", on_key("get", "a'b`", get_request{.key = "a'b`"})},
      {"get 'по-русски'", on_key("get", "по-русски", get_request{.key = "по-русски"})},
      {"get ''", on_key("get", "", get_request{})},
      {"get \"by\"", on_key("get", "by", get_request{.key = "by"})},
      {"get `by` at 1", on_key("get", "by", get_request{.key = "by", .at_revision = 1})},
      {"exists by", on_key("exists", "by", exists_request{.key = "by"})},
      {R"(get "\n\t\r\\\"\x41\xfF")", on_key("get", "\n\t\r\\\"A\xff", get_request{.key = "\n\t\r\\\"A\xff"})},
      {R"(get '\'')", on_key("get", "'", get_request{.key = "'"})},
      {R"(get `\``)", on_key("get", "`", get_request{.key = "`"})},
      {R"(get "a\x00b")", on_key("get", "a\0b"s, get_request{.key = "a\0b"s})},
  });
}

CAF_TEST(several keys are read or deleted by one command) {
  const auto several = [](std::string op_name, several_keys_command what) { return statement{std::move(op_name), std::nullopt, std::move(what)}; };
  check(std::vector<good_line>{
      {"get a b 'at'", several("get", {.keys = {"a", "b", "at"}})},
      {"eget a by as of now", several("eget", {.keys = {"a", "by"}, .space = ephemeral})},
      {"get a b as of 1700000000005", several("get", {.keys = {"a", "b"}, .as_of = kv::moment_of(1700000000005)})},
      {"delete a b 'cmp'", several("delete", {.keys = {"a", "b", "cmp"}, .is_deletion = true})},
      {"delete all a", several("delete", {.keys = {"all", "a"}, .is_deletion = true})},
  });
}

CAF_TEST(letters are letters) {
  for (const std::string word : {"Jürgen", "по-русски", "東京", "Zoë/1", "mañana@x", "ªµº"})
    check(std::vector<good_line>{{"set " + word + " " + word, on_key("set", word, set_request{.key = word, .value = word})}});
  const std::string advice = "; put a key or value with it in quotes";
  check(std::vector<bad_line>{
      {"set a 5€", 8, "unexpected character €" + advice},
      {"set a 😀", 7, "unexpected character 😀" + advice},
      {"set a １；２", 10, "unexpected character ；" + advice},
      {"get caf\xe9", 8, "unexpected character \\xe9" + advice},
      {"get é'b'", 7, "expected a blank before the quote"},
  });
}

CAF_TEST(text that was quoted as json is read) {
  check(std::vector<good_line>{
      {R"(get "J\u00fcrgen\/\b\f")", on_key("get", "Jürgen/\b\f", get_request{.key = "Jürgen/\b\f"})},
      {R"(get "\ud83d\ude00 \u0000")", on_key("get", "😀 \0"s, get_request{.key = "😀 \0"s})},
  });
  const std::string message = "expected four hexadecimal digits after \\u, and two such escapes for a character above \\uffff, as in JSON";
  for (const std::string line : {R"(get "\u12")", R"(get "\u12g4")", R"(get "\ud83d")", R"(get "\ud83dxx")", R"(get "\ud83d\u0041")", R"(get "\ude00")"})
    check(std::vector<bad_line>{{line, 6, message}});
}

CAF_TEST(moments are given as people have them) {
  constexpr std::uint64_t now_ms = 1'797'907'380'000;  // 2026-12-22T02:43:00Z
  const auto moment = [&](const std::string& written) {
    const auto parsed = parse_line("get a as of " + written, now_ms);
    const auto* said = std::get_if<statement>(&parsed);
    return said != nullptr ? std::get<get_request>(said->what).as_of : timestamp{};
  };
  CAF_CHECK(moment("5m") == moment_of(now_ms - 300'000));
  CAF_CHECK(moment("-1h30m") == moment_of(now_ms - 5'400'000));
  for (const std::string date : {"2026-12-22T02:43:00Z", "2026-12-22T02:43Z", "2026-12-22T02:43:00.000Z", "\"2026-12-22T03:43:00+01:00\"",
                                 "'2026-12-22 02:43:00 UTC'"})
    CAF_CHECK(moment(date) == moment_of(now_ms));
  CAF_CHECK(moment("2026-12-22T02:42:59.75Z") == moment_of(now_ms - 250));
  CAF_CHECK_EQUAL(write_date(now_ms - 250), "2026-12-22T02:42:59.750Z");
  check(std::vector<bad_line>{
      {"get a as of 2026-12-22T02:43:00", 13,
       "expected a moment, such as now, 5m (ago), 2026-12-22T02:43:00Z or a timestamp, found 2026-12-22T02:43:00; a date ends with its zone: "
       "Z, or in quotes +01:00"},
      {"get a as of 2026-02-31T02:43:00Z", 13,
       "expected a moment, such as now, 5m (ago), 2026-12-22T02:43:00Z or a timestamp, found 2026-02-31T02:43:00Z; a date ends with its zone: "
       "Z, or in quotes +01:00"},
      {"get a as of 9999w", 13, "9999w ago is before 1970; give a shorter time"},
  });
}

CAF_TEST(reads deletions and extensions) {
  check(std::vector<good_line>{
      {"get a", on_key("get", "a", get_request{.key = "a"})},
      {"eget a at 0", on_key("eget", "a", get_request{.key = "a", .space = ephemeral, .at_revision = 0})},
      {"get a AT -1", on_key("get", "a", get_request{.key = "a", .at_revision = -1})},
      {"get at at 3", on_key("get", "at", get_request{.key = "at", .at_revision = 3})},
      {"exists a", on_key("exists", "a", exists_request{.key = "a"})},
      {"EEXISTS a", on_key("eexists", "a", exists_request{.key = "a", .space = ephemeral})},
      {"delete a", on_key("delete", "a", delete_request{.key = "a"})},
      {"edelete a", on_key("edelete", "a", delete_request{.key = "a", .space = ephemeral})},
      {"delete a cmprev 3 CMP 'old'", on_key("delete", "a", delete_request{.key = "a", .if_value = "old", .if_revision = 3})},
      {"delete cmp", on_key("delete", "cmp", delete_request{.key = "cmp"})},
      {"eextend a 5s cmp b", on_key("eextend", "a", extend_request{.key = "a", .space = ephemeral, .if_value = "b", .expires = std::chrono::milliseconds(5000)})},
      {"add a 1", on_key("add", "a", add_request{.key = "a", .amount = 1})},
      {"eadd a -5 max 9", on_key("eadd", "a", add_request{.key = "a", .space = ephemeral, .amount = -5, .max = 9})},
      {"extend a 0", on_key("extend", "a", extend_request{.key = "a"})},
      {"eextend a 5000", on_key("eextend", "a", extend_request{.key = "a", .space = ephemeral, .expires = std::chrono::milliseconds(5000)})},
  });
}

CAF_TEST(lists and their pages) {
  check(std::vector<good_line>{
      {"get by bucket services/auth", on_list("get by bucket", {.prefix_or_bucket = "services/auth"})},
      {"Get  BY\tPrefix services/auth", on_list("get by prefix", {.prefix_or_bucket = "services/auth"})},
      {"eget by bucket b", on_list("eget by bucket", {.prefix_or_bucket = "b", .space = ephemeral})},
      {"eget by prefix 'b'", on_list("eget by prefix", {.prefix_or_bucket = "b", .space = ephemeral})},
      {"scan by prefix p", on_list("scan by prefix", {.is_scan = true, .prefix_or_bucket = "p"})},
      {"escan by prefix p", on_list("escan by prefix", {.is_scan = true, .prefix_or_bucket = "p", .space = ephemeral})},
      {"scan by prefix ''", on_list("scan by prefix", {.is_scan = true})},
      {"get by bucket by", on_list("get by bucket", {.prefix_or_bucket = "by"})},
      {"get by bucket limit limit 1", on_list("get by bucket", {.prefix_or_bucket = "limit", .limit = 1})},
      {"get by bucket b limit 2 after 'b/x y'", on_list("get by bucket", {.prefix_or_bucket = "b", .limit = 2, .after = "b/x y"})},
      {"scan by prefix p AFTER p1 LIMIT 4294967295",
       on_list("scan by prefix", {.is_scan = true, .prefix_or_bucket = "p", .limit = 4294967295, .after = "p1"})},
  });
}

CAF_TEST(transactions are known words) {
  check(std::vector<good_line>{
      {"begin", about_transaction("begin", begin_command{})},
      {"BEGIN locking=optimistic timeout = 500ms as of now", about_transaction("begin", begin_command{locking_mode::optimistic, 500, {}, true})},
      {"begin locking=pessimistic", about_transaction("begin", begin_command{})},
      {"begin as of 115596328968060933", about_transaction("begin", begin_command{.as_of = timestamp{115596328968060933}})},
      {"commit", about_transaction("commit", commit_step{})},
      {"rollback", about_transaction("rollback", rollback_step{})},
      {"get a as of now", on_key("get", "a", get_request{.key = "a"})},
      {"eget a AS OF 1763860000123", on_key("eget", "a",
              get_request{.key = "a", .space = durability::ephemeral, .as_of = timestamp{(std::uint64_t{1763860000123} << 16) | 0xFFFF}})},
      {"exists a as of 1700000000005", on_key("exists", "a", exists_request{.key = "a", .as_of = kv::moment_of(1700000000005)})},
      {"get by bucket b as of 115596328968060933 limit 2",
       statement{"get by bucket", std::nullopt,
                 list_command{.prefix_or_bucket = "b", .limit = 2, .as_of = timestamp{115596328968060933}}}},
  });
  check(std::vector<bad_line>{
      {"begin locking", 14, "expected =, found end of line"},
      {"begin locking=often", 15, "expected optimistic or pessimistic, found often"},
      {"begin timeout=0", 15, "number 0 is out of range; it must be 1 to 600000"},
      {"begin timeout=1s timeout=2s", 18, "timeout is given twice"},
      {"begin again", 7, "expected locking, timeout, as of or end of line, found again"},
      {"commit now", 8, "expected end of line, found now"},
      {"rollback =", 10, "expected end of line, found ="},
      {"get a as", 9, "expected of, found end of line"},
      {"get a as of", 12, "expected a moment, such as now, 5m (ago), 2026-12-22T02:43:00Z or a timestamp, found end of line"},
      {"get a as of -1", 13, "number -1 is out of range; it must be 0 to 9223372036854775807"},
      {"get a as of now as of now", 17, "as of is given twice"},
      {"get a at 1 as of now", 12, "at and as of contradict each other; give one of them"},
      {"get a as of now at 1", 17, "at and as of contradict each other; give one of them"},
  });
}

CAF_TEST(watches) {
  const auto watch = [](std::string op_name, watch_command what) { return statement{std::move(op_name), std::nullopt, std::move(what)}; };
  check(std::vector<good_line>{
      {"watch a", watch("watch", {.name = "a"})},
      {"eWatch a limit 3", watch("ewatch", {.name = "a", .space = ephemeral, .limit = 3})},
      {"watch 'by'", watch("watch", {.name = "by"})},
      {"watch state STATE", watch("watch", {.name = "state", .with_state = true})},
      {"watch by bucket b state previous latest", watch("watch by bucket", {.kind = watched_kind::bucket, .name = "b", .with_state = true, .with_previous = true, .latest = true})},
      {"ewatch by prefix '' for 1m", watch("ewatch by prefix", {.kind = watched_kind::prefix, .space = ephemeral, .for_ms = 60'000})},
      {"watch a from 115596328968060933", watch("watch", {.name = "a", .from = timestamp{115596328968060933}})},
      {"watch a from 5 for 250ms", watch("watch", {.name = "a", .from = timestamp{(5 << 16) | 0xFFFF}, .for_ms = 250})},
      {"watch a from now", watch("watch", {.name = "a"})},
      {"observe db limit 1 for 5s", watch("observe", {.kind = watched_kind::lock, .name = "db", .with_state = true, .limit = 1, .for_ms = 5000})},
  });
  check(std::vector<bad_line>{
      {"watch", 6, "expected a key, found end of line"},
      {"watch by", 7, "expected bucket or prefix after by; a key named by must be quoted"},
      {"watch a b", 9, "expected from, state, previous, latest, limit, for or end of line, found b"},
      {"watch a from", 13, "expected a moment, such as now, 5m (ago), 2026-12-22T02:43:00Z or a timestamp, found end of line"},
      {"watch a from 5 state", 16, "from and state contradict each other; give one of them"},
      {"watch a state from now", 15, "from and state contradict each other; give one of them"},
      {"watch a from 1763860000", 14, "1763860000 looks like Unix time in seconds; give milliseconds, 1763860000000"},
      {"watch a limit 0", 15, "number 0 is out of range; it must be 1 to 9223372036854775807"},
      {"watch a for ever", 13, "expected a time, such as 30s, found ever"},
      {"watch a latest latest", 16, "latest is given twice"},
      {"observe", 8, "expected the name of a lock, found end of line"},
      {"observe db state", 12, "expected limit, for or end of line, found state"},
  });
}

CAF_TEST(locks and sessions) {
  const auto about = [](std::string op_name, command what) { return statement{std::move(op_name), std::nullopt, std::move(what)}; };
  const timestamp token{117669005913030658};
  attach_request attached;
  attached.key = "a";
  attached.value = "1";
  attached.if_absent = true;
  check(std::vector<good_line>{
      {"set a 1 session nx", on_key("set", "a", attached)},
      {"lock db", about("lock", lock_command{.name = "db"})},
      {"LOCK db shared wait 30s", about("lock", lock_command{.name = "db", .mode = claim_mode::shared, .wait_ms = 30'000})},
      {"lock db of 3 ex 1m delay 500ms note 'worker 1'",
       about("lock", lock_command{.name = "db", .mode = claim_mode::counted, .places = 3, .expires_ms = 60'000, .delay_ms = 500, .note = "worker 1"})},
      {"unlock db", about("unlock", unlock_command{"db"})},
      {"unlock db 117669005913030658", about("unlock", unlock_command{"db", token})},
      {"relock db 117669005913030658 60s", about("relock", relock_command{"db", token, 60'000})},
      {"holders db", about("holders", holders_command{"db"})},
      {"locks", about("locks", locks_command{})},
      {"locks jobs/ after jobs/a limit 5", about("locks", locks_command{"jobs/", "jobs/a", 5})},
      {"locks limit 5", about("locks", locks_command{.limit = 5})},
      {"locks 'limit'", about("locks", locks_command{"limit"})},
      {"sessions", about("sessions", sessions_command{})},
      {"sessions services/", about("sessions", sessions_command{"services/"})},
      {"require db 117669005913030658", about("require", require_command{"db", token})},
      {"session", about("session", session_command{})},
      {"session 30s", about("session", session_command{30'000})},
      {"END  Session", about("end session", end_session_command{})},
  });
  check(std::vector<bad_line>{
      {"lock", 5, "expected the name of a lock, found end of line"},
      {"lock db shared of 3", 16, "shared and of contradict each other; give one of them"},
      {"lock db of 3 shared", 14, "shared and of contradict each other; give one of them"},
      {"lock db of 1025", 12, "number 1025 is out of range; it must be 1 to 1024"},
      {"lock db delay 1h", 15, "1h is out of range; it must be 0 to 600000 ms"},
      {"lock db now", 9, "expected shared, of, wait, ex, delay, note or end of line, found now"},
      {"unlock db mine", 11, "expected the token of a lock, as holders shows it, found mine"},
      {"relock db 5", 12, "expected an expiry, such as 500ms, 60s or 5m, found end of line"},
      {"holders db 1", 12, "expected end of line, found 1"},
      {"require db", 11, "expected the token of a lock, as holders shows it, found end of line"},
      {"end", 4, "expected session, found end of line"},
  });
  CAF_CHECK(lock_of(lock_command{.name = "db"}) == "db");
  CAF_CHECK(lock_of(watch_command{.kind = watched_kind::lock, .name = "db"}) == "db");
  CAF_CHECK(lock_of(watch_command{.name = "a"}) == std::nullopt);
  CAF_CHECK(lock_of(attached) == std::nullopt);
  CAF_CHECK(set_of(command(attached)) != nullptr);
}

CAF_TEST(what is missing or too much is pointed at) {
  check(std::vector<bad_line>{
      {"frobnicate a", 1, "unknown command frobnicate; help lists all"},
      {"  sett a 1", 3, "unknown command sett; did you mean set?"},
      {"'set' a 1", 1, "expected a command, found quoted text"},
      {"= a", 1, "expected a command, found ="},
      {"very-long-word-that-goes-on-and-on-for-more-than-forty-bytes", 1,
       "unknown command very-long-word-that-goes-on-and-on-for-m…; help lists all"},
      {"set", 4, "expected a key, found end of line"},
      {"set key1", 9, "expected a value, found end of line"},
      {"set key ", 9, "expected a value, found end of line"},
      {"set key\r", 8, "expected a value, found end of line"},
      {"set key # 1", 9, "expected a value, found end of line"},
      {"set = 1", 5, "expected a key, found ="},
      {"set a = 1", 7, "expected a value, found ="},
      {"set a '1' 2", 11, "expected nx, xx, cmp, cmprev, ex, session or end of line, found 2"},
      {"set a 1 'nx'", 9, "expected nx, xx, cmp, cmprev, ex, session or end of line, found quoted text"},
      {"set a 1 cmp", 12, "expected a value, found end of line"},
      {"set a 1 cmprev", 15, "expected a revision, found end of line"},
      {"set a 1 cmprev '1'", 16, "expected a revision, found quoted text"},
      {"set a 1 ex 1.5", 12, "expected an expiry, such as 500ms, 60s or 5m, found 1.5"},
      {"set a 1 ex soon", 12, "expected an expiry, such as 500ms, 60s or 5m, found soon"},
      {"set a 1 nx nx", 12, "nx is given twice"},
      {"set a 1 xx ex 1s XX", 18, "xx is given twice"},
      {"set a 1 cmp 1 cmp 1", 15, "cmp is given twice"},
      {"set a 1 cmprev 1 cmprev 1", 18, "cmprev is given twice"},
      {"set a 1 ex 1s ex 1s", 15, "ex is given twice"},
      {"get", 4, "expected a key, found end of line"},
      {"get a b at 1", 9, "at works with only one key; name one at a time"},
      {"get a limit 5", 7, "expected at, as of, a key or end of line, found limit; to use it as a key, put it first, or in quotes"},
      {"get a b as of now c", 19, "expected as of or end of line, found c"},
      {"get a at", 9, "expected a revision, found end of line"},
      {"get a at one", 10, "expected a revision, found one"},
      {"get a at 1 at 1", 12, "at is given twice"},
      {"get by", 5, "expected bucket or prefix after by; a key named by must be quoted"},
      {"GET BY at 1", 5, "expected bucket or prefix after by; a key named by must be quoted"},
      {"get by buckets b", 5, "expected bucket or prefix after by; a key named by must be quoted"},
      {"get by \"", 8, "the quote \" is not closed; add the closing quote, and write a line break in the text as \\n"},
      {"get by bucket", 14, "expected a bucket, found end of line"},
      {"get by prefix", 14, "expected a prefix, found end of line"},
      {"get by bucket b c", 17, "expected limit, after, before, reverse, as of or end of line, found c"},
      {"get by bucket b limit", 22, "expected a limit, found end of line"},
      {"get by bucket b limit 0", 23, "number 0 is out of range; it must be 1 to 4294967295"},
      {"get by bucket b limit 4294967296", 23, "number 4294967296 is out of range; it must be 1 to 4294967295"},
      {"get by bucket b limit 1 limit 1", 25, "limit is given twice"},
      {"get by bucket b after", 22, "expected a key, found end of line"},
      {"get by bucket b after a after b", 25, "after is given twice"},
      {"scan", 5, "expected by prefix, found end of line"},
      {"scan prefix p", 6, "expected by prefix, found prefix"},
      {"scan by prefix p c", 18, "expected limit, after, before, reverse, as of or end of line, found c"},
      {"scan by bucket b", 9, "expected prefix, found bucket"},
      {"scan by prefix", 15, "expected a prefix, found end of line"},
      {"exists", 7, "expected a key, found end of line"},
      {"exists a b", 10, "expected as of or end of line, found b"},
      {"delete a at 1", 10, "expected cmp, cmprev, a key or end of line, found at; to use it as a key, put it first, or in quotes"},
      {"delete a cmprv 1", 10, "expected cmp, cmprev, a key or end of line, found cmprv; to use it as a key, put it first, or in quotes"},
      {"delete a b yes", 12, "expected cmp, cmprev, a key or end of line, found yes; to use it as a key, put it first, or in quotes"},
      {"delete a b cmprev 1", 12, "cmprev works with only one key; name one at a time"},
      {"delete by prefix ''", 18, "an empty prefix means every key; if you want to delete all keys, write: delete all keys"},
      {"edelete by prefix \"\" yes", 19, "an empty prefix means every key; if you want to delete all keys, write: delete all keys"},
      {"delete all keys now", 17, "expected yes or end of line, found now"},
      {"history", 8, "expected a key, found end of line"},
      {"history a b", 11, "expected limit, before or end of line, found b"},
      {"delete a cmprev 1 cmprev 2", 19, "cmprev is given twice"},
      {"delete a cmp", 13, "expected a value, found end of line"},
      {"set a nx", 7, "nx may be the option or the VALUE; for the option, give the VALUE before it, and for the text, write 'nx' with the quotes"},
      {"add a", 6, "expected a whole number, found end of line"},
      {"add a 1.5", 7, "expected a whole number, found 1.5"},
      {"add a 1 least 2", 9, "expected min, max or end of line, found least"},
      {"add a 1 max 2 max 3", 15, "max is given twice"},
      {"extend a", 9, "expected an expiry, such as 500ms, 60s or 5m, found end of line"},
      {"extend a 1s 2", 13, "expected cmp, cmprev or end of line, found 2"},
  });
}

CAF_TEST(numbers have 64 bits) {
  const std::string range = " is out of range; it must be -9223372036854775808 to 9223372036854775807";
  check(std::vector<bad_line>{
      {"set a 1 cmprev 9223372036854775808", 16, "number 9223372036854775808" + range},
      {"set a 1 cmprev -9223372036854775809", 16, "number -9223372036854775809" + range},
      {"get a at 99999999999999999999", 10, "number 99999999999999999999" + range},
      {"extend a 99999999999999999999x", 10, "expected an expiry, such as 500ms, 60s or 5m, found 99999999999999999999x"},
      {"extend a --1", 10, "expected an expiry, such as 500ms, 60s or 5m, found --1"},
      {"extend a 0x1", 10, "expected an expiry, such as 500ms, 60s or 5m, found 0x1"},
  });
}

CAF_TEST(what is wrong in a token is pointed at) {
  check(std::vector<bad_line>{
      {"get \"abc", 5, "the quote \" is not closed; add the closing quote, and write a line break in the text as \\n"},
      {"get 'abc\\'", 5, "the quote ' is not closed; add the closing quote, and write a line break in the text as \\n"},
      {"get `abc\\", 5, "the quote ` is not closed; add the closing quote, and write a line break in the text as \\n"},
      {"get \"abc\r", 5, "the quote \" is not closed; add the closing quote, and write a line break in the text as \\n"},
      {R"(get "a\qb")", 7, R"(unknown escape \q; there are \n, \t, \r, \\, \xHH, \uHHHH and \")"},
      {R"(get "a\'b")", 7, R"(unknown escape \'; there are \n, \t, \r, \\, \xHH, \uHHHH and \")"},
      {R"(get "\N")", 6, R"(unknown escape \N; there are \n, \t, \r, \\, \xHH, \uHHHH and \")"},
      {"get '\\\x01'", 6, R"(unknown escape \\x01; there are \n, \t, \r, \\, \xHH, \uHHHH and \')"},
      {R"(get "\x4")", 6, R"(expected two hexadecimal digits after \x)"},
      {R"(get "\xg0")", 6, R"(expected two hexadecimal digits after \x)"},
      {R"(get "\x)", 6, R"(expected two hexadecimal digits after \x)"},
      {"get a%b", 6, "unexpected character %; put a key or value with it in quotes"},
      {"get caf\xc3\x97", 8, "unexpected character \xc3\x97; put a key or value with it in quotes"},
      {"get caf\xe9", 8, "unexpected character \\xe9; put a key or value with it in quotes"},
      {"get a\0b"s, 6, "unexpected character \\x00; put a key or value with it in quotes"},
      {"get a\rb", 6, "a carriage return inside the line; save the file with line feeds at the ends of its lines"},
      {"get a\r\r", 6, "a carriage return inside the line; save the file with line feeds at the ends of its lines"},
      {"get 'a'b", 8, "expected a blank after the closing quote"},
      {"get 'a''b'", 8, "expected a blank after the closing quote"},
      {"get a'b'", 6, "expected a blank before the quote"},
      // The leftmost mistake is the one that is told.
      {"foo 'abc", 1, "unknown command foo; help lists all"},
      {"exists a b 'abc", 10, "expected as of or end of line, found b"},
  });
}

CAF_TEST(an error is told with its line and column) {
  const auto e = to_error({9, "expected a value, found end of line"}, 3);
  CAF_CHECK(e.code == errc::invalid_argument);
  CAF_CHECK_EQUAL(e.message, "line 3, column 9: expected a value, found end of line");
}

CAF_TEST(statements written at random are read back) {
  constexpr std::uint64_t seed = 20'240'611;
  CAF_MESSAGE("seed " << seed);
  prng dice(seed);
  for (int round = 0; round < 5000; ++round) {
    set_request request{.key = draw_bytes(dice, 12), .value = draw_bytes(dice, 40)};
    std::vector<std::string> options;
    if (dice.chance(1, 3)) {
      request.if_absent = true;
      options.push_back(draw_case("nx", dice));
    }
    if (dice.chance(1, 3)) {
      request.if_value = draw_bytes(dice, 8);
      options.push_back(draw_case("cmp", dice) + blanks(dice) + write_quoted(request.if_value->view(), dice));
    }
    if (dice.chance(1, 3)) {
      request.if_revision = static_cast<std::int64_t>(dice.next());
      options.push_back(draw_case("cmprev", dice) + blanks(dice) + std::to_string(*request.if_revision));
    }
    if (dice.chance(1, 3)) {
      request.expires = std::chrono::milliseconds(dice.below(1'000'000));
      options.push_back(draw_case("ex", dice) + blanks(dice) + std::to_string(request.lifetime_ms()) + "ms");
    }
    std::string line = draw_case("set", dice) + blanks(dice) + write_quoted(request.key, dice) + blanks(dice) +
                       write_quoted(request.value.view(), dice);
    while (!options.empty()) {
      const auto next = options.begin() + static_cast<std::ptrdiff_t>(dice.below(options.size()));
      line += blanks(dice) + *next;
      options.erase(next);
    }
    if (dice.chance(1, 4)) line += " # the rest is said to people";
    if (dice.chance(1, 4)) line += '\r';
    const auto expected = on_key("set", request.key, request);
    if (parse_line(line) != parsed_line{expected}) CAF_FAIL("round " << round << ": " << line);
  }
}

CAF_TEST(no line whatever does harm) {
  constexpr std::uint64_t seed = 7'421'903;
  CAF_MESSAGE("seed " << seed);
  prng dice(seed);
  constexpr std::uint64_t now_ms = 1'797'907'380'000;
  const std::vector<std::string> pieces{"set",    "eset", "get", "eget",  "exists", "delete", "extend", "scan", "by",      "bucket",
                                        "prefix", "at",   "as",  "of",    "now",    "nx",     "xx",     "cmp",  "cmprev",  "ex",
                                        "limit",  "after", "begin", "keys",  "buckets", "ttl", "yes", "60s", ";", "locking", "=",  "commit", "k",      "1",    "-1",      "true",
                                        "\"",     "'",    "`",   "\\",    "\\n",    "\\x4",   "\\x41",  "#",    "\r",      "\t",
                                        "99999999999999999999"};
  std::size_t statements = 0;
  for (int round = 0; round < 50'000; ++round) {
    std::string line;
    for (auto n = dice.below(9); n > 0; --n) {
      line += dice.chance(1, 20) ? draw_bytes(dice, 3) : pieces[dice.below(pieces.size())];
      if (dice.chance(4, 5)) line += ' ';
    }
    const auto parsed = parse_line(line, now_ms);
    if (const auto* e = std::get_if<syntax_error>(&parsed)) {
      if (e->column < 1 || e->column > line.size() + 1 || e->message.empty() || e->message.size() > 200)
        CAF_FAIL("round " << round << ": " << line << " -> " << to_error(*e, 1).message);
    } else if (std::holds_alternative<statement>(parsed)) {
      ++statements;
    }
    CAF_CHECK(parsed == parse_line(line, now_ms));
  }
  // Else the pieces would no longer reach past the first mistake.
  CAF_CHECK(statements > 500);
}
