#include "cluster/standby/follow/group_copier.h"

#include "cluster/standby/follow/change_batch.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/shards/close_timestamp.h"
#include "cluster/standby/sync/timestamp_query.h"
#include "port/task/wait.h"
#include "routing/router/shard_client.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>
#include <vector>

namespace ostraka::standby {
namespace {

constexpr base::Duration kGroupCopyInterval = base::Duration::seconds(1);
// Finds the groups that were deleted or used here while the primary was idle.
constexpr base::Duration kGroupCheckInterval = base::Duration::seconds(5);
constexpr base::Duration kGroupReadDeadline = base::Duration::seconds(2);
constexpr std::size_t kCheckpointsMax = 1'024;  // of a keyspace

bool is_untouched(const GroupCopy& copy, codec::StreamId position) {
  return !copy.is_taken && copy.position == position;
}

codec::CommandBuilder group_command(const GroupStates& states, codec::OpCode code,
                                    const GroupId& local, codec::StreamId position) {
  const std::string id = codec::encode_stream_id(position);
  codec::Operation operation{.code = code, .key2 = local.name};
  if (code != codec::OpCode::stream_group_remove) {
    operation.flags = code == codec::OpCode::stream_group_create ? codec::kStreamMake : 0;
    operation.number = -1;  // the entries read are unknown
    operation.value = id;
  }
  return states.at(local.keyspace).apply(operation);
}

}  // namespace

SourceGroups GroupCopier::wanted() const {
  SourceGroups groups = *applier_.puller()->groups();
  std::erase_if(groups, [this](const auto& each) {
    const PartProgress* const part =
        dependencies_.store.progress().find_part(part_of(each.first.keyspace));
    return part == nullptr || part->state != PartState::visible;
  });
  return groups;
}

// A new group needs its checkpoint before the changes that follow its creation are applied.
bool GroupCopier::has_work(bool is_hurried) const {
  if (applier_.puller() == nullptr || !applier_.puller()->groups().has_value() ||
      !dependencies_.store.progress().is_consistent) {
    return false;
  }
  const SourceGroups groups = wanted();
  if (!copied_.has_value() ||
      !std::ranges::equal(std::views::keys(groups), std::views::keys(*copied_))) {
    return true;
  }
  const base::Duration age = dependencies_.executor.now() - copied_at_;
  if (groups == *copied_ && without_checkpoint(groups).empty()) {
    return !groups.empty() && age >= kGroupCheckInterval;
  }
  return is_hurried || age >= kGroupCopyInterval;
}

std::set<model::KeyspaceId> GroupCopier::without_checkpoint(const SourceGroups& groups) const {
  std::set<model::KeyspaceId> keyspaces;
  for (const auto& [id, group] : groups) {
    const auto known = checkpoints_.find(id.keyspace);
    if (known == checkpoints_.end() ||
        !known->second.contains(applier_.last_change_of(id.keyspace))) {
      keyspaces.insert(id.keyspace);
    }
  }
  return keyspaces;
}

// Fewer checkpoints only make a group repeat more changes, so the older half is thinned out.
void GroupCopier::add_checkpoint(model::KeyspaceId source, codec::Timestamp local) {
  std::map<codec::Timestamp, codec::Timestamp>& points = checkpoints_[source];
  if (points.size() >= kCheckpointsMax) {
    auto kept = points.begin();
    for (std::size_t i = 0; i < kCheckpointsMax / 4; ++i) {
      kept = points.erase(std::next(kept));
    }
  }
  points.emplace(applier_.last_change_of(source), local);
}

codec::StreamId GroupCopier::translate(model::KeyspaceId source, codec::Timestamp processed) const {
  const std::map<codec::Timestamp, codec::Timestamp>& points = checkpoints_.at(source);
  const auto next = points.upper_bound(processed);
  return next == points.begin()
             ? codec::StreamId()
             : changes::to_stream_id(changes::ChangeId::end_of(std::prev(next)->second));
}

port::Task<base::Status> GroupCopier::run() {
  ProgressStore& store = dependencies_.store;
  SourceGroups groups = wanted();
  if (std::set<model::KeyspaceId> changed = without_checkpoint(groups); !changed.empty()) {
    OSTRAKA_CO_TRY(co_await add_checkpoints(std::move(changed)));
  }

  std::vector<model::KeyspaceId> parts;
  for (const PartMapping& part : store.progress().visible_parts()) {
    parts.push_back(part.local);
  }
  const GroupStates states = group_states_of(dependencies_.router.map().directory(), parts);
  const router::ShardClient client(dependencies_.router);
  const base::Result<std::string> results = co_await client.call(
      groups_read_command(states), dependencies_.executor.now() + kGroupReadDeadline);
  OSTRAKA_CO_ASSIGN(const StoredGroups stored, groups_of_results(states, results));
  OSTRAKA_CO_ASSIGN(std::string command, update_command(groups, states, stored));
  if (!command.empty()) {
    OSTRAKA_CO_TRY(co_await store.write([](Progress& /*unchanged*/) {}, std::move(command)));
  }

  std::erase_if(checkpoints_, [&store](const auto& each) {
    return store.progress().find_part(part_of(each.first)) == nullptr;
  });
  copied_ = std::move(groups);
  copied_at_ = dependencies_.executor.now();
  co_return {};
}

port::Task<base::Status> GroupCopier::add_checkpoints(std::set<model::KeyspaceId> sources) {
  router::ClusterRouter& router = dependencies_.router;
  Footprint footprint;
  std::set<model::KeyspaceId> parts;
  for (const model::KeyspaceId source : sources) {
    const model::KeyspaceId local = *local_keyspace_of(dependencies_.store.progress(), source);
    footprint.add_keyspace(router.map(), local);
    parts.insert(part_of(local));
  }
  const LocalCluster cluster{
      .executor = dependencies_.executor,
      .router = router,
      .map = [&router]() -> const router::ShardMap& { return router.map(); }};
  const port::Completion<codec::Timestamp> found;
  // NOLINTNEXTLINE(misc-const-correctness): its own callbacks change it
  TimestampQuery query(cluster, footprint, found.callback());
  const codec::Timestamp latest = co_await found;
  OSTRAKA_CO_TRY(co_await close_timestamp(&router, {parts.begin(), parts.end()}, latest));
  for (const model::KeyspaceId source : sources) {
    add_checkpoint(source, latest);
  }
  co_return {};
}

base::Result<std::string> GroupCopier::update_command(const SourceGroups& groups,
                                                      const GroupStates& states,
                                                      const StoredGroups& stored) const {
  const Progress& progress = dependencies_.store.progress();
  codec::CommandBuilder command;
  const auto add = [&](codec::OpCode code, const GroupId& local, codec::StreamId position) {
    add_operations(command, group_command(states, code, local, position));
  };
  GroupCopies copies{.pair = progress.pair};
  for (const auto& [source, group] : groups) {
    const GroupId local{.keyspace = *local_keyspace_of(progress, source.keyspace),
                        .name = source.name};
    if (!states.contains(local.keyspace)) {
      return base::fail(base::ErrorCode::stale_epoch, "this node does not know the keyspace yet");
    }
    const std::optional<GroupCopy> copy = next_copy(stored, source.keyspace, group, local);
    if (!copy.has_value()) {
      continue;
    }
    copies.groups[local] = *copy;
    if (!stored.positions.contains(local)) {
      add(codec::OpCode::stream_group_create, local, copy->position);
    } else if (!copy->is_taken && copy->position != stored.positions.at(local)) {
      add(codec::OpCode::stream_group_set, local, copy->position);
    }
  }
  for (const auto& [local, copy] : stored.copies.groups) {
    if (!copies.groups.contains(local) && stored.positions.contains(local) &&
        is_untouched(copy, stored.positions.at(local))) {
      add(codec::OpCode::stream_group_remove, local, {});
    }
  }
  if (copies != stored.copies && !(copies.groups.empty() && stored.copies.groups.empty())) {
    command.add({.code = codec::OpCode::set,
                 .keyspace = model::kStandbyKeyspace,
                 .key = kGroupCopiesKey,
                 .value = encode(copies)});
  }
  return command.operation_count() == 0 ? std::string() : command.take();
}

std::optional<GroupCopy> GroupCopier::next_copy(const StoredGroups& stored,
                                                model::KeyspaceId source, const SourceGroup& group,
                                                const GroupId& local) const {
  GroupCopy copy{.processed = group.processed, .position = translate(source, group.processed)};
  if (!stored.positions.contains(local)) {
    return copy;
  }
  const codec::StreamId position = stored.positions.at(local);
  const auto known = stored.copies.groups.find(local);
  const bool is_known = known != stored.copies.groups.end();
  const bool is_of_term = is_known && stored.copies.pair == dependencies_.store.progress().pair;
  if (!is_known || !is_untouched(known->second, position)) {
    if (is_of_term) {
      return GroupCopy{.is_taken = true};
    }
    if (!group.is_copy) {  // otherwise this is the original, on the former primary
      return std::nullopt;
    }
  }
  const bool is_rewound = is_of_term && group.processed < known->second.processed;
  copy.position = is_rewound ? copy.position : std::max(copy.position, position);
  return copy;
}

}  // namespace ostraka::standby
