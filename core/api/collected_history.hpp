// The refusals of reads whose history was removed. Like those of core/base/refusals.hpp, they are recognized by their texts.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/errc.hpp"

namespace kahuna::kv {

inline constexpr std::string_view view_collected_text = "versions that the list needs were collected while it was read";
inline constexpr std::string_view moment_collected_text = "the history of that moment has been collected";

// A page of a list needs versions that are gone. A client may have changed the code to `unavailable`.
inline error view_collected() { return {errc::view_lost, std::string(view_collected_text) + "; begin it again"}; }
inline bool is_view_collected(const error& why) { return why.message.starts_with(view_collected_text); }

// `oldest_ms`: the Unix time from which the keys can be read; 0: it is not known.
inline error moment_collected(std::uint64_t oldest_ms) {
  return {errc::invalid_argument,
          std::string(moment_collected_text) +
              (oldest_ms != 0 ? "; the oldest that can be read is " + std::to_string(oldest_ms) + " (Unix ms)"
                              : " for some of these keys; choose a later moment, or a prefix that keeps more history")};
}
inline bool is_moment_collected(const error& why) { return why.message.find(moment_collected_text) != std::string::npos; }

}  // namespace kahuna::kv
