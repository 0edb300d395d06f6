#include "cli/transfer/formats/etcd_keys.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "cli/transfer/formats/json_keys.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::cli::formats {

namespace {

bool is_etcd_pair(const json_node& node) { return node.has("key") && node.has("create_revision") && node.has("mod_revision"); }

// etcd leaves out the fields that are empty, such as "kvs" if no key matches.
bool is_etcd_answer(const json_node& node) {
  const auto* header = node.find("header");
  const auto* pairs = node.find("kvs");
  return (header != nullptr && header->has("revision") && (pairs != nullptr || header->has("cluster_id"))) ||
         (pairs != nullptr && !pairs->items.empty() && is_etcd_pair(pairs->items.front()));
}

class etcd_reader {
 public:
  etcd_reader(const reading_options& options, found_keys& found) : options_(options), found_(found) {}

  void on_answer(const json_node& answer) {
    require_distinct_names(answer, "etcd's answer");
    for (const auto& field : answer.items)
      if (field.name != "header" && field.name != "count" && field.name != "more" &&
          (field.name != "kvs" || field.kind != json_kind::array))
        throw file_mistake{0, "the field " + cited(field.name) +
                                  " is not one of etcdctl get -w json; give the unchanged output of that command"};
    const auto* pairs = answer.find("kvs");
    const auto* more = answer.find("more");
    const auto* count = answer.find("count");
    const auto listed = std::to_string(pairs != nullptr ? pairs->items.size() : 0);
    const bool is_partial =
        (more != nullptr && more->text == "true") || (pairs == nullptr && count != nullptr && count->text != "0");
    if (is_partial && !options_.left_out.contains("more"))
      throw file_mistake{0, "etcd's answer has only " + listed +
                                " of the keys that match; repeat etcdctl get without --limit and --count-only, or to import "
                                "this part, add: without more"};
    if (pairs != nullptr)
      for (const auto& pair : pairs->items) add_pair(pair);
  }

  void add_pair(const json_node& pair) {
    const auto place = "item " + std::to_string(++number_);
    auto key = decoded(pair.find("key"));
    auto value = decoded(pair.find("value"));
    if (!key || key->empty() || !value)
      throw file_mistake{
          0, place + " does not have a key and a value in base64; give the unchanged output of etcdctl get -w json"};
    require_distinct_names(pair, place);
    const auto* lease = pair.find("lease");
    if (lease != nullptr && lease->text != "0" && !options_.left_out.contains("lease"))
      throw file_mistake{0, "etcd's key " + cited(*key) +
                                " has a lease, and the file does not say when it expires; to import such keys so that they "
                                "never expire, add: without lease"};
    has_value_ = has_value_ || pair.has("value");
    found_.add(std::move(*key), std::move(*value));
  }

  void finish() const {
    if (number_ != 0 && !has_value_ && !options_.left_out.contains("values"))
      throw file_mistake{0,
                         "none of etcd's keys has a value; repeat etcdctl get without --keys-only, or if all values are really "
                         "empty, add: without values"};
  }

 private:
  static std::optional<std::string> decoded(const json_node* field) {
    if (field == nullptr) return std::string();
    return field->kind == json_kind::string && field->text.size() % 4 == 0 ? json::from_base64(field->text) : std::nullopt;
  }

  const reading_options& options_;
  found_keys& found_;
  std::size_t number_ = 0;
  bool has_value_ = false;
};

}  // namespace

bool is_etcd_output(const std::vector<json_node>& roots) {
  const auto records = records_of(roots);
  return !records.empty() && (is_etcd_answer(records.front()) || is_etcd_pair(records.front()));
}

void read_etcd(const std::vector<json_node>& roots, const reading_options& options, found_keys& found) {
  etcd_reader source(options, found);
  for (const auto& record : records_of(roots)) {
    if (record.has("header") || record.has("kvs"))
      source.on_answer(record);
    else
      source.add_pair(record);
  }
  source.finish();
}

}  // namespace kahuna::cli::formats
