// The connections of a pool may reach different nodes, so SCRIPT LOAD stores its text in the cluster.
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <chrono>

#include "core/base/text/ascii.hpp"
#include "core/base/text/hex.hpp"
#include "core/redis/lua_script.hpp"
#include "ports/redis/session.hpp"

namespace kahuna::ports::redis {

namespace {

constexpr std::chrono::days script_lifetime{30};

std::string sha1_of(const shared_bytes& text) {
  std::array<unsigned char, SHA_DIGEST_LENGTH> bytes{};
  SHA1(reinterpret_cast<const unsigned char*>(text.view().data()), text.size(), bytes.data());
  return to_hex({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

// Whether PUBLISH is in the script's text in quotes, or among its arguments. A mistake costs the step one needless key.
bool seems_to_publish(const std::vector<shared_bytes>& words) {
  constexpr std::string_view name = "publish";
  const auto text = words[1].view();
  for (std::size_t place = 0; place + name.size() + 1 < text.size(); ++place)
    if (const char c = text[place]; (c == '"' || c == '\'') && text[place + name.size() + 1] == c &&
                                    is_word(words[1].share(text.substr(place + 1, name.size())), name))
      return true;
  return std::ranges::any_of(words, [&](const auto& word) { return is_word(word, name); });
}

}  // namespace

// Answers the command itself if the text does not compile.
void session::learn_script(const shared_bytes& text, std::function<void(const std::string&)> then) {
  const auto digest = text.size() <= lua_text_bytes_max ? sha1_of(text) : "";
  // Two texts can be made to have the same SHA-1.
  if (port_.scripts.find(digest) == text) return then(digest);
  work([text] { return check_lua(text.view()); },
       [this, text, digest, then = std::move(then)](const std::optional<reply>& wrong) {
         if (wrong) return answer_or_queue(*wrong);
         port_.scripts.add(digest, text);
         then(digest);
       });
}

// Answers the command itself if the cluster cannot be asked.
void session::find_script(const shared_bytes& given, std::function<void(std::optional<shared_bytes>)> then) {
  const auto digest = given.size() == 2 * SHA_DIGEST_LENGTH ? to_lower(given.view()) : "";
  if (digest.empty() || digest.find_first_not_of("0123456789abcdef") != std::string::npos) return then(std::nullopt);
  if (auto text = port_.scripts.find(digest)) return then(std::move(text));
  load_own(by_, {own_key("script:" + digest)}, [this, digest, then = std::move(then)](const result<kv::get_response>& found) {
    if (!found && found.error().code != errc::permission_denied) return fail(found.error());
    if (!found || !found->is_found || found->value.size() > lua_text_bytes_max || sha1_of(found->value) != digest)
      return then(std::nullopt);
    const auto text = shared_bytes::copy_of(found->value.view());
    learn_script(text, [then, text](const std::string&) { then(text); });
  });
}

void session::serve_known_script() {
  const bool may_publish = seems_to_publish(words()) &&
                           rights_by(known_users()).may({access::right::write, access::range_kind::key, channel_key("")});
  command_.words[0] = may_publish ? publishing_eval : "eval";
  serve_data();
}

void session::serve_eval() {
  if (!port_.settings.is_lua_allowed) return refuse(failure(lua_is_off));
  if (const auto wrong = check_key_count(command_)) return answer_or_queue(*wrong);
  learn_script(words()[1], [this](const std::string&) { serve_known_script(); });
}

void session::serve_evalsha() {
  if (!port_.settings.is_lua_allowed) return refuse(failure(lua_is_off));
  if (const auto wrong = check_key_count(command_); wrong && words()[1].size() == 2 * SHA_DIGEST_LENGTH)
    return answer_or_queue(*wrong);
  find_script(words()[1], [this](std::optional<shared_bytes> text) {
    if (!text) return answer_or_queue(failure("NOSCRIPT No matching script. Please use EVAL."));
    command_.words[1] = std::move(*text);
    serve_known_script();
  });
}

// Each digest takes a turn of its own, so that thousands of them do not nest.
void session::tell_scripts(const std::shared_ptr<reply>& found) {
  const auto place = 2 + found->items.size();
  if (place == words().size()) return answer(*found);
  find_script(words()[place], [this, found](const std::optional<shared_bytes>& text) {
    found->items.push_back(integer(text.has_value()));
    await<bool>([this, found](bool) { tell_scripts(found); })(true);
  });
}

void session::serve_script() {
  if (!port_.settings.is_lua_allowed) return answer(failure(lua_is_off));
  const bool is_load = is_word(words()[1], "load");
  if (!is_load && !is_word(words()[1], "exists"))
    return answer(failure("ERR unknown subcommand of SCRIPT; Kahuna has LOAD and EXISTS"));
  if (!has_arity(command_, is_load ? 3 : -3)) return answer(failure(wrong_arity(is_load ? "script|load" : "script|exists")));
  if (!is_load) return tell_scripts(std::make_shared<reply>(reply{reply_kind::array}));
  learn_script(words()[2], [this](const std::string& digest) {
    store_own(by_, {.key = own_key("script:" + digest), .value = words()[2], .expires = script_lifetime},
              [this, digest] { answer(bulk(digest)); });
  });
}

}  // namespace kahuna::ports::redis
