// HTTP's conditions on a key (RFC 9110, section 13). Entity tags are revisions. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/errc.hpp"
#include "core/base/ids.hpp"
#include "ports/request.hpp"

namespace kahuna::ports::api {

// `"3"`.
std::string entity_tag(std::int64_t revision);

struct write_conditions {
  bool if_absent = false;                     // If-None-Match: *
  bool if_present = false;                    // If-Match: *
  std::optional<std::int64_t> if_revision{};  // If-Match: "3"

  friend bool operator==(const write_conditions&, const write_conditions&) = default;
};

// Error: invalid_argument for unsupported conditions, since ignoring one could overwrite a value.
result<write_conditions> write_conditions_of(const fields& head);

// The revisions that a reader already has, from If-None-Match.
struct known_revisions {
  bool is_any = false;  // *
  std::vector<std::int64_t> revisions{};

  bool contains(std::int64_t revision) const;
};

// Ignores unknown tags, so the value is sent again.
known_revisions known_revisions_of(const fields& head);

// Whether a reader has this version of a key, so that 304 is the answer. A forgotten key counts its revisions from 0 again, so
// the revision alone proves nothing if the key is ephemeral, or if the reader's If-Modified-Since is not this version's time.
bool has_version(const fields& head, std::int64_t revision, timestamp modified, bool is_ephemeral);

// The value of Last-Modified.
std::string modification_date(timestamp modified);

}  // namespace kahuna::ports::api
