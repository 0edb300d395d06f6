#include "messages/json/elements.hpp"

#include <algorithm>
#include <utility>

#include "core/base/text/utf8.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::json {

namespace {

// Keeps the outermost level.
class collector final : public consumer {
 public:
  explicit collector(std::string_view text) : text_(text) {}

  element_list list;
  std::optional<flaw> wrong;

  bool open(bool is_object, std::size_t at) override {
    if (depth_ == 0) list.is_object = is_object;
    if (depth_++ == 1) inner_begin_ = at;
    return true;
  }
  bool close(std::size_t at) override {
    return --depth_ != 1 || add(text_.substr(inner_begin_, at + 1 - inner_begin_), std::nullopt);
  }
  bool key(std::string&& name) override {
    if (depth_ == 1) name_ = std::move(name);
    return true;
  }
  bool value(scalar&& one) override {
    if (depth_ == 0) return refuse(flaw_kind::single, "it is neither an object nor an array", one.raw);
    return depth_ > 1 || add(one.raw, one.what == scalar::kind::text ? std::optional(std::move(one.text)) : std::nullopt);
  }

 private:
  bool refuse(flaw_kind kind, std::string message, std::string_view raw) {
    wrong = flaw{kind, static_cast<std::size_t>(raw.data() - text_.data()), std::move(message)};
    return false;
  }

  bool add(std::string_view raw, std::optional<std::string> decoded) {
    if (list.items.size() == elements_max)
      return refuse(flaw_kind::too_many, "it has more than " + std::to_string(elements_max) + " fields", raw);
    list.items.push_back({std::exchange(name_, {}), raw, std::move(decoded)});
    return true;
  }

  std::string_view text_;
  std::size_t depth_ = 0;
  std::size_t inner_begin_ = 0;  // of the present element, if it has brackets
  std::string name_;
};

}  // namespace

const element* element_list::find(std::string_view name) const {
  const auto found = std::find_if(items.rbegin(), items.rend(), [&](const element& e) { return e.name == name; });
  return found == items.rend() ? nullptr : &*found;
}

std::optional<std::string> element_list::bytes_of(const std::string& name) const {
  if (const auto* encoded = find(name + "_base64"); encoded != nullptr && encoded->text) return from_base64(*encoded->text);
  const auto* plain = find(name);
  if (plain == nullptr) return std::nullopt;
  return plain->text ? *plain->text : std::string(plain->raw);
}

std::variant<element_list, flaw> read_elements(std::string_view text) {
  collector found(text);
  auto outcome = read(text, found);
  if (auto* wrong = std::get_if<flaw>(&outcome)) return std::move(found.wrong ? *found.wrong : *wrong);
  return std::move(found.list);
}

std::size_t column_of(std::string_view text, std::size_t at) {
  std::size_t column = 1;
  at = std::min(at, text.size());
  for (std::size_t i = 0; i < at; ++column) i += std::max<std::size_t>(1, utf8_sequence_bytes(text.substr(i)));
  return column;
}

}  // namespace kahuna::json
