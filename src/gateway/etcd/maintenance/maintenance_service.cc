#include "gateway/etcd/maintenance/maintenance_service.h"

#include "base/hash.h"
#include "codec/etcd/cluster_messages.h"
#include "gateway/etcd/call/status_call.h"
#include "gateway/etcd/version.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

class MemberStatusCall final : public StatusCall {
 public:
  using StatusCall::StatusCall;

 private:
  void run(base::ByteView /*message*/) override {
    read_status(etcd::CommandKind::check_user, ReadMode::replica);
  }

  void on_status(const etcd::StoreStatus& status) override {
    const ShardView shard = context().host.shard();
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
    if (!context().host.has_leader()) {
      response.errors.emplace_back(etcd::text_of(etcd::Error::no_leader));
    }
    if (shard.is_disk_full) {
      response.errors.push_back("memberID:" + std::to_string(context().host.member_id()) +
                                " alarm:NOSPACE");
    }
    respond(response);
  }
};

// An alarm is not stored: it is reported while the node's disk is full.
class AlarmCall final : public StatusCall {
 public:
  using StatusCall::StatusCall;

 private:
  void run(base::ByteView message) override {
    etcd::AlarmRequest request;
    if (!parse(message, request)) {
      return;
    }
    is_listing_ = request.action == etcd::AlarmAction::get;
    is_no_space_asked_ =
        request.alarm == etcd::AlarmType::none || request.alarm == etcd::AlarmType::no_space;
    if (is_listing_ || request.action == etcd::AlarmAction::deactivate) {
      read_status(is_listing_ ? etcd::CommandKind::check_user : etcd::CommandKind::check_admin,
                  ReadMode::replica);
    } else {
      fail({.code = grpc::Code::unimplemented,
            .message = "ostraka: alarms cannot be raised by hand; `ostraka status` shows them"});
    }
  }

  void on_status(const etcd::StoreStatus& status) override {
    etcd::AlarmResponse response{.header = status.header};
    if (is_no_space_asked_ && context().host.shard().is_disk_full) {
      if (!is_listing_) {
        fail({.code = grpc::Code::failed_precondition,
              .message = "ostraka: the disk is full; the alarm ends by itself when it has space"});
        return;
      }
      response.alarms.push_back(
          {.member_id = context().host.member_id(), .alarm = etcd::AlarmType::no_space});
    }
    respond(response);
  }

  bool is_listing_ = false;
  bool is_no_space_asked_ = false;
};

// The storage engine reclaims space in the background, so there is nothing to do.
class DefragmentCall final : public StatusCall {
 public:
  using StatusCall::StatusCall;

 private:
  void run(base::ByteView /*message*/) override {
    read_status(etcd::CommandKind::check_admin, ReadMode::replica);
  }

  void on_status(const etcd::StoreStatus& status) override {
    etcd::DefragmentResponse response{.header = status.header};
    respond(response);
  }
};

// Hashes the keys that exist at a revision. It reads the local replica, because its purpose is to
// compare replicas. Hash is the same at the current revision, with a shorter response.
class HashCall final : public StatusCall {
 public:
  HashCall(Context& context, grpc::Call& call, bool is_hash_kv)
      : StatusCall(context, call), is_hash_kv_(is_hash_kv) {}

 private:
  void run(base::ByteView message) override {
    if (etcd::HashKVRequest request; parse(message, request)) {
      response_.hash_revision = is_hash_kv_ ? request.revision : 0;
      read_status(etcd::CommandKind::check_admin, ReadMode::replica);
    }
  }

  void on_status(const etcd::StoreStatus& status) override {
    response_.header = status.header;
    response_.compact_revision = status.compact_revision > 0 ? status.compact_revision : -1;
    hash_from({});
  }

  void hash_from(std::string resume_key) {
    const etcd::RangeStepRequest step{.range = {.key = std::string(1, '\0'),
                                                .range_end = std::string(1, '\0'),
                                                .revision = response_.hash_revision},
                                      .resume_key = std::move(resume_key)};
    send(
        etcd::CommandKind::range_step, etcd::encode(step),
        [this](const Outcome& outcome) { on_step(outcome); }, ReadMode::replica);
  }

  void on_step(const Outcome& outcome) {
    etcd::RangeStepResponse step;
    if (!unpack(outcome, step)) {
      return;
    }
    response_.hash_revision = step.revision;
    response_.header = step.header;
    response_.header.revision = context().client.highest_revision();
    // Key by key, so that the hash does not depend on where the steps end.
    for (const etcd::KeyValue& kv : step.kvs) {
      hash_ = base::hash64(etcd::encode(kv), hash_);
    }
    if (!step.next_key.empty()) {
      hash_from(std::move(step.next_key));
      return;
    }
    response_.hash = static_cast<std::uint32_t>(hash_);
    if (is_hash_kv_) {
      respond(response_);
    } else {
      etcd::HashResponse response{.header = response_.header, .hash = response_.hash};
      respond(response);
    }
  }

  bool is_hash_kv_;
  etcd::HashKVResponse response_;
  std::uint64_t hash_ = 1;  // JSON would leave out the hash 0 of an empty keyspace
};

class MaintenanceService final : public Service {
 public:
  explicit MaintenanceService(Context& context) : context_(context) {}

  void add_methods(Methods& methods) override {
    methods.push_back(method<etcd::StatusRequest, etcd::StatusResponse>(
        "/etcdserverpb.Maintenance/Status", "/v3/maintenance/status",
        start<MemberStatusCall>(context_)));
    methods.push_back(method<etcd::AlarmRequest, etcd::AlarmResponse>(
        "/etcdserverpb.Maintenance/Alarm", "/v3/maintenance/alarm", start<AlarmCall>(context_)));
    methods.push_back(method<etcd::DefragmentRequest, etcd::DefragmentResponse>(
        "/etcdserverpb.Maintenance/Defragment", "/v3/maintenance/defragment",
        start<DefragmentCall>(context_)));
    methods.push_back(method<etcd::HashKVRequest, etcd::HashKVResponse>(
        "/etcdserverpb.Maintenance/HashKV", "/v3/maintenance/hashkv",
        start<HashCall>(context_, /*is_hash_kv=*/true)));
    methods.push_back(method<etcd::HashRequest, etcd::HashResponse>(
        "/etcdserverpb.Maintenance/Hash", "/v3/maintenance/hash",
        start<HashCall>(context_, /*is_hash_kv=*/false)));
    methods.push_back(method<etcd::MoveLeaderRequest, etcd::MoveLeaderResponse>(
        "/etcdserverpb.Maintenance/MoveLeader", "/v3/maintenance/transfer-leadership",
        unimplemented("to move the leader of this keyspace, use `ostraka shard transfer`")));
    methods.push_back(method<etcd::DowngradeRequest, etcd::DowngradeResponse>(
        "/etcdserverpb.Maintenance/Downgrade", "/v3/maintenance/downgrade",
        unimplemented("the etcd version cannot be changed; `ostraka status` shows the cluster's "
                      "own version")));
    methods.push_back(method<etcd::SnapshotRequest, etcd::SnapshotResponse>(
        "/etcdserverpb.Maintenance/Snapshot", "/v3/maintenance/snapshot",
        unimplemented("to back up this keyspace, use `ostraka backup create`")));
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
