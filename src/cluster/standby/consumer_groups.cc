#include "cluster/standby/consumer_groups.h"

#include "base/wire.h"
#include "cluster/standby/parts.h"
#include "codec/command/result_value.h"

#include <algorithm>
#include <utility>

namespace ostraka::standby {
namespace {

using gateway::resp::GroupState;

constexpr std::uint8_t kGroupCopiesFormat = 1;
// Every reply to a pull has all groups.
constexpr std::size_t kSourceGroupsMax = 1'000;
constexpr std::size_t kSourceGroupNameBytesMax = 1'024;

base::Result<base::ByteView> take_group_list(base::ByteView& results) {
  const base::ByteView all = results;
  OSTRAKA_TRY(codec::take_value(results));  // the version
  OSTRAKA_ASSIGN(const base::ByteView list, codec::take_value(results));
  if (codec::sole_failure(list).has_value() &&
      !codec::is_sole_failure(list, codec::Failure::no_such_key)) {
    return base::fail(base::ErrorCode::malformed, "the list of consumer groups");
  }
  return all.substr(0, all.size() - results.size());
}

SourceGroups delivered_of(const StoredGroups& stored) {
  SourceGroups groups;
  for (const auto& [id, position] : stored.positions) {
    if (groups.size() < kSourceGroupsMax && id.name.size() <= kSourceGroupNameBytesMax) {
      const auto copy = stored.copies.groups.find(id);
      groups[id] = {.processed = std::max<codec::Timestamp>(
                        changes::from_stream_id(position).finished_timestamp(), 0),
                    .is_copy = copy != stored.copies.groups.end() && !copy->second.is_taken};
    }
  }
  return groups;
}

// Moves each of the groups `asked` before its oldest pending change.
base::Result<SourceGroups> before_pending(SourceGroups groups, const std::vector<GroupId>& asked,
                                          const base::Result<std::string>& results) {
  OSTRAKA_TRY(results);
  base::ByteView rest = *results;
  for (const GroupId& id : asked) {
    OSTRAKA_ASSIGN(const base::ByteView result, codec::take_value(rest));
    if (const std::optional<codec::StreamId> oldest = GroupState::oldest_pending_in(result)) {
      codec::Timestamp& processed = groups.at(id).processed;
      processed = std::clamp<codec::Timestamp>(changes::from_stream_id(*oldest).timestamp - 1, 0,
                                               processed);
    }
  }
  return groups;
}

void group_id_layout(wire::Io& io, GroupId& m) {
  io.u32(m.keyspace);
  io.bytes(m.name);
}

void group_copies_layout(wire::Io& io, GroupCopies& m) {
  io.format(kGroupCopiesFormat);
  pair_id_layout(io, m.pair);
  io.list(m.groups, group_id_layout, [&io](wire::Io&, auto& copy) {
    io.i64(copy.processed);
    io.u64(copy.position.ms);
    io.u64(copy.position.number);
    io.u8(copy.is_taken);
  });
}

}  // namespace

std::string encode(const GroupCopies& copies) { return wire::encode(copies, group_copies_layout); }

base::Result<GroupCopies> decode_group_copies(base::ByteView encoded) {
  if (encoded.empty()) {
    return GroupCopies();
  }
  return wire::decode(encoded, group_copies_layout, "the record of copied consumer groups");
}

GroupStates group_states_of(const model::Directory& directory,
                            const std::vector<model::KeyspaceId>& parts) {
  GroupStates states;
  for (const model::KeyspaceId part : parts) {
    for (const model::KeyspaceId id : keyspaces_of_part(directory, part)) {
      const auto record = std::ranges::find(directory.keyspaces, id, &model::KeyspaceRecord::id);
      if (record != directory.keyspaces.end()) {
        states.try_emplace(
            id, changes::Keyspace{
                    .id = id, .database = record->database, .origin = origin_of(*record)});
      } else if (id.value() <= router::kDefaultDatabases) {
        states.try_emplace(id, changes::Keyspace{.id = id, .database = id.value() - 1});
      }
    }
  }
  return states;
}

void add_operations(codec::CommandBuilder& command, codec::CommandBuilder more) {
  const std::string encoded = more.take();
  codec::CommandReader reader(encoded);
  for (codec::Operation operation; reader.next(operation).value_or(false);) {
    command.add(operation);
  }
}

codec::CommandBuilder groups_read_command(const GroupStates& states) {
  codec::CommandBuilder command;
  for (const auto& [keyspace, state] : states) {
    add_operations(command, state.list_groups());
  }
  command.add(
      {.code = codec::OpCode::get, .keyspace = model::kStandbyKeyspace, .key = kGroupCopiesKey});
  return command;
}

base::Result<StoredGroups> groups_of_results(const GroupStates& states,
                                             const base::Result<std::string>& results) {
  OSTRAKA_TRY(results);
  StoredGroups stored;
  base::ByteView rest = *results;
  for (const auto& [keyspace, state] : states) {
    OSTRAKA_ASSIGN(const base::ByteView listed, take_group_list(rest));
    for (const GroupState::Group& group : GroupState::groups_in(listed)) {
      const GroupId id{.keyspace = keyspace, .name = std::string(group.name)};
      stored.positions[id] = group.last_delivered;
      if (group.pending > 0) {
        stored.with_pending.push_back(id);
      }
    }
  }
  codec::ResultValue copies;
  if (!codec::ResultReader(rest).take(copies) || copies.kind == codec::ValueKind::failure) {
    return base::fail(base::ErrorCode::malformed, "the record of copied consumer groups");
  }
  OSTRAKA_ASSIGN(stored.copies, decode_group_copies(copies.bytes));
  return stored;
}

port::Task<base::Result<SourceGroups>> read_source_groups(router::ShardClient client,
                                                          GroupStates states,
                                                          base::Instant deadline) {
  const base::Result<std::string> listed =
      co_await client.call(groups_read_command(states), deadline);
  OSTRAKA_CO_ASSIGN(const StoredGroups stored, groups_of_results(states, listed));
  SourceGroups groups = delivered_of(stored);
  std::vector<GroupId> asked;
  codec::CommandBuilder command;
  for (const GroupId& id : stored.with_pending) {
    if (groups.contains(id)) {
      asked.push_back(id);
      add_operations(command, states.at(id.keyspace).find_oldest_pending(id.name));
    }
  }
  if (asked.empty()) {
    co_return groups;
  }
  const base::Result<std::string> oldest = co_await client.call(std::move(command), deadline);
  co_return before_pending(std::move(groups), asked, oldest);
}

}  // namespace ostraka::standby
