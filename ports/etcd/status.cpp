#include "ports/etcd/status.hpp"

#include "messages/json/bytes.hpp"
#include "ports/answer_head.hpp"
#include "ports/common/protocol_forms.hpp"

namespace kahuna::ports::etcd {

status status_of(const error& why) {
  if (const auto known = kahuna::etcd::failure_of(why)) return refused(*known);
  switch (why.code) {
    case errc::invalid_argument:
      return {grpc_code::invalid_argument, why.message};
    case errc::permission_denied:
      return {grpc_code::permission_denied, "etcdserver: permission denied"};
    case errc::unauthenticated:
      return {grpc_code::unauthenticated, "etcdserver: invalid auth token"};
    case errc::overloaded:
      return {grpc_code::resource_exhausted, "etcdserver: too many requests", common::pause_for(why)};
    case errc::read_only:
      return {grpc_code::resource_exhausted, "etcdserver: mvcc: database space exceeded"};
    case errc::data_corrupted:
      return {grpc_code::data_loss, "etcdserver: corrupt cluster"};
    // Clients treat this as an unknown outcome.
    case errc::timeout:
    case errc::leadership_lost:
    case errc::internal:
      return {grpc_code::unavailable, "etcdserver: request timed out"};
    default:
      return {grpc_code::unavailable, "etcdserver: no leader"};
  }
}

status status_of_command(const error& why) {
  return why.code == errc::unavailable ? status{grpc_code::unavailable, why.message} : status_of(why);
}

status refused(kahuna::etcd::failure what) {
  // Clients compare only the texts that etcd has too.
  const auto* limits =
      what == kahuna::etcd::failure::answer_too_large
          ? " (a sorted Range returns at most 64 MiB and what --memory allows, another Range 2 GiB, other calls 4 MiB)"
          : "";
  return {kahuna::etcd::code_of(what), kahuna::etcd::error_of(what).message + limits};
}

int http_status_of(grpc_code code) {
  switch (code) {
    case grpc_code::ok:
      return 200;
    case grpc_code::invalid_argument:
    case grpc_code::out_of_range:
      return 400;
    case grpc_code::unauthenticated:
      return 401;
    case grpc_code::permission_denied:
      return 403;
    case grpc_code::not_found:
      return 404;
    case grpc_code::canceled:
    case grpc_code::deadline_exceeded:
      return 408;
    case grpc_code::failed_precondition:
      return 412;
    case grpc_code::resource_exhausted:
      return 429;
    case grpc_code::unimplemented:
      return 501;
    case grpc_code::unavailable:
      return 503;
    case grpc_code::internal:
    case grpc_code::data_loss:
      return 500;
  }
  return 500;
}

std::string to_json(const status& why) {
  json::value object;
  object["error"] = why.message;
  object["message"] = why.message + why.advice;
  object["code"] = static_cast<int>(why.code);
  return json::to_line(object);
}

// Newer and older clients read different fields.
std::string to_json_line(const status& why) {
  const auto http = http_status_of(why.code);
  json::value object;
  object["error"] = {{"grpc_code", static_cast<int>(why.code)},
                     {"code", static_cast<int>(why.code)},
                     {"http_code", http},
                     {"http_status", std::string(name_of_status(http))},
                     {"message", why.message}};
  return json::to_line(object) + '\n';
}

}  // namespace kahuna::ports::etcd
