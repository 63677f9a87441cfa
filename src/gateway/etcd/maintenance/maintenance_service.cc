#include "gateway/etcd/maintenance/maintenance_service.h"

#include "base/hash.h"
#include "codec/etcd/cluster_messages.h"
#include "gateway/etcd/call/task_call.h"
#include "gateway/etcd/maintenance/snapshot_call.h"
#include "gateway/etcd/version.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

ResponseTask serve_member_status(TaskCall* call) {
  OSTRAKA_CO_ASSIGN(const auto status, co_await call->read_status(etcd::CommandKind::check_user));
  Host& host = call->context().host;
  const ShardView shard = host.shard();
  // Both sizes are equal, because tools defragment when they differ.
  const auto size = static_cast<std::int64_t>(
      std::max(shard.size_bytes, status.live_bytes + status.history_bytes));
  etcd::StatusResponse response{.header = status.header,
                                .version = std::string(kEtcdVersion),
                                .db_size = size,
                                .leader = shard.leader,
                                .raft_index = shard.commit_index,
                                .raft_term = status.header.raft_term,
                                .raft_applied_index = shard.applied_index,
                                .db_size_in_use = size,
                                .storage_version = std::string(kEtcdClusterVersion)};
  if (!host.has_leader()) {
    response.errors.emplace_back(etcd::text_of(etcd::Error::no_leader));
  }
  if (shard.is_disk_full) {
    response.errors.push_back("memberID:" + std::to_string(host.member_id()) + " alarm:NOSPACE");
  }
  co_return call->encode_response(std::move(response));
}

// An alarm is not stored: it is reported while the node's disk is full.
ResponseTask serve_alarm(TaskCall* call) {
  OSTRAKA_CO_ASSIGN(const auto request, call->parse_request<etcd::AlarmRequest>());
  const bool is_listing = request.action == etcd::AlarmAction::get;
  if (!is_listing && request.action != etcd::AlarmAction::deactivate) {
    co_return std::unexpected(grpc::Status{
        .code = grpc::Code::unimplemented,
        .message = "ostraka: alarms cannot be raised by hand; `ostraka status` shows them"});
  }
  const auto check = is_listing ? etcd::CommandKind::check_user : etcd::CommandKind::check_admin;
  OSTRAKA_CO_ASSIGN(const auto status, co_await call->read_status(check));
  etcd::AlarmResponse response{.header = status.header};
  const bool is_no_space_asked =
      request.alarm == etcd::AlarmType::none || request.alarm == etcd::AlarmType::no_space;
  if (Host& host = call->context().host; is_no_space_asked && host.shard().is_disk_full) {
    if (!is_listing) {
      co_return std::unexpected(grpc::Status{
          .code = grpc::Code::failed_precondition,
          .message = "ostraka: the disk is full; the alarm ends by itself when it has space"});
    }
    response.alarms.push_back({.member_id = host.member_id(), .alarm = etcd::AlarmType::no_space});
  }
  co_return call->encode_response(std::move(response));
}

// The storage engine reclaims space in the background, so there is nothing to do.
ResponseTask serve_defragment(TaskCall* call) {
  OSTRAKA_CO_ASSIGN(const auto status, co_await call->read_status(etcd::CommandKind::check_admin));
  co_return call->encode_response(etcd::DefragmentResponse{.header = status.header});
}

// Hashes the keys that exist at a revision. It reads the local replica, because its purpose is to
// compare replicas. Hash is the same at the current revision, with a shorter response.
ResponseTask serve_hash(bool is_hash_kv, TaskCall* call) {
  OSTRAKA_CO_ASSIGN(const auto request, call->parse_request<etcd::HashKVRequest>());
  OSTRAKA_CO_ASSIGN(const auto status, co_await call->read_status(etcd::CommandKind::check_admin));
  etcd::HashKVResponse response;
  std::uint64_t hash = 1;  // JSON would leave out the hash 0 of an empty keyspace
  etcd::RangeStepRequest next{.range = {.key = std::string(1, '\0'),
                                        .range_end = std::string(1, '\0'),
                                        .revision = is_hash_kv ? request.revision : 0}};
  do {
    OSTRAKA_CO_ASSIGN(auto step,
                      co_await call->execute<etcd::RangeStepResponse>(
                          etcd::CommandKind::range_step, etcd::encode(next), ReadMode::replica));
    // Key by key, so that the hash does not depend on where the steps end.
    for (const etcd::KeyValue& kv : step.kvs) {
      hash = base::hash64(etcd::encode(kv), hash);
    }
    response.header = step.header;
    next.range.revision = step.revision;
    next.resume_key = std::move(step.next_key);
  } while (!next.resume_key.empty());

  response.header.revision = call->context().client.highest_revision();
  response.hash = static_cast<std::uint32_t>(hash);
  if (!is_hash_kv) {
    co_return call->encode_response(
        etcd::HashResponse{.header = response.header, .hash = response.hash});
  }
  response.hash_revision = next.range.revision;
  response.compact_revision = status.compact_revision > 0 ? status.compact_revision : -1;
  co_return call->encode_response(response);
}

class MaintenanceService final : public Service {
 public:
  explicit MaintenanceService(Context& context) : context_(context) {}

  void add_methods(Methods& methods) override {
    methods.push_back(method<etcd::StatusRequest, etcd::StatusResponse>(
        "/etcdserverpb.Maintenance/Status", "/v3/maintenance/status",
        start<TaskCall>(context_, &serve_member_status)));
    methods.push_back(method<etcd::AlarmRequest, etcd::AlarmResponse>(
        "/etcdserverpb.Maintenance/Alarm", "/v3/maintenance/alarm",
        start<TaskCall>(context_, &serve_alarm)));
    methods.push_back(method<etcd::DefragmentRequest, etcd::DefragmentResponse>(
        "/etcdserverpb.Maintenance/Defragment", "/v3/maintenance/defragment",
        start<TaskCall>(context_, &serve_defragment)));
    methods.push_back(method<etcd::HashKVRequest, etcd::HashKVResponse>(
        "/etcdserverpb.Maintenance/HashKV", "/v3/maintenance/hashkv",
        start<TaskCall>(context_, std::bind_front(serve_hash, /*is_hash_kv=*/true))));
    methods.push_back(method<etcd::HashRequest, etcd::HashResponse>(
        "/etcdserverpb.Maintenance/Hash", "/v3/maintenance/hash",
        start<TaskCall>(context_, std::bind_front(serve_hash, /*is_hash_kv=*/false))));
    methods.push_back(method<etcd::MoveLeaderRequest, etcd::MoveLeaderResponse>(
        "/etcdserverpb.Maintenance/MoveLeader", "/v3/maintenance/transfer-leadership",
        unimplemented("to move the leader of this keyspace, use `ostraka shard transfer`")));
    methods.push_back(method<etcd::DowngradeRequest, etcd::DowngradeResponse>(
        "/etcdserverpb.Maintenance/Downgrade", "/v3/maintenance/downgrade",
        unimplemented("the etcd version cannot be changed; `ostraka status` shows the cluster's "
                      "own version")));
    methods.push_back(method<etcd::SnapshotRequest, etcd::SnapshotResponse>(
        "/etcdserverpb.Maintenance/Snapshot", "/v3/maintenance/snapshot",
        start<TaskCall>(context_, &serve_snapshot)));
    methods.back().streams_responses = true;
  }

 private:
  Context& context_;
};

}  // namespace

std::unique_ptr<Service> make_maintenance_service(Context& context) {
  return std::make_unique<MaintenanceService>(context);
}

}  // namespace ostraka::gateway::etcd_api
