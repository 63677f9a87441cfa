#include "admin/status/restore_status.h"

#include "cluster/json_text.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "gateway/resp/backup/restore_note.h"
#include "replica/replica.h"

namespace ostraka::admin {
namespace {

bool has_restore_note(replica::Replica& meta_shard) {
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::get,
               .keyspace = gateway::resp::kBackupKeyspace,
               .key = gateway::resp::kRestoringKey});
  std::string results;
  codec::ResultValue note;
  return meta_shard.state_machine().read(command.take(), results).has_value() &&
         codec::ResultReader(results).take(note) && note.kind == codec::ValueKind::bytes;
}

}  // namespace

std::string with_restore_status(store::Store& store, std::string status) {
  replica::Replica* const meta_shard = store.find(model::kMetaShard);
  if (meta_shard == nullptr || !has_restore_note(*meta_shard)) {
    return status;
  }
  auto json = nlohmann::ordered_json::parse(status);
  json["unfinished_restore"] = true;
  return cluster::to_text(json);
}

}  // namespace ostraka::admin
