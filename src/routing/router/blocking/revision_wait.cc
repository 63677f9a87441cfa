#include "routing/router/blocking/revision_wait.h"

#include "codec/etcd/command.h"
#include "codec/etcd/header_row.h"
#include "codec/etcd/internal_messages.h"
#include "storage/kv/state_machine.h"

#include <string>
#include <utility>

namespace ostraka::router {

WaitRequest revision_wait(model::KeyspaceId keyspace, std::int64_t revision) {
  std::string mark;
  base::Writer(mark).i64(revision);
  return {.keyspace = keyspace,
          .type = kWaitsForRevision,
          .keys = {std::string(etcd::kHeaderRowKey)},
          .marks = {std::move(mark)},
          .since = {},
          .is_new = false};
}

bool has_passed_revision(kv::StateMachine& state, model::KeyspaceId keyspace, base::ByteView mark) {
  base::Reader in(mark);
  const std::int64_t revision = in.i64();
  const std::string command = etcd::encode_shard_command(
      keyspace, {.kind = etcd::CommandKind::status, .caller = {.is_internal = true}});
  std::string results;
  if (!in.finished() || !state.read(command, results).has_value()) {
    return false;
  }
  const base::Result<etcd::Reply> reply = etcd::decode_shard_results(results);
  if (!reply.has_value() || reply->error != etcd::Error::none) {
    return false;
  }
  const base::Result<etcd::StoreStatus> status = etcd::decode<etcd::StoreStatus>(reply->body);
  return status.has_value() && status->header.revision > revision;
}

}  // namespace ostraka::router
