#include "cli/transfer/formats/json_keys.hpp"

#include <string>
#include <utility>
#include <variant>

#include "core/api/validation.hpp"

namespace kahuna::cli::formats {

namespace {

class json_reader {
 public:
  json_reader(const reading_options& options, found_keys& found) : options_(options), found_(found) {}

  // `skipped`: a field that is not stored.
  void add_fields(const json_node& object, const std::string& prefix, const json_node* skipped = nullptr) {
    require_distinct_names(object, prefix.empty() ? "the outermost object" : cited(prefix));
    for (const auto& field : object.items) {
      const auto key = prefix + field.name;
      if (&field == skipped || options_.left_out.contains(skipped != nullptr ? field.name : key)) continue;
      if (key.size() > kv::key_bytes_max)
        throw file_mistake{
            0, "the key " + cited(key) + " has more than " + std::to_string(kv::key_bytes_max) + " bytes; shorten its names"};
      if (field.kind == json_kind::object && !field.items.empty())
        add_fields(field, key + "/");
      else
        add_value(key, field);
    }
  }

  void on_record(const json_node& record, const std::string& place) {
    if (record.kind != json_kind::object)
      throw file_mistake{0,
                         place + " of the JSON array is not an object, so it has no key; " + std::string(whole_value_advice)};
    require_distinct_names(record, place);
    if (options_.names_columns()) return add_named_fields(record, place);
    if (!record.has("key") && !record.has("key_base64"))
      throw file_mistake{0, place + " has no field \"key\"; name the field that has the keys, as in: key " +
                                as_argument(record.items.empty() ? "id" : record.items.front().name)};
    if (!record.has("value") && !record.has("value_base64")) throw why_no_value(place);
    auto read = read_key_line(compact_json(record), options_.left_out);
    if (!read) throw file_mistake{0, place + ": " + read.error().message};
    found_.add(std::move(*read).value());
  }

 private:
  static file_mistake why_no_value(const std::string& place) {
    return {0, place +
                   " has no field \"value\"; to store each field as a key KEY/FIELD, add: fields; to import one and ignore the "
                   "others, add: value FIELD"};
  }

  static const json_node& required_field(const json_node& record, const std::string& name, const std::string& place) {
    if (const auto* field = record.find(name)) return *field;
    throw file_mistake{0, place + " has no field " + cited(name) + "; add it, or name another field"};
  }

  void add_named_fields(const json_node& record, const std::string& place) {
    const std::string key_name = options_.key_column.empty() ? "key" : options_.key_column;
    const auto& key = required_field(record, key_name, place);
    if ((key.kind != json_kind::string && key.kind != json_kind::literal) || key.text.empty())
      throw file_mistake{0,
                         "the field " + cited(key.name) + " of " + place + " is empty or not text; give the key's name there"};
    if (options_.has_key_per_field) {
      if (record.items.size() == 1) return add_value(key.text, json_node{.kind = json_kind::object});
      return add_fields(record, key.text + "/", &key);
    }
    if (options_.value_column.empty() && (!record.has("value") || record.items.size() > 2))
      throw file_mistake{0, "it is not clear which field of " + place +
                                " is the value; to store each field as a key KEY/FIELD, add: fields; to import one and ignore "
                                "the others, add: value FIELD"};
    add_value(key.text, required_field(record, options_.value_column.empty() ? "value" : options_.value_column, place));
  }

  void add_value(const std::string& key, const json_node& value) {
    if (value.kind == json_kind::null)
      found_.remark("null", cited(key) + " is null; each null is stored as the text null");
    else if (value.kind == json_kind::array)
      found_.remark("array", cited(key) + " is an array; each array is stored as one value, in JSON");
    else if (value.kind == json_kind::object && value.items.empty())
      found_.remark("object", cited(key) + " is an empty object; each empty object is stored as the text {}");
    found_.add(key, stored_text(value));
  }

  const reading_options& options_;
  found_keys& found_;
};

}  // namespace

std::span<const json_node> records_of(const std::vector<json_node>& roots) {
  return roots.size() == 1 && roots.front().kind == json_kind::array ? roots.front().items : roots;
}

void read_json(const std::vector<json_node>& roots, const reading_options& options, found_keys& found) {
  json_reader source(options, found);
  if (roots.size() == 1 && roots.front().kind == json_kind::object && !options.names_columns()) {
    if (!options.format && roots.front().has("key") && roots.front().has("value"))
      throw file_mistake{0,
                         "the object has the fields \"key\" and \"value\", so it may be one key or several; for one key, write "
                         "the object on one line; for a key of each field, add: format json"};
    return source.add_fields(roots.front(), "");
  }
  std::size_t number = 0;
  for (const auto& record : records_of(roots)) source.on_record(record, "item " + std::to_string(++number));
}

}  // namespace kahuna::cli::formats
