#include "cli/transfer/foreign_formats.hpp"

#include <array>

#include "cli/text_input.hpp"
#include "core/base/text/ascii.hpp"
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

// `from` would count keys instead of lines in the other format.
std::string if_whole_file(const std::string& kind, const std::string& format) {
  return "; if the whole file is " + kind + ", import it from its beginning with: format " + format;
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
  if (line.contains('\0')) return {0, std::string("the file") + has_nul_bytes};
  if (is_utf8(line)) return {};
  return {json::column_of(line, valid_utf8_bytes(line)),
          "the text is not in UTF-8; save the file as UTF-8 (in Excel, as \"CSV UTF-8\"), or if it is in Windows-1252, convert "
          "it: iconv -f cp1252 -t utf-8 FILE"};
}

line_mistake why_no_object(std::string_view line, const json::flaw& wrong) {
  if (auto mistake = why_no_text(line, true); !mistake.message.empty()) return mistake;
  const auto content = stripped(line);
  if (content.starts_with('[') && wrong.kind == json::flaw_kind::syntax) return why_no_array();
  if (!content.starts_with('{') && !content.starts_with('['))
    return {0, "not a JSON object; each line must be one, such as {\"key\":\"a\",\"value\":\"1\"}" +
                   if_whole_file("in another format", "env, csv, json, consul or etcd")};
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
  if (content.contains('\r')) return {0, std::string("the file") + ends_lines_with_cr};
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
