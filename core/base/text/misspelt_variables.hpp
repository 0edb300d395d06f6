// Finds environment variables that were probably meant as settings but name none, such as KAHUNA_DATADIR. Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace kahuna {

// Returns "data-dir" for "DATA_DIR", the rest of the variable's name after KAHUNA_.
std::string setting_of(std::string_view name);

struct misspelt_variable {
  std::string name;     // "KAHUNA_DATADIR"
  std::string setting;  // what was probably meant: "data-dir"
};

// `settings`: those that the environment can set, "data-dir" by KAHUNA_DATA_DIR. `foreign`: other names, and what they mean.
//
// Leaves out a variable if the right one is there too, and those by which Kubernetes and Docker describe a service called
// kahuna, such as KAHUNA_PORT=tcp://10.0.0.1:4870.
std::vector<misspelt_variable> find_misspelt(const char* const* environment, const std::vector<std::string_view>& settings,
                                             std::span<const std::pair<std::string_view, std::string_view>> foreign = {});

// "KAHUNA_DATADIR is not a setting; rename it to KAHUNA_DATA_DIR, or unset it"
std::string text_of(const misspelt_variable& found);

}  // namespace kahuna
