// The commands of an etcd keyspace, as front ends send them and as its log stores them.
//
// A command is one codec::Operation (etcd_read or etcd_write) whose value is a kind, a caller and a
// protobuf message. Front ends encode the message anew, so a log never contains a field that a
// later version would interpret. Format: docs/formats/etcd.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/etcd/error.h"
#include "model/ids.h"

#include <cstdint>
#include <string>

namespace ostraka::codec {
class CommandBuilder;
}  // namespace ostraka::codec

namespace ostraka::etcd {

// The numbers are stored in logs; never reuse one. Reads are below 100. Each comment names the
// request and the response (messages.h, internal_messages.h).
enum class CommandKind : std::uint8_t {
  range_step = 1,          // RangeStepRequest -> RangeStepResponse
  read_txn = 2,            // TxnRequest without writes -> TxnResponse
  read_changes = 3,        // ChangesRequest -> ChangesResponse
  status = 4,              // Empty -> StoreStatus
  lease_time_to_live = 5,  // LeaseTimeToLiveRequest -> LeaseTimeToLiveResponse
  lease_step = 6,          // LeaseStepRequest -> LeaseStepResponse
  check_watch = 7,         // WatchCreateRequest -> StoreStatus, if the caller may read the range
  // 20 to 39 read users and roles (auth_messages.h).
  check_user = 20,        // Empty -> Empty, if the caller is a user or authentication is disabled
  check_admin = 21,       // the same for a user with the root role; for maintenance calls
  auth_status = 22,       // AuthStatusRequest -> AuthStatusResponse
  auth_credentials = 23,  // a user's name -> LoginRecord. Internal callers only
  user_get = 24,          // AuthUserGetRequest -> AuthUserGetResponse
  user_list = 25,         // AuthUserListRequest -> AuthUserListResponse
  role_get = 26,          // AuthRoleGetRequest -> AuthRoleGetResponse
  role_list = 27,         // AuthRoleListRequest -> AuthRoleListResponse

  put = 100,               // PutRequest -> PutResponse
  delete_range = 101,      // DeleteRangeRequest -> DeleteRangeResponse
  txn = 102,               // TxnRequest -> TxnResponse
  compact = 103,           // CompactionRequest -> CompactionResponse
  lease_grant = 104,       // LeaseGrantRequest with an ID -> LeaseGrantResponse
  lease_revoke = 105,      // LeaseRevokeRequest -> LeaseRevokeResponse
  lease_keep_alive = 106,  // LeaseKeepAliveRequest -> LeaseKeepAliveResponse
  tick = 107,              // Empty -> Empty. From the leader: expires leases, compacts history
  configure = 108,         // StoreSettings -> StoreStatus
  load = 109,              // LoadRequest -> StoreStatus. For restore and import
  increment = 110,         // PutRequest with the step as its value -> TxnResponse. Since version 7
  // 120 to 149 change users and roles. Each response has only a header.
  auth_enable = 120,             // AuthEnableRequest
  auth_disable = 121,            // AuthDisableRequest
  user_add = 122,                // AuthUserAddRequest with Credentials as the hashed password
  user_delete = 123,             // AuthUserDeleteRequest
  user_change_password = 124,    // AuthUserChangePasswordRequest, like user_add
  user_grant_role = 125,         // AuthUserGrantRoleRequest
  user_revoke_role = 126,        // AuthUserRevokeRoleRequest
  role_add = 127,                // AuthRoleAddRequest
  role_delete = 128,             // AuthRoleDeleteRequest
  role_grant_permission = 129,   // AuthRoleGrantPermissionRequest
  role_revoke_permission = 130,  // AuthRoleRevokePermissionRequest
};

[[nodiscard]] constexpr bool is_read(CommandKind kind) {
  return static_cast<std::uint8_t>(kind) < 100;
}

// Who sent a command. The store verifies a token and checks the permissions, so that neither can
// change between the check and the effect. A front end vouches for a user without a token.
struct Caller {
  std::string user = {};  // empty: anonymous
  // The auth revision at which the user's password was verified; 0 if there is no token.
  std::uint64_t login_revision = 0;
  bool is_internal = false;  // the node itself, or a client that another API has authorized
  // The token's expiry and signature. Encoded only if login_revision is not 0.
  std::string token_proof = {};
};

struct Command {
  CommandKind kind = CommandKind::status;
  Caller caller = {};
  base::ByteView request = {};  // protobuf
};

// The outcome of a command. A command that fails has no effect.
struct Reply {
  Error error = Error::none;
  base::ByteView body = {};  // protobuf; after an error, details as text, possibly empty
};

// A complete command for router::Call.
[[nodiscard]] std::string encode_shard_command(model::KeyspaceId keyspace, const Command& command);
// The same, for a caller that has an empty builder.
void add_command(codec::CommandBuilder& builder, model::KeyspaceId keyspace,
                 const Command& command);
// Decodes the value of the operation. Errors: malformed, format_unknown.
[[nodiscard]] base::Result<Command> decode_command(base::ByteView value);

[[nodiscard]] std::string encode_reply(const Reply& reply);
// Decodes the results of a router::Call. Errors: malformed, or the shard's refusal.
[[nodiscard]] base::Result<Reply> decode_shard_results(base::ByteView results);

}  // namespace ostraka::etcd
