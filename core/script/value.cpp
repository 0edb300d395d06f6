#include "core/script/value.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace kahuna::script {

namespace {

void check_element_count(std::uint64_t count) {
  if (count > kv::script_array_elements_max)
    fail("the array has more than " + std::to_string(kv::script_array_elements_max) +
         " elements, counting those of arrays within it; work on a part at a time");
}

}  // namespace

value value::floating(double number) {
  if (!std::isfinite(number)) fail("the result is not a finite float; check the operands");
  value made{script_type::floating, 0};
  made.floating_ = number == 0 ? 0 : number;  // there is no negative zero
  return made;
}

value value::literal(std::string_view text) {
  value made{script_type::string, 0};
  made.bytes_ = text.data();
  made.size_ = static_cast<std::uint32_t>(text.size());
  return made;
}

value value::string(meter& counted, std::string_view text) {
  string_builder built(counted, text.size());
  built.append(text);
  return built.finish();
}

value value::of_key(meter& counted, script_type type, origin from) {
  auto part = std::make_shared<counted_part<origin>>(counted, from.item.key.size() + from.item.value.size());
  part->content = std::move(from);
  const auto& item = part->content.item;
  auto made = type == script_type::string ? literal(item.value.view())
                                          : value{type, type == script_type::boolean && item.revision != kv::no_revision};
  made.has_origin_ = true;
  made.owner_ = std::move(part);
  return made;
}

std::span<const value> value::as_array() const {
  return static_cast<const counted_part<std::vector<value>>*>(owner_.get())->content;
}

value value::substring(std::string_view part) const {
  auto made = literal(part);
  made.owner_ = owner_;
  return made;
}

const origin* value::source() const {
  return has_origin_ ? &static_cast<const counted_part<origin>*>(owner_.get())->content : nullptr;
}

string_builder::string_builder(meter& counted, std::size_t capacity)
    : part_(std::make_shared<counted_part<std::string>>(counted)) {
  part_->memory.reserve(part_->content, capacity);
}

std::span<char> string_builder::append(std::string_view text) {
  auto& bytes = part_->content;
  part_->memory.reserve(bytes, bytes.size() + text.size());
  return std::span(bytes.append(text)).last(text.size());
}

value string_builder::finish() {
  auto made = value::literal(part_->content);
  made.owner_ = std::move(part_);
  return made;
}

array_builder::array_builder(meter& counted, std::uint64_t capacity)
    : part_(std::make_shared<counted_part<std::vector<value>>>(counted)) {
  check_element_count(capacity);
  part_->memory.reserve(part_->content, capacity);
}

void array_builder::append(value element) {
  weight_ += element.weight();
  check_element_count(weight_);
  if (element.depth_ == kv::script_nesting_max)
    fail("arrays are nested more than " + std::to_string(kv::script_nesting_max) + " deep; use a flatter array");
  depth_ = std::max(depth_, static_cast<std::uint16_t>(element.depth_ + 1));
  part_->memory.reserve(part_->content, part_->content.size() + 1);
  part_->content.push_back(std::move(element));
}

value array_builder::finish() {
  value made{script_type::array, 0};
  made.depth_ = depth_;
  made.size_ = static_cast<std::uint32_t>(weight_);
  made.owner_ = std::move(part_);
  return made;
}

const value* value_walk::next() {
  if (rest_.empty()) {
    if (outer_.empty()) return nullptr;
    rest_ = outer_.back();
    outer_.pop_back();
    return nullptr;
  }
  const auto* found = &rest_.front();
  rest_ = rest_.subspan(1);
  if (found->is(script_type::array)) outer_.push_back(std::exchange(rest_, found->as_array()));
  return found;
}

}  // namespace kahuna::script
