// The files of other programs that `kahuna-cli import` reads.
#include <algorithm>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "cli/transfer/formats/whole_file.hpp"
#include "core/base/check.hpp"
#include "core/base/text/utf8.hpp"
#include "tests/fuzz/fuzz_target.hpp"

namespace kahuna::fuzz {

namespace {

// A message must not move the terminal's cursor, or repeat much of the file.
void check_import_message(const std::string& text) {
  const bool has_control =
      std::any_of(text.begin(), text.end(), [](char c) { return static_cast<unsigned char>(c) < ' ' || c == 0x7f; });
  KAHUNA_CHECK(!text.empty() && text.size() < 4096 && is_utf8(text) && !has_control, text);
}

cli::reading_options import_options_of(unsigned bits) {
  cli::reading_options options;
  if (const auto format = bits & 7; format >= 1 && format <= 5) options.format = static_cast<cli::file_format>(format);
  if ((bits & 8) != 0) options.left_out = {"heading", "flags", "lease", "more"};
  if ((bits & 16) != 0) options.has_key_per_field = true;
  if ((bits & 32) != 0) options.key_column = "id";
  if ((bits & 64) != 0 && !options.has_key_per_field) options.value_column = "2";
  return options;
}

// The first byte chooses the options. A file gives the same keys if its recognized format is named, as the command that
// continues an import does.
void fuzz_import_file(std::string_view input) {
  if (input.empty()) return;
  auto options = import_options_of(static_cast<unsigned char>(input.front()));
  const std::string text(input.substr(1));
  const auto read = cli::formats::read_whole_file(text, "", options);
  if (!read) {
    KAHUNA_CHECK(read.error().line <= text.size() + 1 && read.error().column <= text.size() + 1, read.error().line,
                 read.error().column);
    return check_import_message(read.error().message);
  }
  const auto& file = read.value();
  for (const auto& remark : file.remarks) check_import_message(remark);
  std::set<std::string> names;
  for (const auto& entry : file.keys) KAHUNA_CHECK(names.insert(entry.key).second, entry.key);
  options.format = file.format;
  const auto again = cli::formats::read_whole_file(text, "", options);
  const auto is_same = [](const cli::key_line& a, const cli::key_line& b) { return a.key == b.key && a.value == b.value; };
  KAHUNA_CHECK(again && std::equal(file.keys.begin(), file.keys.end(), again->keys.begin(), again->keys.end(), is_same), text);
}

std::vector<std::string> import_files() {
  const auto with = [](char options, const char* text) { return options + std::string(text); };
  return {with(0, "# note\nexport A=1 # one\nB=\"x\\n\\$y\nz\"\r\nC='$d'\n"),
          with(0, "Title\r\n\r\nkey;value;\r\na;\"1;\"\"2\"\"\r\n3\";\r\n"),
          with(16 + 32, "id, city, age\nann, \"Oslo\", 7\n"),
          with(8 + 64, "a\t1\tx\nb\t2\ty\n"),
          with(0, R"({"a":{"b":1.10,"c":[1,{"d":null}],"e":{}},"a/f":"\u00e9"})"),
          with(0, R"([{"key":"a","value":"1","expires":1763860000123},{"key_base64":"/w==","value":[]}])"),
          with(16 + 32, R"({"id":7,"x":{"y":1}} {"id":"b"})"),
          with(0, R"([{"key":"a/","flags":0,"value":null},{"key":"a/b","flags":0,"value":"NTQzMg=="}])"),
          with(8, R"({"header":{"revision":7},"kvs":[{"key":"YQ==","value":"MQ==","lease":5}],"more":true,"count":2})"),
          with(0, "db:\n  port: 1\n")};
}

}  // namespace

std::vector<fuzz_target> import_targets() { return {{"import_file", fuzz_import_file, import_files}}; }

}  // namespace kahuna::fuzz
