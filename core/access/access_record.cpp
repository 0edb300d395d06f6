#include "core/access/access_record.hpp"

#include <algorithm>

#include "core/base/text/hex.hpp"
#include "core/base/text/units.hpp"
#include "core/base/text/utf8.hpp"

namespace kahuna::access {

namespace {

constexpr std::size_t access_name_bytes_max = 64;
constexpr std::size_t time_bytes = 7;     // of a Unix time in ms, for the next 17,000 years
constexpr std::size_t version_bytes = 1;  // of each value's class, at most

template <class Named>
const Named* find_named(const std::vector<Named>& all, std::string_view name) {
  const auto found =
      std::lower_bound(all.begin(), all.end(), name, [](const Named& one, std::string_view n) { return one.name < n; });
  return found != all.end() && found->name == name ? &*found : nullptr;
}

std::size_t number_bytes(std::uint64_t number) {
  std::size_t bytes = 1;
  while (number >>= 7) ++bytes;
  return bytes;
}

std::size_t text_bytes(const std::string& text) { return number_bytes(text.size()) + text.size(); }

std::size_t grant_bytes(const std::vector<grant>& grants) {
  auto bytes = version_bytes + number_bytes(grants.size());
  for (const auto& given : grants) bytes += version_bytes + 2 + text_bytes(given.name);
  return bytes;
}

std::size_t verifier_bytes(const std::optional<verifier>& login) {
  if (!login) return 0;
  return version_bytes + text_bytes(login->salt) + number_bytes(login->cost) + text_bytes(login->stored_key) +
         text_bytes(login->server_key);
}

std::size_t user_bytes(const user& u) {
  auto bytes =
      2 * version_bytes + text_bytes(u.name) + number_bytes(u.roles.size()) + grant_bytes(u.grants) + 3 + 3 * time_bytes;
  bytes += version_bytes + number_bytes(u.limits.requests_per_second) + number_bytes(u.limits.bytes_per_second);
  for (const auto& name : u.roles) bytes += text_bytes(name);
  bytes += version_bytes + number_bytes(u.ended_logins.size()) + time_bytes;
  for (const auto& ended : u.ended_logins) bytes += version_bytes + number_bytes(ended.number) + time_bytes;
  return bytes + verifier_bytes(u.login) + verifier_bytes(u.old_secret) + number_bytes(u.old_secret_since_ms);
}

// Whether the shell reads the name as one word without quotes.
bool is_bare(std::string_view name) {
  return !name.empty() && is_utf8(name) && std::all_of(name.begin(), name.end(), [](char c) {
    return static_cast<unsigned char>(c) > ' ' && c != '\x7f' &&
           std::string_view("\"'`=,;#\\").find(c) == std::string_view::npos;
  });
}

}  // namespace

const user* find_user(const access_record& record, std::string_view name) { return find_named(record.users, name); }
const role* find_role(const access_record& record, std::string_view name) { return find_named(record.roles, name); }

bool is_well_formed(const access_record& record) {
  const auto is_out_of_order = [](const auto& one, const auto& next) { return one.name >= next.name; };
  return std::adjacent_find(record.users.begin(), record.users.end(), is_out_of_order) == record.users.end() &&
         std::adjacent_find(record.roles.begin(), record.roles.end(), is_out_of_order) == record.roles.end();
}

bool is_access_name(std::string_view name) {
  return !name.empty() && name.size() <= access_name_bytes_max &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") == std::string_view::npos;
}

bool covers(const grant& wide, const grant& narrow) {
  if (wide.what != narrow.what) return false;
  const std::string_view from = wide.name;
  const std::string_view name = narrow.name;
  switch (wide.kind) {
    case range_kind::everything:
      return true;
    case range_kind::key:
      return wide == narrow;
    case range_kind::bucket:
      if (narrow.kind == range_kind::bucket) return name == from;
      return narrow.kind == range_kind::key && name.rfind('/') == from.size() && name.starts_with(from);
    case range_kind::prefix:
      if (narrow.kind == range_kind::bucket)
        return name.starts_with(from) || (from.size() == name.size() + 1 && from.back() == '/' && from.starts_with(name));
      return narrow.kind != range_kind::everything && name.starts_with(from);
  }
  return false;
}

std::size_t encoded_bytes_bound(const access_record& record) {
  auto bytes = 4 * version_bytes + 10 + number_bytes(record.users.size()) + number_bytes(record.roles.size()) +
               number_bytes(record.former.size()) + time_bytes + text_bytes(record.salt_key);
  for (const auto& u : record.users) bytes += user_bytes(u);
  for (const auto& r : record.roles) bytes += version_bytes + text_bytes(r.name) + grant_bytes(r.grants);
  for (const auto& gone : record.former) bytes += version_bytes + text_bytes(gone.name) + time_bytes;
  return bytes;
}

std::string_view text_of(right what) {
  switch (what) {
    case right::read:
      return "read";
    case right::write:
      return "write";
    case right::observe:
      return "observe";
    case right::operate:
      return "operate";
    case right::admin:
      return "admin";
  }
  return "";
}

std::string text_of(const grant& given) {
  const std::string what(text_of(given.what));
  switch (given.kind) {
    case range_kind::everything:
      return given.what == right::read || given.what == right::write ? what + " on all keys" : what;
    case range_kind::key:
      return what + " on key " + word_of(given.name);
    case range_kind::bucket:
      return what + " on bucket " + word_of(given.name);
    case range_kind::prefix:
      return what + " on prefix " + word_of(given.name);
  }
  return what;
}

std::string text_of(const rate_limits& limits) {
  if (limits.is_none()) return "off";
  const auto requests = limits.requests_per_second != 0 ? std::to_string(limits.requests_per_second) + "/s" : std::string();
  if (limits.bytes_per_second == 0) return requests;
  return requests + (requests.empty() ? "" : " ") + format_exact_bytes(limits.bytes_per_second) + "/s";
}

std::string word_of(std::string_view name) {
  if (is_bare(name)) return std::string(name);
  std::string word = "'";
  while (!name.empty()) {
    const auto length = std::max<std::size_t>(utf8_sequence_bytes(name), 1);
    const auto c = static_cast<unsigned char>(name.front());
    if (c == '\'' || c == '\\') {
      word += '\\';
      word += name.front();
    } else if (c < ' ' || c == 0x7f || (c >= 0x80 && length == 1)) {
      append_hex_escape(word, name.front());
    } else {
      word += name.substr(0, length);
    }
    name.remove_prefix(length);
  }
  return word + '\'';
}

}  // namespace kahuna::access
