#include "cli/transfer/formats/consul_keys.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "cli/shell_names.hpp"
#include "cli/transfer/formats/json_keys.hpp"
#include "client/shell/language/command_lexer.hpp"
#include "core/base/text/ascii.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::cli::formats {

namespace {

// Consul's HTTP API writes the names with capitals.
const json_node* consul_field(const json_node& entry, std::string_view name) {
  const auto found = std::find_if(entry.items.begin(), entry.items.end(),
                                  [&](const json_node& field) { return to_lower(field.name) == name; });
  return found == entry.items.end() ? nullptr : &*found;
}

void check_consul_fields(const json_node& entry, const std::string& key, const reading_options& options) {
  for (const auto& field : entry.items) {
    const auto name = to_lower(field.name);
    if (name == "key" || name == "value" || name == "lockindex" || name == "createindex" || name == "modifyindex") continue;
    const auto text = stored_text(field);
    const bool is_unset = field.kind == json_kind::null || text.empty() || text == "0";
    if (is_unset || options.left_out.contains(name) || options.left_out.contains(field.name)) continue;
    throw file_mistake{0, "Consul's key " + cited(key) + " has " + cited(field.name) + " set to " + cited(text) +
                              ", which Kahuna cannot store; to import the keys without this field, add: without " +
                              as_argument(name)};
  }
}

}  // namespace

bool is_consul_export(const std::vector<json_node>& roots) {
  const auto entries = records_of(roots);
  if (entries.empty()) return false;
  const auto has = [&](std::string_view name) { return consul_field(entries.front(), name) != nullptr; };
  return has("key") && has("flags") && has("value");
}

void read_consul(const std::vector<json_node>& roots, const reading_options& options, found_keys& found) {
  std::size_t number = 0;
  for (const auto& entry : records_of(roots)) {
    const auto place = "item " + std::to_string(++number);
    const auto* key = consul_field(entry, "key");
    const auto* encoded = consul_field(entry, "value");
    if (key == nullptr || key->kind != json_kind::string || encoded == nullptr)
      throw file_mistake{
          0, place + " lacks the \"key\" or the \"value\" of Consul's format; give the unchanged output of consul kv export"};
    require_distinct_names(entry, place);
    auto value = json::from_base64(encoded->kind == json_kind::null ? std::string_view() : encoded->text);
    const bool is_base64 =
        encoded->kind == json_kind::null || (encoded->kind == json_kind::string && encoded->text.size() % 4 == 0);
    if (!value || !is_base64)
      throw file_mistake{0, "the value of " + cited(key->text) +
                                " is not in base64, as Consul writes it; if all values of the file are plain text, add: format "
                                "json without flags"};
    if (key->text.ends_with('/') && value->empty()) {
      if (options.left_out.contains("folders")) continue;
      found.remark("folder",
                   cited(key->text) +
                       " is a folder; each folder is stored as a key with an empty value, unless you add: without folders");
    }
    check_consul_fields(entry, key->text, options);
    found.add(key->text, std::move(*value));
  }
}

}  // namespace kahuna::cli::formats
