// The messages of the Cluster and Maintenance services, and those of gRPC itself.
//
// Names and meanings are those of etcd 3.6. Threads: values.
#pragma once

#include "codec/etcd/messages.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::etcd {

enum class AlarmType : std::int32_t { none, no_space, corrupt };
enum class AlarmAction : std::int32_t { get, activate, deactivate };
enum class DowngradeAction : std::int32_t { validate, enable, cancel };
enum class ServingStatus : std::int32_t { unknown, serving, not_serving, service_unknown };

struct Member {
  std::uint64_t id = 0;
  std::string name = {};
  std::vector<std::string> peer_urls = {};
  std::vector<std::string> client_urls = {};
  bool is_learner = false;
  static const Schema kSchema;
};

struct MemberAddRequest {
  std::vector<std::string> peer_urls = {};
  bool is_learner = false;
  static const Schema kSchema;
};

struct MemberAddResponse {
  ResponseHeader header = {};
  std::optional<Member> member = {};
  std::vector<Member> members = {};
  static const Schema kSchema;
};

struct MemberRemoveRequest {
  std::uint64_t id = 0;
  static const Schema kSchema;
};

struct MemberRemoveResponse {
  ResponseHeader header = {};
  std::vector<Member> members = {};
  static const Schema kSchema;
};

struct MemberUpdateRequest {
  std::uint64_t id = 0;
  std::vector<std::string> peer_urls = {};
  static const Schema kSchema;
};

struct MemberUpdateResponse {
  ResponseHeader header = {};
  std::vector<Member> members = {};
  static const Schema kSchema;
};

struct MemberListRequest {
  bool linearizable = false;
  static const Schema kSchema;
};

struct MemberListResponse {
  ResponseHeader header = {};
  std::vector<Member> members = {};
  static const Schema kSchema;
};

struct MemberPromoteRequest {
  std::uint64_t id = 0;
  static const Schema kSchema;
};

struct MemberPromoteResponse {
  ResponseHeader header = {};
  std::vector<Member> members = {};
  static const Schema kSchema;
};

struct AlarmRequest {
  AlarmAction action = AlarmAction::get;
  std::uint64_t member_id = 0;
  AlarmType alarm = AlarmType::none;
  static const Schema kSchema;
};

struct AlarmMember {
  std::uint64_t member_id = 0;
  AlarmType alarm = AlarmType::none;
  static const Schema kSchema;
};

struct AlarmResponse {
  ResponseHeader header = {};
  std::vector<AlarmMember> alarms = {};
  static const Schema kSchema;
};

struct StatusRequest {
  static const Schema kSchema;
};

struct DowngradeInfo {
  bool enabled = false;
  std::string target_version = {};
  static const Schema kSchema;
};

struct StatusResponse {
  ResponseHeader header = {};
  std::string version = {};
  std::int64_t db_size = 0;
  std::uint64_t leader = 0;
  std::uint64_t raft_index = 0;
  std::uint64_t raft_term = 0;
  std::uint64_t raft_applied_index = 0;
  std::vector<std::string> errors = {};
  std::int64_t db_size_in_use = 0;
  bool is_learner = false;
  std::string storage_version = {};
  std::int64_t db_size_quota = 0;
  std::optional<DowngradeInfo> downgrade_info = {};
  static const Schema kSchema;
};

struct DefragmentRequest {
  static const Schema kSchema;
};

struct DefragmentResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct HashRequest {
  static const Schema kSchema;
};

struct HashResponse {
  ResponseHeader header = {};
  std::uint32_t hash = 0;
  static const Schema kSchema;
};

struct HashKVRequest {
  std::int64_t revision = 0;
  static const Schema kSchema;
};

struct HashKVResponse {
  ResponseHeader header = {};
  std::uint32_t hash = 0;
  std::int64_t compact_revision = 0;
  std::int64_t hash_revision = 0;
  static const Schema kSchema;
};

struct SnapshotRequest {
  static const Schema kSchema;
};

struct SnapshotResponse {
  ResponseHeader header = {};
  std::uint64_t remaining_bytes = 0;
  std::string blob = {};
  std::string version = {};
  static const Schema kSchema;
};

struct MoveLeaderRequest {
  std::uint64_t target_id = 0;
  static const Schema kSchema;
};

struct MoveLeaderResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct DowngradeRequest {
  DowngradeAction action = DowngradeAction::validate;
  std::string version = {};
  static const Schema kSchema;
};

struct DowngradeResponse {
  ResponseHeader header = {};
  std::string version = {};
  static const Schema kSchema;
};

// The body of an error response of the JSON gateway.
struct RpcStatus {
  std::int32_t code = 0;
  std::string message = {};
  static const Schema kSchema;
};

struct HealthCheckRequest {
  std::string service = {};
  static const Schema kSchema;
};

struct HealthCheckResponse {
  ServingStatus status = ServingStatus::unknown;
  static const Schema kSchema;
};

}  // namespace ostraka::etcd
