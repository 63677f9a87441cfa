#include "gateway/resp/changes/group_state.h"

#include "codec/command/result_value.h"
#include "codec/types/collection.h"
#include "gateway/resp/server_info.h"
#include "gateway/resp/types/stream/stream_arguments.h"

#include <array>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;

codec::Operation on_group_key(OpCode code, base::ByteView key) {
  return {.code = code, .keyspace = kChangeGroupKeyspace, .key = key};
}

}  // namespace

GroupState::GroupState(const changes::Keyspace& keyspace) {
  const model::KeyspaceId owner =
      keyspace.database < kDatabases ? keyspace_of(keyspace.database) : keyspace.origin;
  stream_key_ = "groups:" + std::to_string(owner.value());
  counter_key_ = "moves:" + std::to_string(owner.value());
}

codec::CommandBuilder GroupState::apply(codec::Operation operation) const {
  operation.keyspace = kChangeGroupKeyspace;
  operation.key = stream_key_;
  codec::CommandBuilder command;
  command.add(operation);
  if (operation.code == OpCode::stream_group_create || operation.code == OpCode::stream_group_set) {
    codec::Operation count = on_group_key(OpCode::increment, counter_key_);
    count.number = 1;
    command.add(count);
  }
  return command;
}

codec::CommandBuilder GroupState::apply_with_entries(codec::Operation operation,
                                                     std::span<const codec::StreamId> ids,
                                                     std::optional<std::int64_t> version) const {
  codec::CommandBuilder command;
  if (version.has_value()) {
    codec::Operation check = on_group_key(OpCode::check_version, counter_key_);
    check.number = *version;
    command.add(check);
  }
  // Another group may have been ahead of these IDs.
  const std::string zero = codec::encode_stream_id({});
  codec::Operation rewind = on_group_key(OpCode::stream_set_id, stream_key_);
  rewind.key2 = zero;
  command.add(rewind);

  std::string empty_pair;
  codec::append_item(empty_pair, "");
  codec::append_item(empty_pair, "");
  for (const codec::StreamId id : ids) {
    const std::string encoded = codec::encode_stream_id(id);
    codec::Operation add = on_group_key(OpCode::stream_add, stream_key_);
    add.flags = codec::kStreamIfPresent;
    add.key2 = encoded;
    add.value = empty_pair;
    command.add(add);
  }
  operation.keyspace = kChangeGroupKeyspace;
  operation.key = stream_key_;
  command.add(operation);

  codec::Operation clear = on_group_key(OpCode::stream_trim, stream_key_);
  clear.flags = codec::kStreamTrimLength;
  command.add(clear);
  return command;
}

// It is the last result but one.
base::ByteView GroupState::result_in(base::ByteView results) {
  base::ByteView before_last;
  base::ByteView last;
  while (!results.empty()) {
    const base::Result<base::ByteView> value = codec::take_value(results);
    if (!value.has_value()) {
      return {};
    }
    before_last = last;
    last = *value;
  }
  return before_last;
}

codec::CommandBuilder GroupState::list_groups() const {
  codec::CommandBuilder command;
  command.add(on_group_key(OpCode::key_version, counter_key_));
  command.add(on_group_key(OpCode::stream_groups, stream_key_));
  return command;
}

std::vector<GroupState::Group> GroupState::groups_in(base::ByteView results) {
  std::vector<Group> groups;
  codec::ResultReader in(results);
  codec::ResultValue header;
  // The version, and the array or the failure for a stream that does not exist yet.
  if (!in.take(header) || !in.take(header)) {
    return groups;
  }
  while (in.take(header)) {
    std::array<codec::ResultValue, 6> row;
    for (codec::ResultValue& value : row) {
      if (!in.take(value)) {
        return groups;
      }
    }
    groups.push_back({.name = row[0].bytes,
                      .consumers = row[1].integer,
                      .pending = row[2].integer,
                      .last_delivered = parse_stream_id(row[3].bytes).value_or(codec::StreamId())});
  }
  return groups;
}

std::int64_t GroupState::version_in(base::ByteView results) {
  codec::ResultValue version;
  return codec::ResultReader(results).take(version) ? version.integer : 0;
}

codec::CommandBuilder GroupState::find_oldest_pending(base::ByteView group) const {
  std::string range;
  codec::append_item(range,
                     codec::encode_stream_id({}) + codec::encode_stream_id(codec::kStreamIdMax));
  return apply({.code = OpCode::stream_pending, .number = 1, .key2 = group, .value = range});
}

std::optional<codec::StreamId> GroupState::oldest_pending_in(base::ByteView result) {
  codec::ResultReader in(result);
  codec::ResultValue entries;
  codec::ResultValue entry;
  codec::ResultValue id;
  return in.take(entries) && in.take(entry) && in.take(id) ? parse_stream_id(id.bytes)
                                                           : std::nullopt;
}

codec::CommandBuilder GroupState::remove() const {
  codec::CommandBuilder command;
  command.add(on_group_key(OpCode::remove, stream_key_));
  command.add(on_group_key(OpCode::remove, counter_key_));
  return command;
}

}  // namespace ostraka::gateway::resp
