#include "ports/api/conditions.hpp"

#include <algorithm>
#include <string_view>

#include "core/base/text/units.hpp"
#include "ports/answer_head.hpp"

namespace kahuna::ports::api {

namespace {

std::string_view without_blanks(std::string_view text) {
  while (!text.empty() && (text.front() == ' ' || text.front() == '\t')) text.remove_prefix(1);
  while (!text.empty() && (text.back() == ' ' || text.back() == '\t')) text.remove_suffix(1);
  return text;
}

// Accepts weak tags, which proxies make when they compress answers.
std::optional<std::int64_t> revision_in(std::string_view tag) {
  if (tag.starts_with("W/")) tag.remove_prefix(2);
  if (tag.size() < 3 || tag.front() != '"' || tag.back() != '"') return std::nullopt;
  return parse_whole<std::int64_t>(tag.substr(1, tag.size() - 2));
}

error wrong(std::string message) { return {errc::invalid_argument, std::move(message)}; }

}  // namespace

std::string entity_tag(std::int64_t revision) { return '"' + std::to_string(revision) + '"'; }

result<write_conditions> write_conditions_of(const fields& head) {
  write_conditions found;
  if (const auto match = head.find("If-Match")) {
    const auto tag = without_blanks(*match);
    if (tag == "*") {
      found.if_present = true;
    } else if (const auto revision = revision_in(tag)) {
      found.if_revision = revision;
    } else {
      return wrong("If-Match: expected one revision in quotes, such as \"3\", or *; found " + std::string(tag));
    }
  }
  if (const auto none_match = head.find("If-None-Match")) {
    if (without_blanks(*none_match) != "*")
      return wrong("If-None-Match: a write accepts only *, which means that the key does not exist; found " +
                   std::string(*none_match));
    found.if_absent = true;
  }
  return found;
}

bool known_revisions::contains(std::int64_t revision) const {
  return is_any || std::find(revisions.begin(), revisions.end(), revision) != revisions.end();
}

known_revisions known_revisions_of(const fields& head) {
  known_revisions known;
  auto tags = head.find("If-None-Match").value_or("");
  while (!tags.empty()) {
    const auto comma = std::min(tags.find(','), tags.size());
    const auto tag = without_blanks(tags.substr(0, comma));
    known.is_any |= tag == "*";
    if (const auto revision = revision_in(tag)) known.revisions.push_back(*revision);
    tags.remove_prefix(std::min(comma + 1, tags.size()));
  }
  return known;
}

bool has_version(const fields& head, std::int64_t revision, timestamp modified, bool is_ephemeral) {
  const auto known = known_revisions_of(head);
  if (known.is_any) return true;
  if (is_ephemeral || !known.contains(revision)) return false;
  const auto since = head.find("If-Modified-Since");
  return !since || *since == modification_date(modified);
}

std::string modification_date(timestamp modified) { return http_date(static_cast<std::int64_t>(unix_ms(modified) / 1000)); }

}  // namespace kahuna::ports::api
