#include "cli/transfer/foreign_formats.hpp"

#include <algorithm>
#include <array>

#include "cli/transfer/formats/found_keys.hpp"
#include "core/base/text/utf8.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::cli {

namespace {

constexpr std::string_view blank_bytes = " \t\r";

struct compressed_form {
  std::string_view magic;  // at the start of a file
  std::string_view program;
  std::string_view command;
};

constexpr std::array<compressed_form, 5> compressed_forms{{{"\x1f\x8b", "gzip", "zcat FILE"},
                                                           {"\x28\xb5\x2f\xfd", "zstd", "zstdcat FILE"},
                                                           {"\xfd"
                                                            "7zXZ",
                                                            "xz", "xzcat FILE"},
                                                           {"BZh", "bzip2", "bzcat FILE"},
                                                           {"PK\x03\x04", "zip", "unzip -p FILE"}}};

std::size_t first_broken_byte(std::string_view line) {
  std::size_t at = 0;
  while (at < line.size()) {
    const auto length = utf8_sequence_bytes(line.substr(at));
    if (length == 0) break;
    at += length;
  }
  return at;
}

// `from` would count keys instead of lines in the other format.
std::string if_whole_file(const std::string& kind, const std::string& format) {
  return "; if the whole file is " + kind + ", import it from its beginning with: format " + format;
}

// For a line that is neither an object nor an array.
std::string why_no_json(std::string_view line) {
  if (line.starts_with('#') || line.starts_with("//")) return "a comment, which JSON does not have; leave the line out";
  const auto word = line.substr(0, line.find_first_of(" =:,;\t"));
  const auto rest = line.substr(word.size());
  if (rest.starts_with(' ') && (word == "set" || word == "eset" || word == "SET"))
    return "a command, not JSON; import does not run commands: " + std::string(commands_advice);
  if ((rest.starts_with('=') && !word.starts_with('"')) || word == "export")
    return "a name and a value, not JSON" + if_whole_file("a .env file", "env");
  if (line.find_first_of(",;\t") != std::string_view::npos && !line.contains("\":"))
    return "columns, as in CSV, not JSON" + if_whole_file("CSV", "csv");
  return "not a JSON object; each line must be one, such as {\"key\":\"a\",\"value\":\"1\"}" + if_whole_file("JSON", "json");
}

}  // namespace

line_mistake why_no_text(std::string_view line, bool is_first) {
  if (is_first && line.starts_with("PK\x03\x04") && (line.contains("[Content_Types].xml") || line.contains("opendocument")))
    return {0, "the file is a spreadsheet or another office document; save it as CSV in UTF-8"};
  if (is_first && line.starts_with("REDIS00"))
    return {0,
            "the file is a snapshot of Redis; load it into a spare server, and copy the keys as the manual's page \"Migrating "
            "from Redis\" "
            "shows"};
  for (const auto& form : compressed_forms)
    if (is_first && line.starts_with(form.magic))
      return {0, "the file is compressed by " + std::string(form.program) + "; decompress it: " + std::string(form.command) +
                     " | kahuna-cli import"};
  if (const auto nul = line.find('\0'); nul != std::string_view::npos) {
    // In UTF-16, every second byte of ASCII text is 0.
    const bool is_utf16 = nul < 2 && line.size() > 3 && line[nul + 2] == '\0' && line[1 - nul] != '\0';
    return {0, is_utf16 ? "the file is in UTF-16 without a byte-order mark; save it as UTF-8"
                        : "the file is not text; export its data as JSON or CSV"};
  }
  if (is_utf8(line)) return {};
  return {json::column_of(line, first_broken_byte(line)),
          "the text is not in UTF-8; save the file as UTF-8 (in Excel, as \"CSV UTF-8\"), or if it is in Windows-1252, convert "
          "it: iconv -f cp1252 -t utf-8 FILE"};
}

line_mistake why_no_object(std::string_view line, const json::flaw& wrong) {
  if (auto mistake = why_no_text(line, true); !mistake.message.empty()) return mistake;
  const auto content = formats::stripped(line);
  if (content.starts_with('[') && wrong.kind == json::flaw_kind::syntax) return why_no_array();
  if (!content.starts_with('{') && !content.starts_with('[')) return {0, why_no_json(content)};
  const auto column = json::column_of(line, wrong.at);
  if (wrong.kind == json::flaw_kind::too_many) return why_no_key({});
  if (wrong.kind != json::flaw_kind::syntax) return {column, wrong.message};
  if (wrong.at >= line.size()) {
    constexpr std::string_view ends_of_pieces = "{[,:";
    if (ends_of_pieces.find(content.back()) != std::string_view::npos)
      return {0, "the object continues in the next line; write each object on one line" + if_whole_file("JSON", "json")};
    return {column, "the line ends within an object: the file was cut off here, or its objects take several lines" +
                        if_whole_file("JSON", "json")};
  }
  if (content.contains('\r'))
    return {0, "a carriage return inside the line; save the file with line feeds at the ends of its lines"};
  const auto before = wrong.at == 0 ? 0 : line.find_last_not_of(blank_bytes, wrong.at - 1);
  const bool is_after_object = line[before] == '}';
  if (is_after_object && line[wrong.at] == '{')
    return {column, "a second object in the line; write each on its own line" + if_whole_file("JSON", "json")};
  if (is_after_object && line[wrong.at] == ',' && content.ends_with(',') && &content.back() == &line[wrong.at])
    return {column, "a comma after the object; remove it" + if_whole_file("JSON", "json")};
  return {column, wrong.message};
}

line_mistake why_no_array() { return {0, "a JSON array, where a line must be one object" + if_whole_file("JSON", "json")}; }

bool is_of_etcd(const json::element_list& object) {
  return object.find("create_revision") != nullptr && object.find("mod_revision") != nullptr;
}

bool is_of_consul(const json::element_list& object) {
  const auto* value = object.find("value");
  const auto* flags = object.find("flags");
  if (object.items.size() != 3 || value == nullptr || flags == nullptr ||
      flags->raw.find_first_not_of("0123456789") != std::string_view::npos)
    return false;
  return value->raw == "null" || (value->text && value->text->size() % 4 == 0 && json::from_base64(*value->text));
}

line_mistake why_no_consul_line() {
  return {0, "\"flags\" shows that this is probably a key of Consul, with its value in base64" +
                 if_whole_file("from Consul", "consul") + "; if the values are plain text, add: without flags"};
}

line_mistake why_no_key(const json::element_list& object) {
  if (object.find("kvs") != nullptr || is_of_etcd(object))
    return {0, "this is etcd's output, with keys and values in base64" + if_whole_file("from etcd", "etcd")};
  for (const std::string name : {"key", "value"})
    if (object.find(name + "_base64") != nullptr && !object.bytes_of(name))
      return {0, "\"" + name + "_base64\" is not base64; write text as \"" + name + "\""};
  if (object.bytes_of("key"))
    return {0, "the object has no \"value\"; write text as \"value\", other bytes in base64 as \"value_base64\"" +
                   if_whole_file("JSON with other fields", "json")};
  return {0, "the object has no \"key\"" + if_whole_file("JSON with other fields", "json")};
}

}  // namespace kahuna::cli
