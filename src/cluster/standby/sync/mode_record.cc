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

base::Result<ModeRecord> mode_record_of(base::ByteView results) {
  codec::ResultReader reader(results);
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

port::Task<base::Result<ModeRecord>> read_mode_record(const LocalCluster* cluster) {
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::get,
               .keyspace = model::kDirectoryKeyspace,
               .key = codec::directory_key(model::StandbyId())});
  command.add(
      {.code = codec::OpCode::get, .keyspace = model::kStandbyKeyspace, .key = kConfirmationKey});
  const base::Instant deadline = cluster->executor.now() + kModeRequestTimeout;
  OSTRAKA_CO_ASSIGN(const std::string results,
                    co_await cluster->client().call(std::move(command), deadline));
  co_return mode_record_of(results);
}

base::Status check_is_paired_primary(model::ClusterRole role, const Pairing& pairing) {
  if (role != model::ClusterRole::primary) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "this cluster is not the primary: change the mode on the primary");
  }
  if (pairing.pair.id == 0 || pairing.retention_ms == 0) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "this cluster has no standby: run 'ostraka standby follow' on another "
                      "cluster first");
  }
  return {};
}

port::Task<base::Status> edit_primary_pairing(cluster::DirectoryAccess& directory,
                                              std::function<void(Pairing&)> edit) {
  return directory.update(
      [edit =
           std::move(edit)](cluster::ReadDirectory& now) -> base::Result<cluster::DirectoryChange> {
        model::StandbyRecord record = now.directory.standby;
        OSTRAKA_ASSIGN(Pairing pairing, decode_pairing(record.pairing));
        OSTRAKA_TRY(check_is_paired_primary(record.role, pairing));
        edit(pairing);
        record.pairing = encode(pairing);
        cluster::DirectoryChange change;
        if (record != now.directory.standby) {
          change.put(record);
        }
        return change;
      },
      /*attempts_max=*/1);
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
