// The permission check before each command. The rules are etcd's (docs/etcd/auth.md).
#include "codec/etcd/auth_messages.h"
#include "codec/etcd/credentials.h"
#include "codec/etcd/internal_messages.h"
#include "storage/etcd/auth/auth.h"
#include "storage/etcd/auth/key_set.h"
#include "storage/etcd/auth/records.h"
#include "storage/etcd/internal/layout.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

// Every kind without a rule needs the root role.
#pragma GCC diagnostic ignored "-Wswitch-enum"

namespace ostraka::etcd::auth {
namespace {

// The keys of leases that one check examines. A command that would need more is denied, because the
// check runs on the reactor.
constexpr std::size_t kLeasedKeysCheckedMax = 100'000;

// What a user without the root role may do.
class Rights {
 public:
  Rights(Rows& rows, const Caller& caller, UserRecord user)
      : rows_(rows), caller_(caller), user_(std::move(user)) {}

  base::Status load() {
    for (const std::string& name : user_.roles) {
      OSTRAKA_ASSIGN(const std::optional<Permissions> role, read_role(rows_, name));
      if (!role) {
        continue;
      }
      for (const Permission& permission : *role) {
        if (permission.perm_type != PermissionType::write) {
          readable_.add(permission.key, permission.range_end);
        }
        if (permission.perm_type != PermissionType::read) {
          writable_.add(permission.key, permission.range_end);
        }
      }
    }
    readable_.merge();
    writable_.merge();
    return {};
  }

  base::Result<Error> check(const Command& command) {
    switch (command.kind) {
      case CommandKind::check_user:
      case CommandKind::lease_grant:
        return Error::none;
      case CommandKind::range_step:
        return check_request<RangeStepRequest>(command);
      case CommandKind::read_txn:
      case CommandKind::txn:
        return check_request<TxnRequest>(command);
      case CommandKind::read_changes:
        return check_request<ChangesRequest>(command);
      case CommandKind::check_watch:
        return check_request<WatchCreateRequest>(command);
      case CommandKind::put:
      case CommandKind::increment:
        return check_request<PutRequest>(command);
      case CommandKind::delete_range:
        return check_request<DeleteRangeRequest>(command);
      case CommandKind::lease_revoke:
        return check_request<LeaseRevokeRequest>(command);
      case CommandKind::lease_keep_alive:
        return check_request<LeaseKeepAliveRequest>(command);
      case CommandKind::lease_time_to_live:
        return check_request<LeaseTimeToLiveRequest>(command);
      case CommandKind::lease_step:
        return check_request<LeaseStepRequest>(command);
      case CommandKind::user_get:
        return check_request<AuthUserGetRequest>(command);
      case CommandKind::role_get:
        return check_request<AuthRoleGetRequest>(command);
      default:
        return Error::permission_denied;
    }
  }

 private:
  template <typename Request>
  base::Result<Error> check_request(const Command& command) {
    const base::Result<Request> request = decode<Request>(command.request);
    if (!request.has_value()) {
      return Error::malformed;
    }
    const bool is_allowed = allows(*request);
    OSTRAKA_TRY(scan_status_);
    return is_allowed ? Error::none : Error::permission_denied;
  }

  bool allows(const RangeRequest& range) { return readable_.contains(range.key, range.range_end); }
  bool allows(const RangeStepRequest& step) { return allows(step.range); }
  bool allows(const ChangesRequest& read) { return readable_.contains(read.key, read.range_end); }
  bool allows(const WatchCreateRequest& watch) {
    return readable_.contains(watch.key, watch.range_end);
  }
  bool allows(const Compare& compare) { return readable_.contains(compare.key, compare.range_end); }

  bool allows(const PutRequest& put) {
    return writable_.contains(put.key) && (!put.prev_kv || readable_.contains(put.key)) &&
           may_use_lease(put.lease);
  }

  bool allows(const DeleteRangeRequest& removal) {
    return writable_.contains(removal.key, removal.range_end) &&
           (!removal.prev_kv || readable_.contains(removal.key, removal.range_end));
  }

  // Both branches count, whichever would run. The decoder bounds the depth.
  bool allows(const TxnRequest& txn) {
    const auto is_allowed = [this](const auto& part) { return this->allows(part); };
    return std::ranges::all_of(txn.compare, is_allowed) &&
           std::ranges::all_of(txn.success, is_allowed) &&
           std::ranges::all_of(txn.failure, is_allowed);
  }

  bool allows(const RequestOp& operation) {
    return std::visit([this](const auto& request) { return this->allows(request); },
                      operation.request);
  }
  static bool allows(std::monostate /*empty*/) { return true; }

  bool allows(const LeaseRevokeRequest& revocation) { return may_use_lease(revocation.id); }
  bool allows(const LeaseKeepAliveRequest& renewal) { return may_use_lease(renewal.id); }
  bool allows(const LeaseTimeToLiveRequest& read) {
    return !read.keys || has_leased_keys(readable_, read.id);
  }
  bool allows(const LeaseStepRequest& /*step*/) { return has_leased_keys(readable_, std::nullopt); }

  bool allows(const AuthUserGetRequest& read) { return read.name == caller_.user; }
  bool allows(const AuthRoleGetRequest& read) { return user_.has_role(read.role); }

  // Whoever uses a lease decides when its keys are deleted, and so must be able to write them all.
  bool may_use_lease(std::int64_t lease) {
    const bool is_first_use = lease != 0 && checked_leases_.insert(lease).second;
    return !is_first_use || has_leased_keys(writable_, lease);
  }

  // Whether `keys` contains every key of the lease, or of all leases.
  bool has_leased_keys(const KeySet& keys, std::optional<std::int64_t> lease) {
    if (keys.contains_all_keys()) {
      return true;
    }
    std::string prefix = row_key(RowKind::attachment);
    if (lease) {
      append_ordered(prefix, static_cast<std::uint64_t>(*lease));
    }
    bool has_all = true;
    const auto visit = [&](base::ByteView row, base::ByteView /*value*/) {
      if (!row.starts_with(prefix)) {
        return false;
      }
      const base::ByteView key = row.substr(std::min(row.size(), 1 + sizeof(std::int64_t)));
      has_all = ++leased_keys_checked_ <= kLeasedKeysCheckedMax && keys.contains(key);
      return has_all;
    };
    scan_status_ = rows_.scan(prefix, row_end(RowKind::attachment), Direction::forward, visit);
    return has_all && scan_status_.has_value();
  }

  Rows& rows_;
  const Caller& caller_;
  UserRecord user_;
  KeySet readable_;
  KeySet writable_;
  std::set<std::int64_t> checked_leases_;  // the first denial ends the check
  std::size_t leased_keys_checked_ = 0;
  base::Status scan_status_;
};

bool has_valid_token(const Caller& caller, const State& state,
                     const std::optional<UserRecord>& user) {
  if (!user || caller.login_revision < state.enabled_at) {
    return false;
  }
  const base::Result<Credentials> credentials = decode_credentials(user->credentials);
  return credentials.has_value() && is_signed_by(caller, *credentials);
}

// etcd has another error for an unknown user if the call is for administrators.
bool is_administrative(CommandKind kind) {
  return kind == CommandKind::compact || (is_auth_command(kind) && kind != CommandKind::check_user);
}

}  // namespace

base::Result<Error> authorize(Rows& rows, const Command& command) {
  const Caller& caller = command.caller;
  if (caller.is_internal || command.kind == CommandKind::status ||
      command.kind == CommandKind::auth_status) {
    return Error::none;
  }
  // Credentials contain the key that signs tokens, so not even root may read them.
  if (command.kind == CommandKind::auth_credentials) {
    return Error::permission_denied;
  }
  OSTRAKA_ASSIGN(const State state, read_state(rows));
  if (!state.is_enabled) {
    return Error::none;
  }
  OSTRAKA_ASSIGN(std::optional<UserRecord> user, read_user(rows, caller.user));
  if (caller.login_revision != 0 && !has_valid_token(caller, state, user)) {
    return Error::invalid_auth_token;
  }
  if (caller.user.empty()) {
    return Error::user_empty;
  }
  if (!user) {
    return is_administrative(command.kind) ? Error::user_not_found : Error::permission_denied;
  }
  if (user->has_role(kRoot)) {
    return Error::none;
  }
  Rights rights(rows, caller, *std::move(user));
  OSTRAKA_TRY(rights.load());
  return rights.check(command);
}

}  // namespace ostraka::etcd::auth
