// Copies the consumer groups of the primary's change streams.
//
// The standby records changes with its own timestamps, so positions must be translated. Between two
// transactions, the copier closes a local timestamp at or after the applied changes. This
// checkpoint separates the same changes as the primary's timestamp of the last applied change. A
// group moves to the latest checkpoint that it has passed on the primary. Checkpoints are not
// stored: a new run leaves each group in place until it passes a new checkpoint.
//
// Invariant: a copied group delivers every change that its original has not acknowledged. A group
// that was created or used on the standby is left alone.
//
// Threads: one reactor. It must outlive its tasks.
#pragma once

#include "cluster/standby/consumer_groups.h"
#include "cluster/standby/follow/change_applier.h"
#include "cluster/standby/follow/follower_task.h"
#include "cluster/standby/shards/shard_round.h"
#include "cluster/standby/sync/write_survey.h"

#include <map>
#include <memory>
#include <optional>
#include <set>

namespace ostraka::standby {

class GroupCopier {
 public:
  class Task;

  GroupCopier(const FollowerDependencies& dependencies, const ChangeApplier& applier)
      : dependencies_(dependencies), applier_(applier) {}

  // Whether a Task is due. Positions are copied once a second, unless `is_hurried`.
  [[nodiscard]] bool has_work(bool is_hurried) const;

 private:
  // The primary's groups in visible parts.
  [[nodiscard]] SourceGroups wanted() const;
  [[nodiscard]] std::set<model::KeyspaceId> without_checkpoint(const SourceGroups& groups) const;
  void add_checkpoint(model::KeyspaceId source, codec::Timestamp local);
  // 0-0, the start of the stream, if the group has passed no checkpoint.
  [[nodiscard]] codec::StreamId translate(model::KeyspaceId source,
                                          codec::Timestamp processed) const;

  const FollowerDependencies& dependencies_;
  const ChangeApplier& applier_;
  // For each keyspace of the primary: local timestamps, by the primary's.
  std::map<model::KeyspaceId, std::map<codec::Timestamp, codec::Timestamp>> checkpoints_;
  std::optional<SourceGroups> copied_;
  base::Instant copied_at_;
};

class GroupCopier::Task final : public FollowerTask {
 public:
  Task(const FollowerDependencies& dependencies, GroupCopier& copier, OnDone done);
  void start();

 private:
  void read_groups();
  void update_groups(const StoredGroups& stored);
  // Nothing if the group is the standby's own.
  [[nodiscard]] std::optional<GroupCopy> update_group(const StoredGroups& stored,
                                                      const GroupId& source, const GroupId& local);
  void add_operation(codec::OpCode code, const GroupId& local, codec::StreamId position);
  void end();

  GroupCopier& copier_;
  const SourceGroups wanted_;
  const LocalCluster cluster_;
  GroupStates states_;
  codec::CommandBuilder command_;
  router::CallbackClient client_;
  std::unique_ptr<WriteSurvey> survey_;
  std::unique_ptr<ShardRound> closing_;
};

}  // namespace ostraka::standby
