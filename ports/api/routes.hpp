// The table of the API's paths: it routes requests, checks parameters, and makes /v1/openapi.json. docs/reference/http.md
// describes the paths, too.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "messages/json/bytes.hpp"
#include "ports/api/call.hpp"
#include "ports/request.hpp"

namespace kahuna::ports::api {

enum class parameter_kind : std::uint8_t { text, number, time, moment, flag };

struct parameter {
  std::string_view name;
  parameter_kind kind = parameter_kind::text;
  std::string_view about{};
};

enum class body_kind : std::uint8_t { none, value, text, json };

struct route {
  std::string_view method;
  std::string_view path;  // {…} at the end takes the rest of the path
  std::string_view about;
  std::string_view right;     // needed by the user, as in docs/reference/operations.md
  std::string_view statuses;  // besides those of errors
  body_kind body = body_kind::none;
  std::vector<parameter> parameters{};
  void (*serve)(const call_pointer& call) = nullptr;  // nullptr: the door itself does (api_door.cpp)
};

// A parameter of every path.
inline constexpr parameter timeout_of_all{"timeout", parameter_kind::time,
                                          "the time limit of the answer; at most 60s, 5s by default"};

const std::vector<route>& routes();

struct route_match {
  const route* found = nullptr;  // nullptr: no such path or method
  std::string_view rest{};       // the part of the requested path after the route's fixed part
  std::string methods{};         // for the path: "GET, PUT"; empty: no such path
};
route_match find_route(std::string_view method, std::string_view path);

// Error: invalid_argument for unknown parameters and unknown values of flags, since a misspelt condition must not be ignored.
std::optional<error> check_parameters(const route& to, const target& asked);

// An example of a route: a command line of curl, and the answer of a new cluster.
struct route_example {
  std::string_view method;
  std::string_view path;
  std::string_view command;  // without "curl"
  std::string_view answer;   // JSON, or the lines of a stream; "": another body
};
const std::vector<route_example>& examples();

// Returns a description of the API by OpenAPI 3.0.3, with the examples.
json::value describe_routes();

}  // namespace kahuna::ports::api
