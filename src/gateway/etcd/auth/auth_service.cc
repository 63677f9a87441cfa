#include "gateway/etcd/auth/auth_service.h"

#include "base/assert.h"
#include "base/digest/sha256.h"
#include "codec/etcd/auth_messages.h"
#include "codec/etcd/credentials.h"
#include "gateway/etcd/auth/password_hasher.h"
#include "gateway/etcd/call/task_call.h"
#include "gateway/etcd/call/unary_call.h"
#include "port/task/wait.h"

#include <functional>
#include <string>
#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

using etcd::CommandKind;

constexpr base::Duration kTokenLifetime = base::Duration::seconds(3600);

static_assert(etcd::kHashBytes == port::kPasswordHashBytes);

template <typename T>
CallResult<T> or_internal_error(base::Result<T> result) {
  if (!result.has_value()) {
    return std::unexpected(grpc::Status{.code = grpc::Code::internal,
                                        .message = "ostraka: " + result.error().to_string()});
  }
  return *std::move(result);
}

// With the salt and the cost of `credentials`.
port::Task<CallResult<std::string>> hash_password(PasswordHasher* hasher, std::string password,
                                                  etcd::Credentials credentials) {
  if (password.size() > kPasswordBytesMax) {
    co_return std::unexpected(grpc::Status{
        .code = grpc::Code::invalid_argument,
        .message =
            "ostraka: a password has at most " + std::to_string(kPasswordBytesMax) + " bytes"});
  }
  const port::Completion<base::Result<std::string>> hashed;
  const Pending queued =
      hasher->hash(password, credentials.salt, credentials.cost, hashed.callback());
  if (queued == nullptr) {
    co_return std::unexpected(status_of(etcd::Error::too_many_requests));
  }
  co_return or_internal_error(co_await hashed);
}

// Writes nothing to the log. If the password changes meanwhile, the token is invalid from the
// start.
ResponseTask serve_authenticate(PasswordHasher* hasher, TaskCall* call) {
  OSTRAKA_CO_ASSIGN(const auto request, call->parse_request<etcd::AuthenticateRequest>());
  // The caller is ignored: a client that logs in again still sends its expired token.
  const etcd::Caller node{.is_internal = true};
  const CommandOutcome lookup = co_await execute_command(
      &call->context().client, CommandKind::auth_credentials, node, request.name, ReadMode::leader);
  OSTRAKA_CO_ASSIGN(const auto record, lookup.unpack<etcd::LoginRecord>());

  // An unknown user costs a hash too, so that the response time does not reveal who exists.
  etcd::Credentials credentials{.cost = etcd::kHashCost};
  if (!record.credentials.empty()) {
    call->call().set_target(request.name);  // an unknown name may be a misplaced password
    OSTRAKA_CO_ASSIGN(credentials, or_internal_error(etcd::decode_credentials(record.credentials)));
  }
  OSTRAKA_CO_ASSIGN(const std::string hash,
                    co_await hash_password(hasher, request.password, credentials));
  if (record.credentials.empty() || !base::equal_in_constant_time(hash, credentials.hash)) {
    co_return std::unexpected(status_of(etcd::Error::auth_failed));
  }
  const auto expiry = base::WallTime::from_milliseconds(
      call->context().executor.wall_now().as_milliseconds() + kTokenLifetime.as_milliseconds());
  co_return call->encode_response(etcd::AuthenticateResponse{
      .header = record.header,
      .token = etcd::make_token(request.name, record.auth_revision, expiry, credentials)});
}

CallResult<void> check_not_hashed(const std::string& password, const std::string& hashed_password) {
  if (password.empty() && !hashed_password.empty()) {
    return std::unexpected(
        grpc::Status{.code = grpc::Code::invalid_argument,
                     .message = "ostraka: hashedPassword is not supported; send the password"});
  }
  return {};
}

// Returns encoded credentials with a new salt.
port::Task<CallResult<std::string>> new_credentials(PasswordHasher* hasher, TaskCall* call,
                                                    std::string password) {
  constexpr std::size_t kRandomBytes = etcd::kSaltBytes + etcd::kTokenKeyBytes;
  OSTRAKA_CO_ASSIGN(const std::string random,
                    or_internal_error(call->context().options.secrets->random_bytes(kRandomBytes)));
  etcd::Credentials credentials{.cost = etcd::kHashCost,
                                .salt = random.substr(0, etcd::kSaltBytes),
                                .token_key = random.substr(etcd::kSaltBytes)};
  OSTRAKA_CO_ASSIGN(credentials.hash,
                    co_await hash_password(hasher, std::move(password), credentials));
  co_return etcd::encode_credentials(credentials);
}

// This and the next function build a new message, so that the password cannot be part of the
// command. As in etcd, a user without credentials cannot log in with a password.
ResponseTask serve_user_add(PasswordHasher* hasher, TaskCall* call) {
  OSTRAKA_CO_ASSIGN(auto request, call->parse_request<etcd::AuthUserAddRequest>());
  call->call().set_target(request.name);
  etcd::AuthUserAddRequest command{.name = std::move(request.name), .options = request.options};
  if (!request.options || !request.options->no_password) {
    OSTRAKA_CO_TRY(check_not_hashed(request.password, request.hashed_password));
    OSTRAKA_CO_ASSIGN(command.hashed_password,
                      co_await new_credentials(hasher, call, request.password));
  }
  OSTRAKA_CO_ASSIGN(const auto response, co_await call->execute<etcd::AuthUserAddResponse>(
                                             CommandKind::user_add, etcd::encode(command)));
  co_return call->encode_response(response);
}

ResponseTask serve_user_change_password(PasswordHasher* hasher, TaskCall* call) {
  OSTRAKA_CO_ASSIGN(auto request, call->parse_request<etcd::AuthUserChangePasswordRequest>());
  call->call().set_target(request.name);
  OSTRAKA_CO_TRY(check_not_hashed(request.password, request.hashed_password));
  etcd::AuthUserChangePasswordRequest command{.name = std::move(request.name)};
  if (!request.password.empty()) {
    OSTRAKA_CO_ASSIGN(command.hashed_password,
                      co_await new_credentials(hasher, call, request.password));
  }
  OSTRAKA_CO_ASSIGN(const auto response,
                    co_await call->execute<etcd::AuthUserChangePasswordResponse>(
                        CommandKind::user_change_password, etcd::encode(command)));
  co_return call->encode_response(response);
}

class AuthService final : public Service {
 public:
  explicit AuthService(Context& context)
      : context_(context), hasher_(context.executor, *context.options.secrets) {}

  void add_methods(Methods& methods) override {
    methods.push_back(method<etcd::AuthenticateRequest, etcd::AuthenticateResponse>(
        "/etcdserverpb.Auth/Authenticate", "/v3/auth/authenticate",
        start<TaskCall>(context_, std::bind_front(serve_authenticate, &hasher_))));
    add<etcd::AuthEnableRequest, etcd::AuthEnableResponse>(
        methods, "/etcdserverpb.Auth/AuthEnable", "/v3/auth/enable", CommandKind::auth_enable);
    add<etcd::AuthDisableRequest, etcd::AuthDisableResponse>(
        methods, "/etcdserverpb.Auth/AuthDisable", "/v3/auth/disable", CommandKind::auth_disable);
    add<etcd::AuthStatusRequest, etcd::AuthStatusResponse>(
        methods, "/etcdserverpb.Auth/AuthStatus", "/v3/auth/status", CommandKind::auth_status);
    add_user_methods(methods);
    add_role_methods(methods);
  }

 private:
  template <typename Request, typename Response>
  void add(Methods& methods, const char* path, const char* json_path, CommandKind kind) {
    methods.push_back(method<Request, Response>(
        path, json_path, start<ForwardedCall<Request, Response>>(context_, kind)));
  }

  void add_user_methods(Methods& methods) {
    methods.push_back(method<etcd::AuthUserAddRequest, etcd::AuthUserAddResponse>(
        "/etcdserverpb.Auth/UserAdd", "/v3/auth/user/add",
        start<TaskCall>(context_, std::bind_front(serve_user_add, &hasher_))));
    methods.push_back(
        method<etcd::AuthUserChangePasswordRequest, etcd::AuthUserChangePasswordResponse>(
            "/etcdserverpb.Auth/UserChangePassword", "/v3/auth/user/changepw",
            start<TaskCall>(context_, std::bind_front(serve_user_change_password, &hasher_))));
    add<etcd::AuthUserGetRequest, etcd::AuthUserGetResponse>(
        methods, "/etcdserverpb.Auth/UserGet", "/v3/auth/user/get", CommandKind::user_get);
    add<etcd::AuthUserListRequest, etcd::AuthUserListResponse>(
        methods, "/etcdserverpb.Auth/UserList", "/v3/auth/user/list", CommandKind::user_list);
    add<etcd::AuthUserDeleteRequest, etcd::AuthUserDeleteResponse>(
        methods, "/etcdserverpb.Auth/UserDelete", "/v3/auth/user/delete", CommandKind::user_delete);
    add<etcd::AuthUserGrantRoleRequest, etcd::AuthUserGrantRoleResponse>(
        methods, "/etcdserverpb.Auth/UserGrantRole", "/v3/auth/user/grant",
        CommandKind::user_grant_role);
    add<etcd::AuthUserRevokeRoleRequest, etcd::AuthUserRevokeRoleResponse>(
        methods, "/etcdserverpb.Auth/UserRevokeRole", "/v3/auth/user/revoke",
        CommandKind::user_revoke_role);
  }

  void add_role_methods(Methods& methods) {
    add<etcd::AuthRoleAddRequest, etcd::AuthRoleAddResponse>(
        methods, "/etcdserverpb.Auth/RoleAdd", "/v3/auth/role/add", CommandKind::role_add);
    add<etcd::AuthRoleGetRequest, etcd::AuthRoleGetResponse>(
        methods, "/etcdserverpb.Auth/RoleGet", "/v3/auth/role/get", CommandKind::role_get);
    add<etcd::AuthRoleListRequest, etcd::AuthRoleListResponse>(
        methods, "/etcdserverpb.Auth/RoleList", "/v3/auth/role/list", CommandKind::role_list);
    add<etcd::AuthRoleDeleteRequest, etcd::AuthRoleDeleteResponse>(
        methods, "/etcdserverpb.Auth/RoleDelete", "/v3/auth/role/delete", CommandKind::role_delete);
    add<etcd::AuthRoleGrantPermissionRequest, etcd::AuthRoleGrantPermissionResponse>(
        methods, "/etcdserverpb.Auth/RoleGrantPermission", "/v3/auth/role/grant",
        CommandKind::role_grant_permission);
    add<etcd::AuthRoleRevokePermissionRequest, etcd::AuthRoleRevokePermissionResponse>(
        methods, "/etcdserverpb.Auth/RoleRevokePermission", "/v3/auth/role/revoke",
        CommandKind::role_revoke_permission);
  }

  Context& context_;
  PasswordHasher hasher_;
};

}  // namespace

std::unique_ptr<Service> make_auth_service(Context& context) {
  OSTRAKA_ASSERT(context.options.secrets != nullptr, "passwords need cryptography");
  return std::make_unique<AuthService>(context);
}

}  // namespace ostraka::gateway::etcd_api
