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

#include <memory>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kFollowStepLimit = base::Duration::seconds(4);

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

base::Result<bool> are_all_nil(base::ByteView results) {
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

class FollowOrderRun : public std::enable_shared_from_this<FollowOrderRun> {
 public:
  FollowOrderRun(Control& control, FollowOrder order, FollowRequest request, Answer<Status> answer)
      : control_(control),
        order_(std::move(order)),
        request_{.kind = ControlKind::follow, .follow = std::move(request)},
        answer_(std::move(answer)) {}

  void start(std::uint64_t drawn_id) {
    const auto self = shared_from_this();
    control_.change([self, drawn_id](Draft& draft) { return self->propose(draft, drawn_id); },
                    answer_, [self](const RoleRecord& record) { self->check_emptiness(record); });
  }

 private:
  base::Status propose(Draft& draft, std::uint64_t drawn_id) {
    const RoleRecord& record = draft.record;
    if (record.state.lost.has_value() && !is_available(*record.state.lost, control_.host)) {
      draft.record.state.lost.reset();  // makes the order wait for the new file
    }
    OSTRAKA_TRY(propose_pair(draft, drawn_id));
    const std::uint64_t proposed = proposed_pair_id(draft.progress);
    request_.pair = record.pairing.pair;
    request_.follow.proposed_id = proposed == 0 ? drawn_id : proposed;
    request_.follow.needs_copy =
        record.role != model::ClusterRole::standby || !draft.progress.stop_reason.empty();
    parts_ = parts_of(draft.directory);
    any_key_ = any_key_command(draft.directory);
    // A node that serves etcd clients creates this keyspace by itself, so it proves nothing.
    const auto& keyspaces = draft.directory.keyspaces;
    const auto etcd =
        std::ranges::find(keyspaces, cluster::kDefaultEtcdKeyspace, &model::KeyspaceRecord::name);
    has_default_etcd_ = etcd != keyspaces.end() && etcd->api == model::KeyspaceApi::etcd;
    return {};
  }

  void check_emptiness(const RoleRecord& record) {
    if (order_.discards || record.role != model::ClusterRole::primary ||
        parts_.size() > (has_default_etcd_ ? 2U : 1U)) {
      ask_primary(order_.discards);
      return;
    }
    inspect(std::move(any_key_), are_all_nil, [this] {
      if (!has_default_etcd_) {
        ask_primary(true);
        return;
      }
      codec::CommandBuilder command;
      etcd::add_command(command, parts_.back(),
                        {.kind = etcd::CommandKind::status, .caller = {.is_internal = true}});
      inspect(std::move(command), is_unused_etcd_store, [this] { ask_primary(true); });
    });
  }

  void inspect(codec::CommandBuilder command, base::Result<bool> (*is_empty)(base::ByteView),
               port::Closure if_empty) {
    control_.client.ask(std::move(command), control_.host.executor.now() + kFollowStepLimit,
                        [self = shared_from_this(), is_empty, then = std::move(if_empty)](
                            const base::Result<std::string>& results) mutable {
                          const base::Result<bool> empty = results.has_value()
                                                               ? is_empty(*results)
                                                               : std::unexpected(results.error());
                          if (!empty.has_value()) {
                            self->answer_(std::unexpected(empty.error()));
                          } else if (*empty) {
                            then();
                          } else {
                            self->ask_primary(false);
                          }
                        });
  }

  void ask_primary(bool may_erase) {
    request_.follow.may_erase = may_erase;
    control_.call(order_.primary, request_, kFollowStepLimit,
                  [self = shared_from_this()](const base::Result<ControlReply>& reply) {
                    if (reply.has_value()) {
                      self->become_standby(*reply);
                    } else {
                      self->answer_(std::unexpected(reply.error()));
                    }
                  });
  }

  void become_standby(const ControlReply& reply) {
    const auto self = shared_from_this();
    control_.change(
        [self, reply](Draft& draft) {
          // A keyspace that was created after the check for emptiness must not be dropped.
          ControlRequest request = self->request_;
          request.follow.may_erase =
              self->order_.discards ||
              (request.follow.may_erase && parts_of(draft.directory) == self->parts_);
          return follow_primary(draft, request, reply, self->order_.primary);
        },
        answer_, [self](const RoleRecord&) { self->control_.current_status(self->answer_); });
  }

  Control& control_;
  const FollowOrder order_;
  ControlRequest request_;
  const Answer<Status> answer_;
  std::vector<model::KeyspaceId> parts_;
  codec::CommandBuilder any_key_;
  bool has_default_etcd_ = false;
};

}  // namespace

void order_follow(Control& control, FollowOrder order, std::vector<std::string> default_addresses,
                  std::uint64_t drawn_id, const Answer<Status>& answer) {
  FollowRequest request{
      .addresses = order.advertise.empty() ? std::move(default_addresses) : order.advertise,
      .are_addresses_default = order.advertise.empty(),
      .retention_ms = order.retention_ms,
      .skips_unsupported = order.skips_unsupported};
  base::Status valid = check_peer_addresses(order.primary, "of");
  if (valid.has_value()) {
    valid = check_peer_addresses(request.addresses, "advertise");
  }
  if (!valid.has_value()) {
    answer(std::unexpected(valid.error()));
    return;
  }
  std::make_shared<FollowOrderRun>(control, std::move(order), std::move(request), answer)
      ->start(drawn_id);
}

}  // namespace ostraka::standby
