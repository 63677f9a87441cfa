#include "cluster/standby/follow/group_copier.h"

#include "cluster/standby/follow/change_batch.h"
#include "cluster/standby/parts.h"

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

GroupCopier::Task::Task(const FollowerDependencies& dependencies, GroupCopier& copier, OnDone done)
    : FollowerTask(dependencies, std::move(done)),
      copier_(copier),
      wanted_(copier.wanted()),
      cluster_{.executor = dependencies.executor,
               .router = dependencies.router,
               .map = [&router = dependencies.router]() -> const router::ShardMap& {
                 return router.map();
               }},
      client_(dependencies.executor, dependencies.router) {}

void GroupCopier::Task::start() {
  const std::set<model::KeyspaceId> changed = copier_.without_checkpoint(wanted_);
  if (changed.empty()) {
    read_groups();
    return;
  }
  Footprint footprint;
  std::set<model::KeyspaceId> parts;
  for (const model::KeyspaceId source : changed) {
    const model::KeyspaceId local = *local_keyspace_of(progress(), source);
    footprint.add_keyspace(cluster_.map(), local);
    parts.insert(part_of(local));
  }
  auto close = [this, changed, parts](codec::Timestamp latest) {
    closing_ =
        close_timestamp(cluster_.executor, dependencies().router, {parts.begin(), parts.end()},
                        latest, [this, changed, latest](const base::Status& closed) {
                          if (!closed.has_value()) {
                            finish(closed);
                            return;
                          }
                          for (const model::KeyspaceId source : changed) {
                            copier_.add_checkpoint(source, latest);
                          }
                          read_groups();
                        });
  };
  survey_ = std::make_unique<WriteSurvey>(cluster_, footprint, std::move(close));
}

void GroupCopier::Task::read_groups() {
  std::vector<model::KeyspaceId> parts;
  for (const PartMapping& part : progress().visible_parts()) {
    parts.push_back(part.local);
  }
  states_ = group_states_of(cluster_.map().directory(), parts);
  client_.ask(groups_read_command(states_), cluster_.executor.now() + kGroupReadDeadline,
              [this](const base::Result<std::string>& results) {
                const base::Result<StoredGroups> stored = groups_of_results(states_, results);
                stored.has_value() ? update_groups(*stored)
                                   : finish(std::unexpected(stored.error()));
              });
}

void GroupCopier::Task::update_groups(const StoredGroups& stored) {
  GroupCopies copies{.pair = progress().pair};
  for (const auto& [source, group] : wanted_) {
    const GroupId local{.keyspace = *local_keyspace_of(progress(), source.keyspace),
                        .name = source.name};
    if (!states_.contains(local.keyspace)) {
      finish(base::fail(base::ErrorCode::stale_epoch, "this node does not know the keyspace yet"));
      return;
    }
    if (const std::optional<GroupCopy> copy = update_group(stored, source, local)) {
      copies.groups[local] = *copy;
    }
  }
  for (const auto& [local, copy] : stored.copies.groups) {
    if (!copies.groups.contains(local) && stored.positions.contains(local) &&
        is_untouched(copy, stored.positions.at(local))) {
      add_operation(codec::OpCode::stream_group_remove, local, {});
    }
  }
  if (copies != stored.copies && !(copies.groups.empty() && stored.copies.groups.empty())) {
    command_.add({.code = codec::OpCode::set,
                  .keyspace = model::kStandbyKeyspace,
                  .key = kGroupCopiesKey,
                  .value = encode(copies)});
  }
  command_.operation_count() == 0
      ? end()
      : write([](Progress& /*unchanged*/) {}, command_.take(), [this] { end(); });
}

std::optional<GroupCopy> GroupCopier::Task::update_group(const StoredGroups& stored,
                                                         const GroupId& source,
                                                         const GroupId& local) {
  const SourceGroup& group = wanted_.at(source);
  GroupCopy copy{.processed = group.processed,
                 .position = copier_.translate(source.keyspace, group.processed)};
  if (!stored.positions.contains(local)) {
    add_operation(codec::OpCode::stream_group_create, local, copy.position);
    return copy;
  }
  const codec::StreamId position = stored.positions.at(local);
  const auto known = stored.copies.groups.find(local);
  const bool is_known = known != stored.copies.groups.end();
  const bool is_of_term = is_known && stored.copies.pair == progress().pair;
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
  if (copy.position != position) {
    add_operation(codec::OpCode::stream_group_set, local, copy.position);
  }
  return copy;
}

void GroupCopier::Task::add_operation(codec::OpCode code, const GroupId& local,
                                      codec::StreamId position) {
  const std::string id = codec::encode_stream_id(position);
  codec::Operation operation{.code = code, .key2 = local.name};
  if (code != codec::OpCode::stream_group_remove) {
    operation.flags = code == codec::OpCode::stream_group_create ? codec::kStreamMake : 0;
    operation.number = -1;  // the entries read are unknown
    operation.value = id;
  }
  add_operations(command_, states_.at(local.keyspace).apply(operation));
}

void GroupCopier::Task::end() {
  std::erase_if(copier_.checkpoints_, [this](const auto& each) {
    return progress().find_part(part_of(each.first)) == nullptr;
  });
  copier_.copied_ = wanted_;
  copier_.copied_at_ = cluster_.executor.now();
  finish({});
}

}  // namespace ostraka::standby
