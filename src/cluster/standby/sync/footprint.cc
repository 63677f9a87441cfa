#include "cluster/standby/sync/footprint.h"

#include "cluster/standby/parts.h"
#include "codec/cluster/position.h"
#include "codec/command/operation.h"
#include "codec/command/script_flags.h"
#include "codec/etcd/command.h"
#include "codec/txn/transaction.h"
#include "codec/types/collection.h"

#include <algorithm>

namespace ostraka::standby {
namespace {

Access access_of_operation(const codec::Operation& operation) {
  using codec::OpCode;
  if (codec::has_no_key(operation.code) ||
      !(holds_client_data(operation.keyspace) || holds_client_data(operation.keyspace2))) {
    return Access::none;
  }
  const OpCode code = operation.code;
  if (codec::is_read(code) || codec::is_read_set_check(code) || code == OpCode::retain_history ||
      code == OpCode::choose_snapshot_timestamp || code == OpCode::close_timestamp) {
    return Access::reads;
  }
  if (code == OpCode::etcd_write) {
    const base::Result<etcd::Command> command = etcd::decode_command(operation.value);
    if (command.has_value() && command->kind == etcd::CommandKind::lease_keep_alive) {
      return Access::renews_lease;
    }
  }
  if (code == OpCode::run_script) {
    return (operation.flags & codec::kScriptReadOnly) != 0 ? Access::reads : Access::runs_script;
  }
  return Access::writes;
}

}  // namespace

bool must_be_confirmed(const router::ShardMap& map, model::KeyspaceId keyspace) {
  const model::KeyspaceRecord* const record = map.keyspace(keyspace);
  return holds_client_data(keyspace) && (record == nullptr || can_be_followed(*record));
}

// The router refuses a malformed command, so its unreadable operations do not matter.
Access access_of(base::ByteView command) {
  Access access = Access::none;
  codec::CommandReader reader(command);
  for (codec::Operation operation; reader.next(operation).value_or(false);) {
    access = std::max(access, access_of_operation(operation));
  }
  return access;
}

bool uses_any_part(base::ByteView command, std::span<const model::KeyspaceId> parts) {
  const auto is_listed = [parts](model::KeyspaceId keyspace) {
    return holds_client_data(keyspace) && std::ranges::binary_search(parts, part_of(keyspace));
  };
  codec::CommandReader reader(command);
  for (codec::Operation operation; reader.next(operation).value_or(false);) {
    if (!codec::has_no_key(operation.code) &&
        (is_listed(operation.keyspace) || is_listed(operation.keyspace2))) {
      return true;
    }
  }
  return false;
}

void Footprint::add_command(const router::ShardMap& map, base::ByteView command) {
  codec::CommandReader reader(command);
  for (codec::Operation operation; reader.next(operation).value_or(false);) {
    const Access access = access_of_operation(operation);
    if (access == Access::none) {
      continue;
    }
    if (access == Access::runs_script && (must_be_confirmed(map, operation.keyspace) ||
                                          (operation.flags & codec::kScriptMayReplay) != 0)) {
      add_everything(map.directory());  // it can select another database
    } else if (access == Access::runs_script || codec::is_range_operation(operation.code)) {
      add_keyspace(map, operation.keyspace);
      add_keyspace(map, operation.keyspace2);
    } else {
      codec::visit_keys(operation, [&](model::KeyspaceId keyspace, base::ByteView key) {
        add_key(map, keyspace, key);
        return true;
      });
    }
  }
}

void Footprint::add_everything(const model::Directory& directory) {
  for (const model::KeyspaceId part : parts_of(directory)) {
    for (const model::KeyspaceId keyspace : keyspaces_of_part(directory, part)) {
      ranges_.insert({.keyspace = keyspace});
    }
    last_lineage_ = std::max(last_lineage_, lineage_of_part(directory, part));
  }
}

void Footprint::add_key(const router::ShardMap& map, model::KeyspaceId keyspace,
                        base::ByteView key) {
  if (!must_be_confirmed(map, keyspace)) {
    return;
  }
  const model::ShardRecord* shard = nullptr;
  if (const model::KeyspaceRecord* const record = map.keyspace(keyspace)) {
    last_lineage_ = std::max(last_lineage_, lineage_of(*record));
    std::string position;
    codec::append_position(position, record->partition, key);
    shard = map.find(keyspace, position);
  }
  if (shard == nullptr) {
    ranges_.insert({.keyspace = keyspace});
  } else {
    ranges_.insert(
        {.keyspace = keyspace, .lower = shard->bounds.lower, .upper = shard->bounds.upper});
  }
}

void Footprint::add_keyspace(const router::ShardMap& map, model::KeyspaceId keyspace) {
  if (must_be_confirmed(map, keyspace)) {
    ranges_.insert({.keyspace = keyspace});
    last_lineage_ = std::max(last_lineage_, lineage_of_part(map.directory(), part_of(keyspace)));
  }
}

model::KeyspaceId Footprint::last_part() const {
  model::KeyspaceId last = last_lineage_;
  for (const PositionRange& range : ranges_) {
    last = std::max(last, part_of(range.keyspace));
  }
  return last;
}

}  // namespace ostraka::standby
