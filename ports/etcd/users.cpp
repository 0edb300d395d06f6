// etcd's Auth service on Kahuna's users and roles. A change is sent as the caller's own command, which the cluster judges and
// records in the audit log.
//
// Kahuna's commands may be repeated, whereas etcd's tools expect errors such as "already exists". So each call reads the record
// first. Two equal calls at the same time may both succeed.
#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <utility>

#include "client/access.hpp"
#include "messages/security/scram.hpp"
#include "ports/common/front.hpp"
#include "ports/etcd/permissions.hpp"
#include "ports/etcd/services.hpp"

namespace kahuna::ports::etcd {

namespace {

using access::access_record;

constexpr std::size_t scrypt_memory_bytes = 33 << 20;

const access::needs administrating{{access::right::admin}};

const status user_not_found{grpc_code::failed_precondition, "etcdserver: user name not found"};
const status role_not_found{grpc_code::failed_precondition, "etcdserver: role name not found"};
const status no_root_role{
    grpc_code::unimplemented,
    "a role named root has no rights of its own here; use the user admin, or kahuna-cli grant admin to NAME"};

bool has_user(const access_record& record, const text& name) {
  return name.value == access::administrator || access::find_user(record, name.value) != nullptr;
}

bool has_role(const access_record& record, const text& name) { return access::find_role(record, name.value) != nullptr; }

// Errors end the call.
void send_command(const call_pointer& call, access::access_command command, std::function<void(const access_record&)> then) {
  if (call->is_over()) return;
  using report = result<client::access_report>;
  call->cluster().submit_access(std::move(command), call->here<report>([call, then = std::move(then)](const report& told) {
    if (!call->is_over()) told ? then(told->record) : call->end(status_of_command(told.error()));
  }));
}

// Sends the commands one after the other, and answers the call.
void change_users(const call_pointer& call, const std::vector<access::access_command>& commands) {
  if (commands.empty()) return call->answer_empty();
  send_command(call, commands.front(), [call, rest = std::vector(commands.begin() + 1, commands.end())](const access_record&) {
    change_users(call, rest);
  });
}

// `then` gets the request, and the part of the record that the caller may see.
template <class Request, class Then>
void with_users(const call_pointer& call, const std::string& message, Then then) {
  if (message.size() > common::login_bytes_max) return call->end(refused(kahuna::etcd::failure::request_too_large));
  auto decoded = protobuf::decode<Request>(message);
  if (!decoded) return call->end(refused(kahuna::etcd::failure::malformed));
  send_command(call, access::show_access{},
               [asked = std::move(*decoded), then](const access_record& record) { then(asked, record); });
}

template <class Command, class Request>
void change_login(const call_pointer& call, const Request& asked) {
  if (!asked.hashed_password.value.empty())
    return call->end({grpc_code::unimplemented,
                      "a hashed password cannot be used here; send the password itself, or use kahuna-cli user password NAME"});
  const auto& budget = call->memory();
  if (call->meter()->reserve(budget != nullptr ? std::min(scrypt_memory_bytes, budget->bytes_max() / 2) : 0))
    return call->fail(no_memory_left());
  const auto password = std::make_shared<security::secret_bytes>(security::secret_bytes::copy_of(asked.password.value));
  call->thread().work([password] { return security::make_verifier(password->view()); },
                      [call, name = asked.name.value](const result<access::verifier>& login) {
                        login ? change_users(call, {Command{name, *login}}) : call->fail(login.error());
                      });
}

void change_permission(const call_pointer& call, const access::role* role, const std::string& key, const std::string& range_end,
                       std::optional<permission_type> type) {
  if (role == nullptr) return call->end(role_not_found);
  const auto commands = commands_to_permit(*role, key, range_end, type);
  if (const auto* why = std::get_if<status>(&commands)) return call->end(*why);
  change_users(call, std::get<std::vector<access::access_command>>(commands));
}

}  // namespace

void serve_auth_status(const call_pointer& call, std::string) {
  call->answer(protobuf::encode(auth_status_response{call->own_header(), !call->user().empty()}));
}

void serve_user_add(const call_pointer& call, std::string message) {
  if (!call->allows("user add", administrating)) return;
  with_users<user_add_request>(call, message, [call](const user_add_request& asked, const access_record& record) {
    if (has_user(record, asked.name))
      return call->end({grpc_code::failed_precondition, "etcdserver: user name already exists"});
    if (asked.options && asked.options->no_password) return change_users(call, {access::add_user{asked.name.value}});
    change_login<access::add_user>(call, asked);
  });
}

void serve_user_get(const call_pointer& call, std::string message) {
  with_users<name_request>(call, message, [call](const name_request& asked, const access_record& record) {
    if (asked.name.value != call->user() && !call->allows("user show", administrating)) return;
    if (!has_user(record, asked.name)) return call->end(user_not_found);
    roles_response answer{call->own_header()};
    if (const auto* user = access::find_user(record, asked.name.value))
      for (const auto& role : user->roles) answer.roles.push_back({role});
    call->answer(protobuf::encode(answer));
  });
}

void serve_user_list(const call_pointer& call, std::string message) {
  if (!call->allows("user list", administrating)) return;
  with_users<empty_request>(call, message, [call](const empty_request&, const access_record& record) {
    std::set<std::string> names{std::string(access::administrator)};
    for (const auto& user : record.users) names.insert(user.name);
    users_response answer{call->own_header()};
    for (const auto& name : names) answer.users.push_back({name});
    call->answer(protobuf::encode(answer));
  });
}

void serve_user_delete(const call_pointer& call, std::string message) {
  if (!call->allows("user remove", administrating)) return;
  with_users<name_request>(call, message, [call](const name_request& asked, const access_record& record) {
    if (!has_user(record, asked.name)) return call->end(user_not_found);
    change_users(call, {access::remove_user{asked.name.value}});
  });
}

void serve_user_change_password(const call_pointer& call, std::string message) {
  with_users<password_request>(call, message, [call](const password_request& asked, const access_record& record) {
    if (asked.name.value != call->user() && !call->allows("user password", administrating)) return;
    if (!has_user(record, asked.name)) return call->end(user_not_found);
    change_login<access::set_login>(call, asked);
  });
}

void serve_user_grant_role(const call_pointer& call, std::string message) {
  if (!call->allows("grant", administrating)) return;
  with_users<grant_role_request>(call, message, [call](const grant_role_request& asked, const access_record& record) {
    if (!has_user(record, asked.user)) return call->end(user_not_found);
    if (!has_role(record, asked.role)) return call->end(asked.role.value == "root" ? no_root_role : role_not_found);
    change_users(call, {access::give_role{asked.role.value, asked.user.value}});
  });
}

void serve_user_revoke_role(const call_pointer& call, std::string message) {
  if (!call->allows("revoke", administrating)) return;
  with_users<revoke_role_request>(call, message, [call](const revoke_role_request& asked, const access_record& record) {
    if (!has_user(record, asked.name)) return call->end(user_not_found);
    const auto* user = access::find_user(record, asked.name.value);
    if (user == nullptr || !std::ranges::binary_search(user->roles, asked.role.value))
      return call->end({grpc_code::failed_precondition, "etcdserver: role is not granted to the user"});
    change_users(call, {access::take_role{asked.role.value, asked.name.value}});
  });
}

void serve_role_add(const call_pointer& call, std::string message) {
  if (!call->allows("role add", administrating)) return;
  with_users<name_request>(call, message, [call](const name_request& asked, const access_record& record) {
    if (has_role(record, asked.name))
      return call->end({grpc_code::failed_precondition, "etcdserver: role name already exists"});
    if (asked.name.value == "root") return call->end(no_root_role);
    change_users(call, {access::add_role{asked.name.value}});
  });
}

void serve_role_get(const call_pointer& call, std::string message) {
  with_users<role_request>(call, message, [call](const role_request& asked, const access_record& record) {
    if (const auto* role = access::find_role(record, asked.role.value))
      return call->answer(protobuf::encode(permissions_response{call->own_header(), permissions_of(*role)}));
    if (call->allows("role show", administrating)) call->end(role_not_found);
  });
}

void serve_role_list(const call_pointer& call, std::string message) {
  if (!call->allows("role list", administrating)) return;
  with_users<empty_request>(call, message, [call](const empty_request&, const access_record& record) {
    roles_response answer{call->own_header()};
    for (const auto& role : record.roles) answer.roles.push_back({role.name});
    call->answer(protobuf::encode(answer));
  });
}

void serve_role_delete(const call_pointer& call, std::string message) {
  if (!call->allows("role remove", administrating)) return;
  with_users<role_request>(call, message, [call](const role_request& asked, const access_record& record) {
    if (!has_role(record, asked.role)) return call->end(role_not_found);
    change_users(call, {access::remove_role{asked.role.value}});
  });
}

void serve_role_grant_permission(const call_pointer& call, std::string message) {
  if (!call->allows("grant", administrating)) return;
  with_users<grant_permission_request>(call, message,
                                       [call](const grant_permission_request& asked, const access_record& record) {
                                         if (!asked.granted)
                                           return call->end({grpc_code::invalid_argument, "etcdserver: permission not given"});
                                         change_permission(call, access::find_role(record, asked.name.value),
                                                           asked.granted->key, asked.granted->range_end, asked.granted->type);
                                       });
}

void serve_role_revoke_permission(const call_pointer& call, std::string message) {
  if (!call->allows("revoke", administrating)) return;
  with_users<revoke_permission_request>(
      call, message, [call](const revoke_permission_request& asked, const access_record& record) {
        change_permission(call, access::find_role(record, asked.role.value), asked.key, asked.range_end, std::nullopt);
      });
}

}  // namespace kahuna::ports::etcd
