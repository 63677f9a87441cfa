#include "cluster/standby/sync/mode_record.h"

#include "codec/cluster/directory.h"
#include "codec/command/result_value.h"

#include <set>
#include <utility>

namespace ostraka::standby {
namespace {

// The value of a `get`; empty if the key is absent.
base::Result<base::ByteView> take_stored_string(codec::ResultReader& results) {
  codec::ResultValue value;
  if (!results.take(value) ||
      (value.kind != codec::ValueKind::bytes && value.kind != codec::ValueKind::nil)) {
    return base::fail(base::ErrorCode::malformed, "the reply with the standby record");
  }
  return value.kind == codec::ValueKind::bytes ? value.bytes : base::ByteView();
}

base::Result<ModeRecord> mode_record_of(const base::Result<std::string>& results) {
  if (!results.has_value()) {
    return std::unexpected(results.error());
  }
  codec::ResultReader reader(*results);
  OSTRAKA_ASSIGN(const base::ByteView record, take_stored_string(reader));
  OSTRAKA_ASSIGN(const base::ByteView confirmed, take_stored_string(reader));
  model::Directory directory;
  if (!record.empty()) {
    OSTRAKA_TRY(codec::decode_directory_record(codec::directory_key(model::StandbyId()), record,
                                               directory));
  }
  ModeRecord mode{.role = directory.standby.role};
  OSTRAKA_ASSIGN(mode.pairing, decode_pairing(directory.standby.pairing));
  OSTRAKA_ASSIGN(const Confirmation confirmation, decode_confirmation(confirmed));
  if (confirmation.pair == mode.pairing.pair) {
    mode.confirmation = confirmation;
  }
  return mode;
}

}  // namespace

void read_mode_record(port::Executor& executor, router::CallbackClient& client,
                      std::move_only_function<void(base::Result<ModeRecord>)> on_read) {
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::get,
               .keyspace = model::kDirectoryKeyspace,
               .key = codec::directory_key(model::StandbyId())});
  command.add(
      {.code = codec::OpCode::get, .keyspace = model::kStandbyKeyspace, .key = kConfirmationKey});
  client.ask(std::move(command), executor.now() + kModeRequestTimeout,
             [on_read = std::move(on_read)](const base::Result<std::string>& results) mutable {
               on_read(mode_record_of(results));
             });
}

std::string acknowledgement_key(model::NodeId node) {
  return "sync/" + std::to_string(node.value());
}

std::string acknowledgement_of(const Pairing& pairing, std::span<const model::Member> members) {
  std::set<model::NodeId> ascending;
  for (const model::Member& member : members) {
    ascending.insert(member.id);
  }
  std::string value;
  base::Writer out(value);
  out.u64(pairing.pair.id);
  out.varint(pairing.pair.term);
  out.varint(pairing.sync_epoch);
  for (const model::NodeId node : ascending) {
    out.varint(node.value());
  }
  return value;
}

}  // namespace ostraka::standby
