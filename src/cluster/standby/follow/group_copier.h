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
#include "cluster/standby/follow/follower.h"
#include "port/task/task.h"

#include <map>
#include <optional>
#include <set>
#include <string>

namespace ostraka::standby {

class GroupCopier {
 public:
  GroupCopier(const FollowerDependencies& dependencies, const ChangeApplier& applier)
      : dependencies_(dependencies), applier_(applier) {}

  // Whether run() is due. Positions are copied once a second, unless `is_hurried`.
  [[nodiscard]] bool has_work(bool is_hurried) const;
  port::Task<base::Status> run();

 private:
  // The primary's groups in visible parts.
  [[nodiscard]] SourceGroups wanted() const;
  [[nodiscard]] std::set<model::KeyspaceId> without_checkpoint(const SourceGroups& groups) const;
  port::Task<base::Status> add_checkpoints(std::set<model::KeyspaceId> sources);
  void add_checkpoint(model::KeyspaceId source, codec::Timestamp local);
  // 0-0, the start of the stream, if the group has passed no checkpoint.
  [[nodiscard]] codec::StreamId translate(model::KeyspaceId source,
                                          codec::Timestamp processed) const;
  // The encoded command that updates the local groups; empty if they are up to date.
  [[nodiscard]] base::Result<std::string> update_command(const SourceGroups& groups,
                                                         const GroupStates& states,
                                                         const StoredGroups& stored) const;
  // What the local group must become; nothing if it is the standby's own.
  [[nodiscard]] std::optional<GroupCopy> next_copy(const StoredGroups& stored,
                                                   model::KeyspaceId source,
                                                   const SourceGroup& group,
                                                   const GroupId& local) const;

  const FollowerDependencies& dependencies_;
  const ChangeApplier& applier_;
  // For each keyspace of the primary: local timestamps, by the primary's.
  std::map<model::KeyspaceId, std::map<codec::Timestamp, codec::Timestamp>> checkpoints_;
  std::optional<SourceGroups> copied_;
  base::Instant copied_at_;
};

}  // namespace ostraka::standby
