#include "gateway/etcd/auth/auth_service.h"

#include "base/assert.h"
#include "base/digest/sha256.h"
#include "codec/etcd/auth_messages.h"
#include "codec/etcd/credentials.h"
#include "gateway/etcd/auth/caller.h"
#include "gateway/etcd/auth/password_hasher.h"
#include "gateway/etcd/call/unary_call.h"

#include <string>
#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

using etcd::CommandKind;

// 32 MiB and about 0.1 s. The cost is stored with each password, so it can be raised later.
constexpr std::uint8_t kHashCost = 15;
constexpr base::Duration kTokenLifetime = base::Duration::seconds(3600);

static_assert(etcd::kHashBytes == port::kPasswordHashBytes);

// A call that hashes a password.
class PasswordCall : public UnaryCall {
 public:
  PasswordCall(Context& context, grpc::Call& call, PasswordHasher* hasher)
      : UnaryCall(context, call), hasher_(*hasher) {}

 protected:
  // Calls on_hash(), or fails the call.
  void hash(base::ByteView password, const etcd::Credentials& credentials) {
    if (password.size() > kPasswordBytesMax) {
      fail({.code = grpc::Code::invalid_argument,
            .message =
                "ostraka: a password has at most " + std::to_string(kPasswordBytesMax) + " bytes"});
      return;
    }
    hashing_ = hasher_.hash(password, credentials.salt, credentials.cost,
                            [this](const base::Result<std::string>& result) {
                              if (result.has_value()) {
                                on_hash(*result);
                              } else {
                                fail_internally(result.error());
                              }
                            });
    if (hashing_ == nullptr) {
      fail(etcd::Error::too_many_requests);
    }
  }

  virtual void on_hash(const std::string& result) = 0;

  void fail_internally(const base::Error& error) {
    fail({.code = grpc::Code::internal, .message = "ostraka: " + error.to_string()});
  }

 private:
  PasswordHasher& hasher_;
  Pending hashing_;
};

// Writes nothing to the log. If the password changes meanwhile, the token is invalid from the
// start.
class AuthenticateCall final : public PasswordCall {
 public:
  using PasswordCall::PasswordCall;

 private:
  // A client that logs in again still sends its expired token.
  [[nodiscard]] bool needs_caller() const override { return false; }

  void run(base::ByteView message) override {
    if (!parse(message, request_)) {
      return;
    }
    lookup_ = context().client.send(
        {.kind = CommandKind::auth_credentials,
         .caller = {.is_internal = true},
         .request = request_.name},
        [this](const Outcome& outcome) { on_record(outcome); }, ReadMode::leader);
  }

  void on_record(const Outcome& outcome) {
    if (!unpack(outcome, record_)) {
      return;
    }
    if (!record_.credentials.empty()) {  // an unknown name may be a misplaced password
      call().set_target(request_.name);
    }
    // An unknown user costs a hash too, so that the response time does not reveal who exists.
    base::Result<etcd::Credentials> stored = record_.credentials.empty()
                                                 ? etcd::Credentials{.cost = kHashCost}
                                                 : etcd::decode_credentials(record_.credentials);
    if (!stored.has_value()) {
      fail_internally(stored.error());
      return;
    }
    credentials_ = *std::move(stored);
    hash(request_.password, credentials_);
  }

  void on_hash(const std::string& result) override {
    if (record_.credentials.empty() || !base::equal_in_constant_time(result, credentials_.hash)) {
      fail(etcd::Error::auth_failed);
      return;
    }
    const auto expiry = base::WallTime::from_milliseconds(
        context().executor.wall_now().as_milliseconds() + kTokenLifetime.as_milliseconds());
    etcd::AuthenticateResponse response{
        .header = record_.header,
        .token = etcd::make_token(request_.name, record_.auth_revision, expiry, credentials_)};
    respond(response);
  }

  etcd::AuthenticateRequest request_;
  etcd::LoginRecord record_;
  etcd::Credentials credentials_;
  Pending lookup_;
};

// UserAdd and UserChangePassword. Their commands carry new credentials instead of the password.
class SetPasswordCall final : public PasswordCall {
 public:
  SetPasswordCall(Context& context, grpc::Call& call, PasswordHasher* hasher, CommandKind kind)
      : PasswordCall(context, call, hasher), kind_(kind) {}

 private:
  void run(base::ByteView message) override {
    if (!read_request(message)) {
      return;
    }
    call().set_target(request_.name);
    const bool is_addition = kind_ == CommandKind::user_add;
    const bool wants_none = is_addition && request_.options && request_.options->no_password;
    if (!wants_none && request_.password.empty() && !request_.hashed_password.empty()) {
      fail({.code = grpc::Code::invalid_argument,
            .message = "ostraka: hashedPassword is not supported; send the password"});
    } else if (wants_none || (request_.password.empty() && !is_addition)) {
      submit({});  // as in etcd, the user cannot log in with a password
    } else {
      hash_with_new_salt();
    }
  }

  bool read_request(base::ByteView message) {
    if (kind_ == CommandKind::user_add) {
      return parse(message, request_);
    }
    etcd::AuthUserChangePasswordRequest change;
    const bool is_valid = parse(message, change);
    request_ = {.name = std::move(change.name),
                .password = std::move(change.password),
                .hashed_password = std::move(change.hashed_password)};
    return is_valid;
  }

  void hash_with_new_salt() {
    const base::Result<std::string> random =
        context().options.secrets->random_bytes(etcd::kSaltBytes + etcd::kTokenKeyBytes);
    if (!random.has_value()) {
      fail_internally(random.error());
      return;
    }
    credentials_ = {.cost = kHashCost,
                    .salt = random->substr(0, etcd::kSaltBytes),
                    .token_key = random->substr(etcd::kSaltBytes)};
    hash(request_.password, credentials_);
  }

  void on_hash(const std::string& result) override {
    credentials_.hash = result;
    submit(etcd::encode_credentials(credentials_));
  }

  // Builds a new message, so that the password cannot be part of it.
  void submit(const std::string& credentials) {
    if (kind_ == CommandKind::user_add) {
      forward<etcd::AuthUserAddResponse>(
          kind_,
          etcd::encode(etcd::AuthUserAddRequest{
              .name = request_.name, .options = request_.options, .hashed_password = credentials}));
    } else {
      forward<etcd::AuthUserChangePasswordResponse>(
          kind_, etcd::encode(etcd::AuthUserChangePasswordRequest{.name = request_.name,
                                                                  .hashed_password = credentials}));
    }
  }

  CommandKind kind_;
  etcd::AuthUserAddRequest request_;
  etcd::Credentials credentials_;
};

class AuthService final : public Service {
 public:
  explicit AuthService(Context& context)
      : context_(context), hasher_(context.executor, *context.options.secrets) {}

  void add_methods(Methods& methods) override {
    methods.push_back(method<etcd::AuthenticateRequest, etcd::AuthenticateResponse>(
        "/etcdserverpb.Auth/Authenticate", "/v3/auth/authenticate",
        start<AuthenticateCall>(context_, &hasher_)));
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
        start<SetPasswordCall>(context_, &hasher_, CommandKind::user_add)));
    methods.push_back(
        method<etcd::AuthUserChangePasswordRequest, etcd::AuthUserChangePasswordResponse>(
            "/etcdserverpb.Auth/UserChangePassword", "/v3/auth/user/changepw",
            start<SetPasswordCall>(context_, &hasher_, CommandKind::user_change_password)));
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
