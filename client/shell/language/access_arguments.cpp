#include "client/shell/language/access_arguments.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <variant>
#include <vector>

#include "client/shell/output/output.hpp"
#include "core/base/text/ascii.hpp"
#include "core/base/text/units.hpp"
#include "core/routing/addressing.hpp"
#include "core/routing/internal_keys.hpp"

namespace kahuna::shell {

namespace {

using access::range_kind;
using access::right;

constexpr std::string_view all_rights = "read, write, observe, operate, admin or role";

constexpr std::array<std::pair<std::string_view, right>, 5> right_words{{{"read", right::read},
                                                                         {"write", right::write},
                                                                         {"observe", right::observe},
                                                                         {"operate", right::operate},
                                                                         {"admin", right::admin}}};

std::string word_at(const argument_reader& in) {
  return in.here().kind == token_kind::word ? to_lower(in.here().text) : std::string();
}

// One word may contain several rights, separated by commas, if the system's shell removed quotes.
bool add_rights(std::string_view word, std::vector<right>& found) {
  const auto text = to_lower(word);
  for (std::size_t at = 0; at <= text.size();) {
    const auto next = std::min(text.find_first_of(", ", at), text.size());
    const auto name = std::string_view(text).substr(at, next - at);
    at = next + 1;
    if (name.empty()) continue;
    const auto* known =
        std::find_if(right_words.begin(), right_words.end(), [&](const auto& row) { return row.first == name; });
    if (known == right_words.end()) return false;
    found.push_back(known->second);
  }
  return true;
}

bool take_right_names(argument_reader& in, std::vector<right>& found) {
  for (auto word = word_at(in); in.is_text() && word != "on" && word != "to" && word != "from"; word = word_at(in)) {
    if (!add_rights(in.here().text, found))
      return in.fail_expecting(all_rights, "; for example: grant read, write on prefix services/ to NAME");
    in.advance();
  }
  return !found.empty() || in.fail_expecting(all_rights);
}

// Returns why a grant would cover other keys than it seems to, or "".
std::string doubt_about_grant(const access::grant& range, bool is_meant_as_written) {
  const auto& name = range.name;
  if (const auto channels = std::string(routing::channel_bucket) + '/'; name.starts_with(channels))
    return name.find('/', channels.size()) != std::string::npos
               ? quote(name) + " covers no channel; write each / in a channel's name as %2F"
               : "";
  if (range.kind == range_kind::key || is_meant_as_written) return {};
  if (name.ends_with('*'))
    return "a grant has no wildcards; for all keys that start alike, write on prefix, and leave out the *";
  if (range.kind != range_kind::prefix || name.ends_with('/') || name.ends_with(':')) return {};
  return "the prefix " + shown(name) + " would cover " + shown(name + '0') + " too; write " + shown(name + '/') +
         " for the keys below it, or '" + shown(name) + "' with the quotes";
}

bool take_range(argument_reader& in, bool is_grant, access::grant& range) {
  if (!in.skip("on")) return in.fail_expecting("on", ", for example: on prefix services/, or on all keys");
  if (in.skip("all")) return in.skip("keys") || in.fail_expecting("keys");
  const auto kind = word_at(in);
  if (kind != "key" && kind != "bucket" && kind != "prefix") return in.fail_expecting("key, bucket, prefix or all keys");
  range.kind = kind == "key" ? range_kind::key : kind == "bucket" ? range_kind::bucket : range_kind::prefix;
  in.advance();
  const auto column = in.here().column;
  const bool is_quoted = in.here().kind == token_kind::quoted;
  if (!in.take_text("the name of a " + kind, range.name)) return false;
  // Probably an undefined variable in a script.
  if (range.name.empty())
    return in.fail(column, kind == "prefix" ? "an empty prefix means every key; if you want all keys, write: on all keys"
                                            : "a " + kind + " needs a name; for all keys write: on all keys");
  const bool is_meant_as_written = in.author() == line_author::program || (is_quoted && !range.name.ends_with("/*"));
  if (auto doubt = is_grant ? doubt_about_grant(range, is_meant_as_written) : ""; !doubt.empty())
    return in.fail(column, std::move(doubt));
  // As in lists, one final slash is optional.
  if (range.kind == range_kind::bucket && range.name.size() > 1 && range.name.ends_with('/')) range.name.pop_back();
  return true;
}

bool take_holder(argument_reader& in, bool is_grant, std::string_view what, access_order& order) {
  const std::string_view word = is_grant ? "to" : "from";
  return in.skip(word) ? take_access_name(in, what, order.name) : in.fail_expecting(word);
}

bool take_role(argument_reader& in, bool is_grant, access_order& order) {
  std::string role;
  if (!take_access_name(in, "the name of a role", role) || !take_holder(in, is_grant, "the name of a user", order))
    return false;
  order.op_name = is_grant ? "grant role" : "revoke role";
  if (is_grant)
    order.what = access::give_role{role, order.name};
  else
    order.what = access::take_role{role, order.name};
  return true;
}

}  // namespace

bool take_access_name(argument_reader& in, std::string_view what, std::string& name) {
  if (!in.is_text()) return in.fail_expecting(what);
  // etcd has `user add ann:password`.
  if (in.is_text_hidden() && in.here().text.contains(':')) return in.fail_expecting("a name without a colon");
  if (!routing::is_node_name(in.here().text))
    return in.fail(in.here().column, "a name is 1 to 64 lower-case letters, digits, '-', '_' or '.'");
  return in.take_text(what, name);
}

bool take_rights(argument_reader& in, access_order& order) {
  const bool is_grant = std::holds_alternative<access::give_rights>(order.what);
  if (in.skip("role")) return take_role(in, is_grant, order);
  const auto column = in.here().column;
  std::vector<right> wanted;
  if (!take_right_names(in, wanted)) return false;
  const auto is_on_keys = [](right r) { return r == right::read || r == right::write; };
  const bool has_keys = std::any_of(wanted.begin(), wanted.end(), is_on_keys);
  if (has_keys && !std::all_of(wanted.begin(), wanted.end(), is_on_keys))
    return in.fail(column,
                   "read and write apply to keys, the other rights to the whole cluster; use a separate command for each kind");
  access::grant range;
  if (has_keys && !take_range(in, is_grant, range)) return false;
  if (!has_keys && in.is_keyword("on"))
    return in.fail(in.here().column, "observe, operate and admin apply to the whole cluster; leave out on and what follows it");
  if (!take_holder(in, is_grant, "the name of a user or role", order)) return false;
  std::vector<access::grant> all;
  for (const auto r : wanted) {
    range.what = r;
    all.push_back(range);
  }
  std::sort(all.begin(), all.end());
  all.erase(std::unique(all.begin(), all.end()), all.end());
  if (is_grant)
    order.what = access::give_rights{std::move(all), order.name};
  else
    order.what = access::take_rights{std::move(all), order.name};
  return true;
}

bool take_rates(argument_reader& in, access::rate_limits& limits) {
  constexpr std::string_view expected = "a rate, such as 500/s for requests or 5MiB/s for bytes, or off";
  if (in.skip("off")) return true;
  do {
    if (!in.is_text()) return in.fail_expecting(expected);
    auto amount = to_lower(in.here().text);
    if (!amount.ends_with("/s")) return in.fail_expecting(expected);
    amount.resize(amount.size() - 2);
    const auto unit = amount.find_first_not_of("0123456789");
    // 5k could mean requests or bytes.
    const bool is_of_bytes = unit != std::string::npos;
    if (is_of_bytes && !amount.ends_with('b')) return in.fail_expecting(expected);
    if (is_of_bytes && unit + 1 == amount.size()) amount.pop_back();
    const auto rate = parse_bytes(amount);
    if (!rate) return in.fail_expecting(expected);
    if (*rate == 0) return in.fail(in.here().column, "a rate must be above 0; to keep a user out, use user disable");
    auto& limit = is_of_bytes ? limits.bytes_per_second : limits.requests_per_second;
    if (limit != 0)
      return in.fail(in.here().column, "there are two rates of the same kind; give one for requests, one for bytes, or both");
    limit = *rate;
    in.advance();
  } while (in.is_text());
  return true;
}

// Leaves the commas in keys unchanged.
std::string without_commas(std::string_view line) {
  std::string text(line);
  for (std::size_t at = 0; at < text.size();) {
    if (text[at] == ',') text[at] = ' ';
    if (text[at] == ' ' || text[at] == '\t') {
      ++at;
      continue;
    }
    const auto end = std::min(text.find_first_of(" \t,", at), text.size());
    const auto word = to_lower(std::string_view(text).substr(at, end - at));
    if (word == "on" || word == "to" || word == "from" || word.find_first_of("\"'`#") != std::string::npos) break;
    at = end;
  }
  return text;
}

}  // namespace kahuna::shell
