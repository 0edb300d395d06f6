#include "core/base/text/formatted.hpp"

namespace kahuna {

std::string vformatted(std::string_view form, std::format_args arguments) { return std::vformat(form, arguments); }

}  // namespace kahuna
