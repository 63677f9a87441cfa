#include "gateway/etcd/call/replica_catch_up.h"

namespace ostraka::gateway::etcd_api {
namespace {

constexpr base::Duration kRetryInterval = base::Duration::milliseconds(100);

}  // namespace

ReplicaCatchUp::ReplicaCatchUp(port::Executor& executor, KeyspaceClient& client)
    : executor_(executor), client_(client), retry_(executor.make_timer([this] { read_status(); })) {
  client_.set_replica_caught_up(false);
  retry_->arm(executor_.now());
}

void ReplicaCatchUp::read_status() {
  read_ = client_.send(
      {.kind = etcd::CommandKind::status, .caller = {.is_internal = true}},
      [this](const Outcome& outcome) { on_status(outcome); },
      target_.has_value() ? ReadMode::local : ReadMode::leader);
}

void ReplicaCatchUp::on_status(const Outcome& outcome) {
  const base::Result<etcd::StoreStatus> status = etcd::decode<etcd::StoreStatus>(outcome.body);
  const bool is_read = outcome.ok() && status.has_value();
  if (is_read && !target_.has_value()) {
    target_ = *status;
    read_status();
  } else if (is_read && status->header.revision >= target_->header.revision &&
             status->compact_revision >= target_->compact_revision) {
    client_.set_replica_caught_up(true);
  } else {
    retry_->arm(executor_.now() + kRetryInterval);
  }
}

}  // namespace ostraka::gateway::etcd_api
