// Bodies of admin_request, admin_reply, join_request and join_reply frames.
// Format: docs/formats/admin_frame.md.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "model/membership.h"

#include <cstdint>
#include <string>

namespace ostraka::cluster {

// The numbers are part of the wire format and are never reused.
enum class AdminOp : std::uint8_t {
  status = 1,           // this node's own status
  members = 2,          // the membership as the leader has it
  transfer = 3,         // transfers leadership to `name`
  member_add = 4,       // adds `name` at `address` as a learner
  member_promote = 5,   // promotes the learner `name`
  member_remove = 6,    // removes `name`
  join = 7,             // as member_add, from the new node itself with its incarnation
  greet = 8,            // is `name` with this incarnation a member?
  keyspaces = 9,        // admin API request: `address` is the path, `name` is JSON
  shard_step = 10,      // `name` is a ShardStep for the shard's leader
  replicas = 11,        // unsafe recovery: `name` is JSON (agent/recovery/recovery_responder.h)
  checksum = 12,        // a consistency check polls a replica or sends its verdict: `name` is JSON
  verify = 13,          // starts or follows a consistency check at its coordinator: `name` is JSON
  discover = 14,        // a node without state asks whether the receiver belongs to a cluster
  member_replace = 15,  // as join, but first removes a lost member of the same name
  tables = 16,          // `name` is a TableRequest (shared_storage/table_requests.h)
};

// The reply to a greeting from a node that was permanently removed.
inline constexpr base::ErrorCode kRemoved = base::ErrorCode::permission_denied;

struct AdminRequest {
  std::uint64_t id = 0;  // echoed in the reply; in a greeting, the sender's node identifier
  AdminOp op = AdminOp::status;
  std::string name = {};
  std::string address = {};
  model::Incarnation incarnation = {};
  // The replication engine by number; 0: unspecified. In a join, the engine required of the
  // cluster; in a greeting, the sender's engine.
  std::uint8_t engine = 0;
};

struct AdminReply {
  std::uint64_t id = 0;
  std::uint16_t error = 0;  // 0: success; otherwise a number from the error table
  std::string text = {};    // JSON, or the context of the error
};

// The reply to a join or a greeting. With the error not_leader, `redirect` is the address to try
// next. A successful greeting returns the address at which this node is connected to the sender
// (`redirect`), or at which it cannot reach the sender (`text`).
struct JoinReply {
  std::uint16_t error = 0;
  std::string text = {};
  std::string redirect = {};
  model::ClusterId cluster = {};
  model::NodeId node = {};
  model::Configuration members = {};  // the new node's peers
  std::uint8_t engine = 1;            // the cluster's replication engine, by number
};

[[nodiscard]] std::string encode(const AdminRequest& request);
[[nodiscard]] base::Result<AdminRequest> decode_admin_request(base::ByteView body);
[[nodiscard]] std::string encode(const AdminReply& reply);
[[nodiscard]] base::Result<AdminReply> decode_admin_reply(base::ByteView body);
[[nodiscard]] std::string encode(const JoinReply& reply);
[[nodiscard]] base::Result<JoinReply> decode_join_reply(base::ByteView body);

}  // namespace ostraka::cluster
