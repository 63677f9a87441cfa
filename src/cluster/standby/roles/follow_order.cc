// `standby follow`: stores a pair ID, finds out whether the cluster is empty, asks the primary, and
// only then becomes a standby. The stored ID lets a repeated order resume after any of these steps.
#include "cluster/directory/etcd_definition.h"
#include "cluster/standby/lost/lost_writes_saver.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/roles/orders.h"
#include "codec/command/result_value.h"
#include "codec/etcd/command.h"
#include "codec/etcd/internal_messages.h"
#include "codec/etcd/protobuf.h"
#include "gateway/resp/backup/backup_keys.h"

#include <algorithm>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kFollowStepLimit = base::Duration::seconds(4);
constexpr base::Duration kGreetingLimit = base::Duration::seconds(2);

// Finds a key of an unsharded database, a function, or the note of a running restore.
codec::CommandBuilder any_key_command(const model::Directory& directory) {
  codec::CommandBuilder command;
  for (const model::KeyspaceId keyspace : keyspaces_of_part(directory, kMetaPart)) {
    command.add({.code = codec::OpCode::random_key, .keyspace = keyspace});
  }
  command.add({.code = codec::OpCode::get,
               .keyspace = gateway::resp::kBackupKeyspace,
               .key = gateway::resp::kRestoringKey});
  return command;
}

bool are_all_nil(base::ByteView results) {
  codec::ResultReader reader(results);
  for (codec::ResultValue value; reader.take(value);) {
    if (value.kind != codec::ValueKind::nil) {
      return false;
    }
  }
  return true;
}

base::Result<bool> is_unused_etcd_store(base::ByteView results) {
  OSTRAKA_ASSIGN(const etcd::Reply reply, etcd::decode_shard_results(results));
  if (reply.error != etcd::Error::none) {
    return false;
  }
  OSTRAKA_ASSIGN(const etcd::StoreStatus status, etcd::decode<etcd::StoreStatus>(reply.body));
  return status.key_count == 0 && status.lease_count == 0 && !status.is_loading;
}

port::Task<base::Result<bool>> is_cluster_empty(const Control* control,
                                                const model::Directory* directory) {
  // A node that serves etcd clients creates this keyspace by itself, so it proves nothing.
  const auto& keyspaces = directory->keyspaces;
  const auto etcd =
      std::ranges::find(keyspaces, cluster::kDefaultEtcdKeyspace, &model::KeyspaceRecord::name);
  const bool has_default_etcd = etcd != keyspaces.end() && etcd->api == model::KeyspaceApi::etcd;
  const std::vector<model::KeyspaceId> parts = parts_of(*directory);
  if (parts.size() > (has_default_etcd ? 2U : 1U)) {
    co_return false;
  }

  const auto ask = [control](codec::CommandBuilder command) {
    return control->client.call(std::move(command),
                                control->host.executor.now() + kFollowStepLimit);
  };
  OSTRAKA_CO_ASSIGN(const std::string keys, co_await ask(any_key_command(*directory)));
  if (!are_all_nil(keys)) {
    co_return false;
  }
  if (!has_default_etcd) {
    co_return true;
  }
  codec::CommandBuilder command;
  etcd::add_command(command, parts.back(),
                    {.kind = etcd::CommandKind::status, .caller = {.is_internal = true}});
  OSTRAKA_CO_ASSIGN(const std::string status, co_await ask(std::move(command)));
  co_return is_unused_etcd_store(status);
}

// A lost shard keeps the old primary from accepting the handover. The new primary has all its
// writes. A promoted cluster may lack some, but it has left the pair, and so refuses the greeting.
port::Task<base::Status> check_has_taken_over(Control* control, std::vector<std::string> primary,
                                              ControlRequest request) {
  // It has the proposed ID if its reply to an earlier order was lost.
  for (const std::uint64_t id : {request.pair.id, request.follow.proposed_id}) {
    const ControlRequest hello{.kind = ControlKind::hello, .pair = {id, request.pair.term + 1}};
    if ((co_await control->call(primary, hello, kGreetingLimit)).has_value()) {
      co_return {};
    }
  }
  co_return base::fail(base::ErrorCode::invalid_argument,
                       "this cluster is demoting, and the other cluster has not taken over: see "
                       "'ostraka standby status'");
}

}  // namespace

port::Task<base::Result<Status>> order_follow(Control* control, FollowOrder order,
                                              std::vector<std::string> default_addresses,
                                              std::uint64_t drawn_id) {
  ControlRequest request{
      .kind = ControlKind::follow,
      .follow = {
          .addresses = order.advertise.empty() ? std::move(default_addresses) : order.advertise,
          .are_addresses_default = order.advertise.empty(),
          .retention_ms = order.retention_ms,
          .may_erase = order.discards,
          .skips_unsupported = order.skips_unsupported}};
  OSTRAKA_CO_TRY(check_peer_addresses(order.primary, "of"));
  OSTRAKA_CO_TRY(check_peer_addresses(request.follow.addresses, "advertise"));

  model::Directory directory;  // as of the proposal
  const auto propose = [&](Draft& draft) -> base::Status {
    const RoleRecord& record = draft.record;
    if (record.state.lost.has_value() && !is_available(*record.state.lost, control->host)) {
      draft.record.state.lost.reset();  // makes the order wait for the new file
    }
    OSTRAKA_TRY(propose_pair(draft, drawn_id));
    const std::uint64_t proposed = proposed_pair_id(draft.progress);
    request.pair = record.pairing.pair;
    request.follow.proposed_id = proposed == 0 ? drawn_id : proposed;
    request.follow.needs_copy =
        record.role != model::ClusterRole::standby || !draft.progress.stop_reason.empty();
    directory = draft.directory;
    return {};
  };
  OSTRAKA_CO_ASSIGN(const RoleRecord before, co_await control->agent.change(propose));

  if (before.role == model::ClusterRole::demoting) {
    OSTRAKA_CO_TRY(co_await check_has_taken_over(control, order.primary, request));
  }
  if (!order.discards && before.role == model::ClusterRole::primary) {
    OSTRAKA_CO_ASSIGN(request.follow.may_erase, co_await is_cluster_empty(control, &directory));
  }
  OSTRAKA_CO_ASSIGN(const ControlReply reply,
                    co_await control->call(order.primary, request, kFollowStepLimit));

  const auto become_standby = [&](Draft& draft) {
    // A keyspace that was created after the check for emptiness must not be dropped.
    ControlRequest checked = request;
    checked.follow.may_erase = order.discards || (request.follow.may_erase &&
                                                  parts_of(draft.directory) == parts_of(directory));
    return follow_primary(draft, checked, reply, order.primary);
  };
  OSTRAKA_CO_TRY(co_await control->agent.change(become_standby));
  co_return co_await control->current_status();
}

}  // namespace ostraka::standby
