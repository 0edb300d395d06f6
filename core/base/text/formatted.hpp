// std::format, with its engine compiled only once: that takes seconds in each unit that calls std::format itself.
#pragma once

#include <format>
#include <string>
#include <string_view>

namespace kahuna {

std::string vformatted(std::string_view form, std::format_args arguments);

template <class... Arguments>
std::string formatted(std::format_string<const Arguments&...> form, const Arguments&... arguments) {
  return vformatted(form.get(), std::make_format_args(arguments...));
}

}  // namespace kahuna
