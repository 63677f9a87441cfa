#include "gateway/etcd/call/replica_catch_up.h"

#include "codec/etcd/internal_messages.h"
#include "gateway/etcd/call/command_task.h"
#include "port/task/wait.h"

namespace ostraka::gateway::etcd_api {
namespace {

constexpr base::Duration kRetryInterval = base::Duration::milliseconds(100);

port::Task<etcd::StoreStatus> await_store_status(KeyspaceClient* client, ReadMode mode) {
  const etcd::Caller node{.is_internal = true};
  for (;;) {
    const CommandOutcome outcome =
        co_await execute_command(client, etcd::CommandKind::status, node, {}, mode);
    if (const auto status = outcome.unpack<etcd::StoreStatus>(); status.has_value()) {
      co_return *status;
    }
    co_await port::delay(kRetryInterval);
  }
}

}  // namespace

port::Task<> await_replica_catch_up(KeyspaceClient* client) {
  client->set_replica_caught_up(false);
  co_await port::yield();  // the caller may be a callback of a shard
  const etcd::StoreStatus target = co_await await_store_status(client, ReadMode::leader);
  etcd::StoreStatus local = co_await await_store_status(client, ReadMode::local);
  while (local.header.revision < target.header.revision ||
         local.compact_revision < target.compact_revision) {
    co_await port::delay(kRetryInterval);
    local = co_await await_store_status(client, ReadMode::local);
  }
  client->set_replica_caught_up(true);
}

}  // namespace ostraka::gateway::etcd_api
