// The schemas of the API's bodies, for /v1/openapi.json.
#pragma once

#include <string_view>

#include "messages/json/bytes.hpp"

namespace kahuna::ports::api {

// All schemas, by their names.
json::value describe_schemas();

// A reference to the schema with this name.
json::value schema_named(std::string_view name);

// The name of the schema that a route's answers in JSON have, or the lines of its stream.
std::string_view answer_schema_of(std::string_view method, std::string_view path);

// The name of the schema that a route's body in JSON has.
std::string_view body_schema_of(std::string_view path);

}  // namespace kahuna::ports::api
