#include "client/shell/language/json_request.hpp"

#include <cstdint>
#include <utility>

#include "core/base/text/units.hpp"
#include "messages/json/reader.hpp"

namespace kahuna::shell {

namespace {

class request_reader final : public json::consumer {
 public:
  bool value(json::scalar&& one) override {
    using kind = json::scalar::kind;
    if (one.what == kind::null || one.what == kind::truth)
      return at_ == place::words ? fail(one.text + " is not a word; write it as a string") : fail_here();
    if (at_ == place::id)
      return one.what == kind::text
                 ? take_id(std::move(one.text))
                 : take_number<std::uint64_t>(one.raw) || take_number<std::int64_t>(one.raw) || fail(id_form);
    if (one.what == kind::number) return take_word(std::move(one.text));
    if (at_ == place::password) {
      read_.password = std::move(one.text);
      return go_to(place::fields);
    }
    if (at_ != place::base64) return take_word(std::move(one.text));
    auto bytes = json::from_base64(one.text);
    if (!bytes) return fail("\"base64\" is not valid base64");
    read_.words.push_back(std::move(*bytes));
    return go_to(place::end_of_base64);
  }

  bool open(bool is_object, std::size_t) override {
    if (is_object && at_ == place::outside) return go_to(place::fields);
    if (is_object && at_ == place::words) return go_to(place::field_of_word);
    if (is_object || at_ != place::command) return fail_here();
    has_command_ = true;
    return go_to(place::words);
  }
  bool key(std::string&& name) override {
    if (at_ == place::field_of_word) return name == "base64" ? go_to(place::base64) : fail(word_form);
    if (at_ != place::fields) return fail(word_form);
    if (name == "id") return read_.id.is_null() ? go_to(place::id) : fail("\"id\" is given twice");
    if (name == "command") return has_command_ ? fail("\"command\" is given twice") : go_to(place::command);
    if (name == "password") return read_.password ? fail("\"password\" is given twice") : go_to(place::password);
    return fail("a request has only the fields \"id\", \"command\" and \"password\"");
  }
  bool close(std::size_t) override {
    if (at_ == place::words) return go_to(place::fields);
    if (at_ == place::end_of_base64) return go_to(place::words);
    return at_ == place::fields ? go_to(place::outside) : fail(word_form);
  }

  bool fail(std::string why) {
    if (wrong_.empty()) wrong_ = std::move(why);
    return false;
  }

  std::expected<json_request, malformed_request> take() {
    if (wrong_.empty() && read_.words.empty()) fail(has_command_ ? "the list of words is empty; name a command" : request_form);
    if (!wrong_.empty()) return std::unexpected(malformed_request{std::move(read_.id), std::move(wrong_)});
    return std::move(read_);
  }

 private:
  enum class place : std::uint8_t { outside, fields, id, password, command, words, field_of_word, base64, end_of_base64 };

  static constexpr const char* request_form = "a request has the form {\"id\":7,\"command\":[\"get\",\"a\"]}";
  static constexpr const char* id_form = "an id must be a string or a whole number of 64 bits";
  static constexpr const char* word_form = "a word of a command must be a string, a number, or {\"base64\":\"…\"}";

  bool go_to(place next) {
    at_ = next;
    return true;
  }
  bool fail_here() {
    if (at_ == place::password) return fail("a password must be a string");
    return fail(at_ == place::id ? id_form : at_ == place::command || at_ == place::fields ? request_form : word_form);
  }

  bool take_id(json::value id) {
    read_.id = std::move(id);
    return go_to(place::fields);
  }
  template <class Number>
  bool take_number(std::string_view written) {
    const auto number = parse_whole<Number>(written);
    return number && take_id(*number);
  }
  bool take_word(std::string word) {
    if (at_ != place::words) return fail_here();
    read_.words.push_back(std::move(word));
    return true;
  }

  place at_ = place::outside;
  json_request read_;
  bool has_command_ = false;
  std::string wrong_;
};

}  // namespace

bool is_json_request(std::string_view line) {
  const auto first = line.find_first_not_of(" \t\r\n");
  return first != std::string_view::npos && line[first] == '{';
}

std::expected<json_request, malformed_request> read_json_request(std::string_view line) {
  request_reader reader;
  const auto outcome = json::read(line, reader);
  if (const auto* wrong = std::get_if<json::flaw>(&outcome))
    reader.fail("invalid JSON at column " + std::to_string(wrong->at + 1));
  return reader.take();
}

}  // namespace kahuna::shell
