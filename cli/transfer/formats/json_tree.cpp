#include "cli/transfer/formats/json_tree.hpp"

#include <algorithm>
#include <unordered_set>
#include <utility>
#include <variant>

#include "cli/transfer/formats/found_keys.hpp"
#include "messages/json/bytes.hpp"
#include "messages/json/reader.hpp"

namespace kahuna::cli::formats {

namespace {

class tree_builder final : public json::consumer {
 public:
  std::vector<json_node> roots;

  bool value(json::scalar&& one) override {
    using kind = json::scalar::kind;
    add(one.what == kind::text   ? json_kind::string
        : one.what == kind::null ? json_kind::null
                                 : json_kind::literal,
        std::move(one.text));
    return true;
  }
  bool open(bool is_object, std::size_t) override {
    if (open_.size() == tree_depth_max)
      throw file_mistake{0, "more than " + std::to_string(tree_depth_max) + " arrays or objects are nested; " +
                                std::string(whole_value_advice)};
    open_.push_back(&add(is_object ? json_kind::object : json_kind::array, {}));
    return true;
  }
  bool close(std::size_t) override {
    open_.pop_back();
    return true;
  }
  bool key(std::string&& name) override {
    name_ = std::move(name);
    return true;
  }

 private:
  json_node& add(json_kind kind, std::string text) {
    if (++nodes_ > tree_nodes_max) throw file_mistake{0, "the file has more than 10 million JSON values; split it"};
    return (open_.empty() ? roots : open_.back()->items)
        .emplace_back(json_node{kind, std::exchange(name_, {}), std::move(text), {}});
  }

  std::vector<json_node*> open_;  // only the last one gets new items, so the others do not move
  std::string name_;
  std::size_t nodes_ = 0;
};

file_mistake why_no_tree(std::string_view text, std::size_t at, const std::string& message) {
  if (at >= text.size()) return mistake_at(text, text.size(), "the JSON ends too early; check whether the file was cut off");
  if (text[at] == '/' || text[at] == '#') return mistake_at(text, at, "a comment, which JSON does not have; remove it");
  return mistake_at(text, at, message);
}

void append_json(const json_node& node, std::string& text) {
  if (node.kind != json_kind::array && node.kind != json_kind::object) {
    text += node.kind == json_kind::string ? json::to_line(json::value(node.text)) : node.text;
    return;
  }
  const bool is_object = node.kind == json_kind::object;
  text += is_object ? '{' : '[';
  for (const auto& item : node.items) {
    if (&item != &node.items.front()) text += ',';
    if (is_object) text += json::to_line(json::value(item.name)) + ':';
    append_json(item, text);
  }
  text += is_object ? '}' : ']';
}

}  // namespace

const json_node* json_node::find(std::string_view field) const {
  const auto found = std::find_if(items.begin(), items.end(), [&](const json_node& item) { return item.name == field; });
  return found == items.end() ? nullptr : &*found;
}

std::vector<json_node> read_json_trees(std::string_view text) {
  constexpr std::string_view between = " \t\r\n";
  tree_builder built;
  for (auto at = text.find_first_not_of(between); at != std::string_view::npos;) {
    if (text[at] != '{' && text[at] != '[')
      throw mistake_at(text, at,
                       built.roots.empty()
                           ? "the file does not begin with a JSON object or array; remove any title or comment above it"
                           : "text follows the end of the JSON; remove it");
    const auto outcome = json::read(text.substr(at), built, json::extent::first_value);
    if (const auto* wrong = std::get_if<json::flaw>(&outcome)) throw why_no_tree(text, at + wrong->at, wrong->message);
    at = text.find_first_not_of(between, at + std::get<std::size_t>(outcome));
  }
  return std::move(built.roots);
}

std::string compact_json(const json_node& node) {
  std::string text;
  append_json(node, text);
  return text;
}

std::string stored_text(const json_node& node) { return node.kind == json_kind::string ? node.text : compact_json(node); }

void require_distinct_names(const json_node& object, const std::string& place) {
  std::unordered_set<std::string_view> names;
  for (const auto& field : object.items)
    if (!names.insert(field.name).second)
      throw file_mistake{0, "the name " + cited(field.name) + " occurs twice in " + place + "; remove or rename one of them"};
}

}  // namespace kahuna::cli::formats
