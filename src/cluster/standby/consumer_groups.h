// The consumer groups of change streams, as both clusters of a pair read them.
// follow/group_copier.h explains how a standby copies them.
//
// Format: docs/formats/standby.md. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/standby/pairing.h"
#include "gateway/resp/changes/group_state.h"
#include "model/directory.h"
#include "port/task/task.h"
#include "routing/changes/change_id.h"
#include "routing/router/shard_client.h"

#include <map>
#include <string>
#include <vector>

namespace ostraka::standby {

struct GroupId {
  model::KeyspaceId keyspace;
  std::string name;

  friend auto operator<=>(const GroupId&, const GroupId&) = default;
};

// What a primary tells its standby about a group.
struct SourceGroup {
  codec::Timestamp processed = 0;  // all changes up to here are delivered and acknowledged
  bool is_copy = false;            // the primary has copied the group while it was the standby

  friend bool operator==(const SourceGroup&, const SourceGroup&) = default;
};
using SourceGroups = std::map<GroupId, SourceGroup>;

struct GroupCopy {
  codec::Timestamp processed = 0;  // as the primary has last reported it
  codec::StreamId position = {};   // at which the follower has left the local group
  bool is_taken = false;           // a local consumer has moved it since

  friend bool operator==(const GroupCopy&, const GroupCopy&) = default;
};

// The groups that this cluster has copied in its latest term as a standby, by local keyspace.
struct GroupCopies {
  PairId pair = {};
  std::map<GroupId, GroupCopy> groups = {};

  friend bool operator==(const GroupCopies&, const GroupCopies&) = default;
};
inline constexpr base::ByteView kGroupCopiesKey = "groups";  // in model::kStandbyKeyspace

[[nodiscard]] std::string encode(const GroupCopies& copies);
// Empty input gives the default values. Errors: malformed, format_unknown.
[[nodiscard]] base::Result<GroupCopies> decode_group_copies(base::ByteView encoded);

using GroupStates = std::map<model::KeyspaceId, gateway::resp::GroupState>;
// Of the databases in these parts.
[[nodiscard]] GroupStates group_states_of(const model::Directory& directory,
                                          const std::vector<model::KeyspaceId>& parts);

struct StoredGroups {
  std::map<GroupId, codec::StreamId> positions = {};  // the last delivered IDs
  std::vector<GroupId> with_pending = {};
  GroupCopies copies = {};
};

// As CommandBuilder::add_all(), but `command` may be empty, and keeps track of whether it writes.
void add_operations(codec::CommandBuilder& command, codec::CommandBuilder more);

// The command that reads the groups, and its result.
[[nodiscard]] codec::CommandBuilder groups_read_command(const GroupStates& states);
[[nodiscard]] base::Result<StoredGroups> groups_of_results(
    const GroupStates& states, const base::Result<std::string>& results);

// Reads at most 1,000 groups, and skips names above 1 KiB.
port::Task<base::Result<SourceGroups>> read_source_groups(router::ShardClient client,
                                                          GroupStates states,
                                                          base::Instant deadline);

}  // namespace ostraka::standby
