#include "node/internal/restore_status.h"

#include "codec/operation.h"
#include "codec/result_value.h"
#include "gateway/resp/restore_note.h"
#include "node/internal/json_text.h"
#include "replica/replica.h"

namespace ostraka::node {
namespace {

bool has_restore_note(replica::Replica& home) {
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::get,
               .keyspace = gateway::resp::kBackupKeyspace,
               .key = gateway::resp::kRestoringKey});
  std::string results;
  codec::ResultValue note;
  return home.state_machine().read(command.take(), results).has_value() &&
         codec::ResultReader(results).take(note) && note.kind == codec::ValueKind::bytes;
}

}  // namespace

std::string with_restore_status(const NodeContext& node, std::string status) {
  replica::Replica* const home = node.replica();
  if (home == nullptr || !has_restore_note(*home)) {
    return status;
  }
  auto json = nlohmann::ordered_json::parse(status);
  json["unfinished_restore"] = true;
  return to_text(json);
}

}  // namespace ostraka::node
