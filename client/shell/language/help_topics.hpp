// The topics that `help` explains besides the commands. Each is a short answer, and names the page of the manual that has the
// rest.
#pragma once

#include <span>
#include <string_view>

namespace kahuna::shell {

struct help_topic_row {
  std::string_view name;
  std::string_view synonyms;  // separated by blanks
  std::string_view page;      // in the manual's site; tests/manual/site_test.py checks that it exists
  std::string_view text;
};

// In the order of their names.
std::span<const help_topic_row> help_topics();

// The topic that has this word as its name or as a synonym, in the singular or the plural; null: there is none.
const help_topic_row* find_help_topic(std::string_view word);

}  // namespace kahuna::shell
