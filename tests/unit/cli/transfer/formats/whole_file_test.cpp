#define CAF_SUITE whole_file
#include "cli/transfer/formats/whole_file.hpp"

#include <fstream>
#include <map>
#include <sstream>

#include "caf/test/unit_test.hpp"
#include "cli/text_input.hpp"
#include "cli/transfer/formats/env_lines.hpp"
#include "cli/transfer/formats/format_guess.hpp"
#include "cli/transfer/key_file.hpp"
#include "cli/transfer/transfer_arguments.hpp"
#include "core/base/prng.hpp"
#include "messages/json/bytes.hpp"
#include "tests/support/chosen_seed.hpp"
#include "tests/support/process.hpp"

using namespace kahuna;
using namespace kahuna::cli;
using namespace kahuna::cli::formats;

namespace {

// `options`: the words after the file's name.
auto order_of(const std::string& options, const std::string& path = "-") {
  std::vector<std::string> words{"import", path};
  std::istringstream input(options);
  for (std::string word; input >> word;) words.push_back(word);
  return read_transfer(words);
}

auto read_file(const std::string& bytes, const std::string& options, const std::string& path = "-") {
  std::stringbuf source(bytes);
  text_buffer decoded(source);
  std::string text(std::istreambuf_iterator<char>(&decoded), {});
  const auto order = std::get<import_command>(order_of(options, path).value());
  return read_whole_file(std::move(text), order.path, order.reading);
}

// Returns "a=1|b=2|", or "!LINE: CAUSE".
std::string keys_in(const std::string& bytes, const std::string& options = "", const std::string& path = "-") {
  const auto read = read_file(bytes, options, path);
  if (!read) return "!" + std::to_string(read.error().line) + ": " + read.error().message;
  std::string all;
  for (const auto& entry : read.value().keys) all += entry.key + "=" + entry.value + "|";
  return all;
}

std::string remarks_on(const std::string& bytes, const std::string& options = "", const std::string& path = "-") {
  const auto read = read_file(bytes, options, path);
  std::string all;
  for (const auto& remark : read.value().remarks) all += remark + "|";
  return all;
}

struct sample {
  std::string text;
  std::string expected;  // all keys, or the beginning of a mistake
  std::string options{};
};

void check_samples(std::initializer_list<sample> samples) {
  for (const auto& [text, expected, options] : samples) {
    const auto found = keys_in(text, options);
    CAF_CHECK_EQUAL(expected.starts_with('!') ? found.substr(0, expected.size()) : found, expected);
  }
}

std::string replaced(const std::string& text, char old, const std::string& with) {
  std::string changed;
  for (const char c : text) changed += c == old ? with : std::string(1, c);
  return changed;
}

std::string ascii_as_utf16(const std::string& text) {
  std::string bytes = "\xff\xfe";
  for (const char c : text) bytes.append(1, c).append(1, '\0');
  return bytes;
}

std::string etcd_answer(const std::string& pair, const std::string& end = R"("count":1)") {
  return R"({"header":{"cluster_id":14841639068965178418,"revision":7},"kvs":[{"key":"YQ==","create_revision":2,"mod_revision":2)" +
         pair + "}]," + end + "}\n";
}

}  // namespace

CAF_TEST(an env file is read as the usual tools read it) {
  check_samples(
      {{"# note\nexport A=1\n B = two words \nC=\nD=a#b # note\nE=x=y", "A=1|B=two words|C=|D=a#b|E=x=y|"},
       {"A='$x \\n # \"'\nB=\"a\\n\\\"b\\\" \\$c\" # note\nC=\"one\nD=two\"\n", "A=$x \\n # \"|B=a\n\"b\" $c|C=one\nD=two|"},
       {"A=5$\nB=$1\nC=C:\\temp", "A=5$|B=$1|C=C:\\temp|"},
       {"A=\"1\n2\"\nB=$A", "!3: the $ begins a variable"},
       {"A=\"${B}\"", "!1: the $ begins a variable"},
       {"A=\"${B}\"\nB=$A", "A=${B}|B=$A|", "literal"},
       {"A=1\nB=$A", "A=1|", "without B"},
       {"A=1\nA=1", "A=1|"},
       {"A=1\nA=2", "!2: the key \"A\" occurs twice with different contents, first in line 1"},
       {"A=\"1\nB=2", "!1: the quote is never closed"},
       {"A=\"1\"2", "!1: text follows the closing quote"},
       {"A=\"C:\\data\"", "!1: the backslash begins no known escape"},
       {"A=1\\\nB=2", "!1: the value ends with a backslash"},
       {"A=`date`", "!1: the value begins with a backquote"},
       {"Settings\nA=1", "!1: the line is not NAME=VALUE"},
       {"A=1\n[db]\nB=2", "!2: a section"}});
}

CAF_TEST(a csv file needs a clear heading and loses no column) {
  check_samples({{"key,value\na,007\nb,\"x, \"\"y\"\"\nz\"\n,\nc,", "a=007|b=x, \"y\"\nz|c=|"},
                 {"Value;Key;\n1,5;a;\n", "a=1,5|"},
                 {"sep=;\nname;address\nann;x\n", "ann=x|"},
                 {"Report: March\n\nkey\tvalue\na\t1,2;3\n", "a=1,2;3|"},
                 {"key, value\na, 1\nb, \" 2\"", "a=1|b= 2|"},
                 {"key,value\na, 1", "a= 1|"},
                 {"key,value\na,\"1\r\n2\"\n", "a=1\r\n2|"},
                 {"name,Ann\nport,80",
                  "!1: it is not clear whether this row is a heading; if it is the heading, name its columns, as in: key name "
                  "value Ann;"},
                 {"name,Ann\nport,80", "name=Ann|port=80|", "without heading"},
                 {"host,ip\nn1,10.0.0.1", "n1=10.0.0.1|", "key host value ip"},
                 {"host,ip\nn1,10.0.0.1", "!1: this row has no column \"hots\"", "key hots"},
                 {"a,1,x\nb,2,y", "x=1|y=2|", "without heading key 3 value 2"},
                 {"a;1,5\nb;2,5", "!1: the separator of the fields is ambiguous", "without heading"},
                 {"a;1,5\nb;2,5", "a=1,5|b=2,5|", "without heading separator semicolon"},
                 {"key,value,ttl\na,1,60", "!1: there are 2 columns besides the keys"},
                 {"key,value,ttl\na,1,60", "a=1|", "without ttl"},
                 {"key,value,ttl\na,1,60", "a=60|", "value ttl"},
                 {"key,value,ttl\na,1,60", "a/value=1|a/ttl=60|", "fields"},
                 {"key,value,\na,1,5", "!1: there are 2 columns besides the keys"},
                 {"key,value,value\na,1,2", "!1: two columns have the name"},
                 {"key,value\na,1,5", "!2: the row has 3 fields instead of 2"},
                 {"key,value\na,\"1\n2\"\nb", "!4: the row has only 1 of 2 fields"},
                 {"key,value\n,1", "!2: the row has no key"},
                 {"key,value\na ,1", "!2: the key \"a \" begins or ends with a space"},
                 {"key,value\na,1\nkey,value", "!3: the heading is repeated"},
                 {"key,value\na,\"1", "!2: the quote is never closed"},
                 {"a,1\nkey,value\nb,2", "!1: this row has several fields"},
                 {"key,value\na,Z\xfcrich", "!2: the text is not in UTF-8"}});
}

CAF_TEST(json keeps its digits and its unusual values) {
  check_samples(
      {{R"({"a":{"b":76561198000000000123,"c":1.10},"d":-0,"e":1E5,"f/g":true})",
        "a/b=76561198000000000123|a/c=1.10|d=-0|e=1E5|f/g=true|"},
       {R"({"a":[1.50, {"b": "x y"}],"n":null,"o":{},"s":""})", R"(a=[1.50,{"b":"x y"}]|n=null|o={}|s=|)"},
       {R"({"a":{"b":1,"c":2}})", "a/c=2|", "without a/b"},
       {R"({"a/b":1,"a":{"b":2}})", "!0: the key \"a/b\" occurs twice"},
       {R"({"a":1,"a":{"b":2}})", "!0: the name \"a\" occurs twice"},
       {R"([{"key":"a","value":1.10},{"key":"b","value_base64":"MQ=="}])", "a=1.10|b=1|"},
       {"{\n\"key\":\"a\",\"value\":1}\n{\n\"key\":\"b\",\"value\":2}", "a=1|b=2|"},
       {"{\n\"key\":\"a\",\"value\":1}", "!0: the object has the fields \"key\" and \"value\""},
       {"{\n\"key\":\"a\",\"value\":1}", "key=a|value=1|", "format json"},
       {R"([{"key":"a","value":1,"ttl":60}])", "!0: item 1: \"ttl\" is not a field of a key"},
       {R"([{"id":7,"x":1,"y":2}])", "!0: item 1 has no field \"key\"; name the field that has the keys, as in: key id"},
       {R"([{"id":7,"x":1,"y":2}])", "!0: it is not clear which field", "key id"},
       {R"([{"id":7,"x":1,"y":2}])", "7/x=1|7/y=2|", "key id fields"},
       {R"([{"id":7,"x":1,"y":2}])", "7=2|", "key id value y"},
       {"[1,2]", "!0: item 1 of the JSON array is not an object"},
       {"{\n\"a\":1,\n}", "!3: there is a comma before the }"},
       {"{\n\"a\":1", "!2: the JSON ends too early"},
       {"{\"a\":1}\nend", "!2: text follows the end of the JSON"},
       {"Title: x\n{\"a\":1}", "!1: the file does not begin with a JSON object"},
       {std::string(90'000, '['), "!0: more than 100 arrays or objects are nested"}});
}

CAF_TEST(the exports of consul and etcd are decoded) {
  const std::string consul = R"([{"key":"db/","flags":0,"value":null},{"key":"db/port","flags":0,"value":"NTQzMg=="}])";
  const std::string flagged = R"([{"key":"a","flags":42,"value":"MQ=="}])";
  const std::string value = R"(,"value":"MQ==")";
  check_samples({{consul, "db/=|db/port=5432|"},
                 {consul, "db/port=5432|", "without folders"},
                 {consul, "!0: item 1: \"flags\" shows that this is probably a key of Consul", "format json"},
                 {flagged, "!0: Consul's key \"a\" has \"flags\" set to \"42\""},
                 {flagged, "a=1|", "without flags"},
                 {R"([{"LockIndex":0,"Key":"a","Flags":0,"Value":"MQ==","CreateIndex":5,"ModifyIndex":5}])", "a=1|"},
                 {R"([{"key":"a","flags":0,"value":"hello"}])", "!0: the value of \"a\" is not in base64"},
                 {etcd_answer(value), "a=1|"},
                 {R"({"header":{"cluster_id":1,"revision":7}})", ""},
                 {R"({"header":{"cluster_id":1,"revision":7},"count":3})", "!0: etcd's answer has only 0 of the keys"},
                 {etcd_answer(value, R"("more":true)"), "!0: etcd's answer has only 1 of the keys"},
                 {etcd_answer(value, R"("more":true,"count":2)"), "a=1|", "without more"},
                 {etcd_answer(value + R"(,"lease":7587)"), "!0: etcd's key \"a\" has a lease"},
                 {etcd_answer(value + R"(,"lease":7587)"), "a=1|", "without lease"},
                 {etcd_answer(""), "!0: none of etcd's keys has a value"},
                 {etcd_answer(""), "a=|", "without values"}});
}

CAF_TEST(other formats get one error that lists those of import) {
  const std::string unknown = "!0: the format of the file is not recognized; import reads JSON lines, .env, CSV, JSON";
  for (const auto* text : {"# note\ndb:\n  port: 5432\n", "hosts: a,b\n", "- a,b\n", "SET a 1 EX 3600\n", "SET a 1,2\n",
                           "*3\r\n$3\r\nSET\r\n", "[db]\nport=1\n", "<?xml version=\"1.0\"?>\n", "<a>1,2</a>\n", "hello\n"})
    check_samples({{text, unknown}});
  CAF_CHECK(keys_in("a=b # c", "", "app.properties").starts_with(unknown));
  check_samples({{"A=1", "!0: key, value and fields are for the formats csv and json", "fields"},
                 {"my key,1\n", "my key=1|", "without heading"},
                 {"\"my key\",1\n", "!1: it is not clear whether this row is a heading"}});
}

CAF_TEST(a file with only carriage returns as line ends is refused) {
  const std::string refused = "!0: the file has a carriage return (CR) as a line end; save it with LF or CR LF";
  check_samples({{"A=1\rB=2\r", refused},
                 {"A=1\r", refused},
                 {"# note\rA=1", refused},
                 {"A=1\rB=2\r\n", refused, "format env"},
                 {"key,value\ra,1\r", refused}});
}

CAF_TEST(no key is taken from a line of broken UTF 16) {
  const auto first_mistake = [](const std::string& bytes) -> std::string {
    const testing::temporary_directory folder;
    const auto path = (folder.path() / "keys").string();
    std::ofstream(path, std::ios::binary) << bytes;
    const import_command order;
    const key_file file(path);
    key_line_reader lines(file, [] { return true; }, order);
    while (const auto next = lines.next())
      if (!*next) return lines.describe(next->error());
    return "";
  };
  const auto lines = ascii_as_utf16("{\"key\":\"a\",\"value\":1}\n{\"key\":\"b\",\"value\":2}");
  CAF_CHECK_EQUAL(first_mistake(lines), "");
  CAF_CHECK(first_mistake(lines + "\n").starts_with("line 2: the file has half a character of UTF-16"));
  CAF_CHECK(first_mistake(ascii_as_utf16("A=1\nB=2") + "\x3d\xd8").starts_with("the file has half a character of UTF-16"));
}

CAF_TEST(a doubtful separator is asked for first) {
  const std::string asked = "!1: the separator of the fields is ambiguous; add either separator comma or separator semicolon";
  const std::string prices = "Artikel;Preis, netto\nApfel;1,50\nBirne;2,30\n";
  check_samples({{prices, asked},
                 {prices, asked, "key Artikel;Preis value netto"},
                 {"a;1,5\nb;2,5", asked},
                 {prices, "Apfel=1,50|Birne=2,30|", "separator semicolon key Artikel"},
                 {"key;value\na;1,5\nb;2,5", "a=1,5|b=2,5|"}});
}

CAF_TEST(rows above named columns are skipped) {
  const std::string text = "Stand;01.12.2026\nLager;Nord\nArtikel;Preis\nApfel;1\n";
  CAF_CHECK_EQUAL(keys_in(text, "key Artikel value Preis"), "Apfel=1|");
  CAF_CHECK(remarks_on(text, "key Artikel value Preis").starts_with("lines 1, 2: the heading is in line 3"));
}

CAF_TEST(properties and ini do not pass for env) {
  for (const std::string text : {"a=M\\u00fcller", "a=jdbc\\:mysql", "a=C:\\\\temp", "a=h ; comment"}) {
    CAF_CHECK(keys_in(text).ends_with("add: format env"));
    CAF_CHECK(keys_in(text, "", "app.conf").ends_with("add: format env"));
    CAF_CHECK_EQUAL(keys_in(text, "format env"), text + "|");
    CAF_CHECK(remarks_on(text, "", "app.env").ends_with("it is stored as it is written|"));
    CAF_CHECK_EQUAL(keys_in(text, "without a"), "");
  }
}

CAF_TEST(remarks on env files name their lines) {
  CAF_CHECK(remarks_on("A=1 # note\nB=2\nPW=abc #123").starts_with("lines 1, 3: a # after a space"));
  std::string many;
  for (int i = 0; i < 25; ++i) many += "A=1 # note\n";
  CAF_CHECK(remarks_on(many).contains(", 20 and 5 more: "));
  CAF_CHECK(remarks_on("export C=1; export D=2\nA=1 B=2").starts_with("lines 1, 2: the value contains another NAME="));
  CAF_CHECK_EQUAL(remarks_on("A=-Da=1 -Db=2\nB='x y=1'\nC=C:\\users"), "");
}

CAF_TEST(advice leads to the right value) {
  check_samples({{R"(A="it's C:\Users")", R"(!1: the backslash begins no known escape; write \\ for)"},
                 {R"(A="it's C:\\Users")", R"(A=it's C:\Users|)"},
                 {R"(A="x\$y $z")", "A=x$y $z|", "literal"},
                 {"A=\"1", "!1: the quote is never closed, so the file may be cut off"},
                 {"key,value\na,\"1", "!2: the quote is never closed, so the file may be cut off"},
                 {"[]\n[]", "!0: the file has several arrays; import each by itself"},
                 {"[]\n[]", "!0: the file has several arrays", "format consul"},
                 {R"({"a":1E+400})", "!1: "}});
  CAF_CHECK(keys_in("A=\xfc").contains("iconv -f cp1252 -t utf-8"));
  CAF_CHECK(keys_in("a: 1").ends_with("kahuna-cli set KEY - < FILE"));
}

CAF_TEST(the end of json lines shows whether they are complete) {
  const std::string settings = R"({"key":"abc","value":"42","db":{"port":1}})";
  CAF_CHECK(doubt_about_only_line(settings, {}).value_or("").ends_with("add: format json"));
  CAF_CHECK_EQUAL(keys_in(settings, "format json"), "key=abc|value=42|db/port=1|");
  CAF_CHECK(!is_unfinished_export(settings, {}));
  const kv::listed_key item{.key = "a", .value = "1", .revision = 0, .modified = timestamp{9}};
  CAF_CHECK(is_unfinished_export(write_key_line(item), {}));
  CAF_CHECK(!is_unfinished_export(write_key_line(item, export_mark{"", 1}), {}));
  const import_command order;
  const key_file file("/dev/null");
  key_line_reader lines(file, [] { return true; }, order);
  CAF_CHECK(!lines.next());
  CAF_CHECK(lines.why_incomplete().value_or("").starts_with("the input is empty"));
}

CAF_TEST(options that contradict each other are refused) {
  for (const auto* wrong : {"format yaml", "format", "under", "under app", "exact under a/", "exact format csv",
                            "fields value v", "format env fields", "format jsonl literal", "separator x", "key"})
    CAF_CHECK(!order_of(wrong));
  // A file may have the name of an option.
  CAF_CHECK(std::get<import_command>(order_of("nx", "preview").value()).path == "preview");
  CAF_CHECK(std::get<import_command>(order_of("exact preview").value()).is_preview);
}

CAF_TEST(random keys come back from every format however it is saved) {
  prng dice(testing::chosen_seed());
  const auto draw = [&](std::string_view alphabet, std::uint64_t length_max) {
    std::string text(dice.below(length_max + 1), ' ');
    for (auto& c : text) c = alphabet[dice.below(alphabet.size())];
    return text;
  };
  for (int round = 0; round < 100; ++round) {
    const std::string separator(1, ",;\t"[dice.below(3)]);
    std::string expected;
    std::string env;
    std::string csv = "Title\n\nkey" + separator + "value\n";
    json::value nested;
    json::value consul;
    json::value etcd{{"header", {{"revision", 1}}}};
    for (auto count = dice.between(1, 5); count > 0; --count) {
      const auto name = "k" + std::to_string(count) + draw("aZ_.-", 4);
      const auto key = "app/" + name;
      const auto value = draw("an01 \t\n\"'\\$#=,;:{}[]", 12);
      expected += key + "=" + value + "|";
      env += key + "=\"" + replaced(replaced(replaced(value, '\\', "\\\\"), '"', "\\\""), '$', "\\$") + "\"\n\n";
      const bool needs_quotes = value.find_first_of("\"\n" + separator) != std::string::npos || dice.chance(1, 2);
      csv += key + separator + (needs_quotes ? "\"" + replaced(value, '"', "\"\"") + "\"" : value) + "\n\n";
      nested["app"][name] = value;
      consul.push_back({{"key", key}, {"flags", 0}, {"value", json::to_base64(value)}});
      etcd["kvs"].push_back({{"key", json::to_base64(key)}, {"value", json::to_base64(value)}});
    }
    for (const auto& text : {env, csv, nested.dump(2), consul.dump(1), etcd.dump()}) {
      const auto of_windows = replaced(text, '\n', "\r\n");
      for (const auto& saved : {text, of_windows, "\xef\xbb\xbf" + text, ascii_as_utf16(of_windows), "\n\n" + text + "\n\n"})
        CAF_REQUIRE_EQUAL(keys_in(saved), expected);
    }
  }
}

CAF_TEST(values that other readers take differently get a remark) {
  for (const auto* line : {"A=pa$$1", "A=\"pa$$1\"", "A=abc#def", R"(A="a\$b")", R"(A="a\"b")", R"(A='a\\b')"})
    CAF_CHECK_EQUAL(read_file(line, "format env").value().remarks.size(), 1U);
  CAF_CHECK(read_file(R"(A='pa$$1#\b')", "format env").value().remarks.empty());
}

CAF_TEST(a quote that swallows later entries raises a doubt) {
  const auto has_doubt = [](const std::string& text, const std::string& options) {
    const auto doubt = read_file(text, options).value().doubt;
    return doubt && doubt->line == 2 && doubt->message.contains("close the quote");
  };
  CAF_CHECK(has_doubt("A=1\nB=\"open\nC=2\nD=27\"\n", "format env"));
  CAF_CHECK(has_doubt("A=1\nB='open\nexport C=2\n# the users'\n", "format env without B"));
  CAF_CHECK(has_doubt("key,value\na,\"open\nb,27\"\n", "format csv"));
  CAF_CHECK(has_doubt("key;value\n\"a;1\nb\";2\n", "format csv"));
  CAF_CHECK(has_doubt("key,value,note\na,1,\"open\nb,2,27\"\n", "format csv value value"));
  CAF_CHECK(!read_file("A=\"-----BEGIN-----\nMIIB\nYQ==\n-----END-----\"\nB='C=1\ntwo'\n", "format env").value().doubt);
  CAF_CHECK(!read_file("key,value\na,\"one\ntwo\"\nb,\"1,2\"\n", "format csv").value().doubt);
}

CAF_TEST(an exported variable is read back unchanged) {
  prng dice(testing::chosen_seed(1));
  const std::string parts[] = {"a", "B=", " ", "#", "$", "{", "'", "\"", "`", "\\", "n", "\n", "\r", "\t", "é", ";", "1"};
  int written = 0;
  for (int i = 0; i < 5000; ++i) {
    std::string value;
    for (auto count = dice.below(6); count > 0; --count) value += parts[dice.below(std::size(parts))];
    const auto line = env_line("A_1", value);
    if (!line) continue;
    ++written;
    CAF_REQUIRE_EQUAL(keys_in(*line, "", ".env"), "A_1=" + value + "|");
  }
  CAF_CHECK(written > 4000);
  CAF_CHECK(env_line("A", R"({"a": "it's"})").value() == "A={\"a\": \"it's\"}\n");
  for (const auto* name : {"", "1A", "a/b", "a b"}) CAF_CHECK(!env_line(name, "v"));
  for (const auto* value : {"${HOME}", "\xff", "\x01", R"(a\\b)"}) CAF_CHECK(!env_line("A", value));
}

CAF_TEST(a shell takes the lines that are called harmless for nothing but assignments) {
  prng dice(testing::chosen_seed(1));
  const std::string parts[] = {"a",  "echo ran", " ", "#", "$", "'", "\"", "`", "\\",
                               "\n", "\r",       ";", "&", "|", "(", ")",  "<", "{"};
  std::string lines;
  int refused = 0;
  for (int i = 0; i < 20'000; ++i) {
    std::string value;
    for (auto count = dice.below(9); count > 0; --count) value += parts[dice.below(std::size(parts))];
    const auto line = env_line("A", value);
    if (line && runs_in_shell(*line))
      ++refused;
    else if (line)
      lines += *line;
  }
  CAF_CHECK(refused > 100 && refused < 2'000);
  const auto read = testing::run({"/bin/sh"}, lines + "echo end\n");
  CAF_CHECK_EQUAL(read.output + read.error, "end\n");
  for (const auto* value : {"it's `id`", "a'b';id;\"c\"", R"({"a": "it's"})", R"(a"b"'c)"})
    CAF_CHECK(runs_in_shell(env_line("A", value).value()));
  for (const auto* value : {"`id`; $(id)", "it's; here", R"({"a":"it's"})"})
    CAF_CHECK(!runs_in_shell(env_line("A", value).value()));
}
