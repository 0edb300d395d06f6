// Parses the body of POST /v1/script. Pure.
#pragma once

#include <string_view>

#include "core/api/script_operation.hpp"
#include "core/base/errc.hpp"

namespace kahuna::ports::api {

// The script's text is not looked at. Error: invalid_argument.
result<kv::script_step> read_script_request(std::string_view body);

}  // namespace kahuna::ports::api
