#include "ports/refusal.hpp"

#include "core/base/errc.hpp"
#include "messages/json/answers.hpp"

namespace kahuna::ports {

namespace {

errc code_of(int status) {
  if (status == 403) return errc::permission_denied;
  if (status == 500) return errc::internal;
  if (status == 503) return errc::overloaded;
  return errc::invalid_argument;
}

}  // namespace

std::string to_json(const refusal& why) {
  json::value object;
  json::put_answer(object, error{why.is_closed ? errc::unavailable : code_of(why.status), why.message});
  return json::to_line(object) + '\n';
}

}  // namespace kahuna::ports
