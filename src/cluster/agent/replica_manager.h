// Which copies of shards this node has: begins those that the directory gives it, and deletes those
// that it does not, once retention.h finds evidence that their data is safe elsewhere.
//
// What the disk has is opened at the start without asking anybody. A copy is begun or deleted only
// by a directory that was read from the home shard's leader since: an old one could say that a copy
// which was moved away begins here, and three such nodes would be a second group.
// Thousands of copies are begun in steps, so that clients and elections have their turns meanwhile.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/agent/replica_retention.h"
#include "cluster/log.h"
#include "kv/state_machine.h"
#include "model/directory.h"
#include "port/executor.h"
#include "store/store.h"

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::cluster {

class ReplicaManager {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    RecentReport report_of;
    Log& log;
    model::ReplicaNode self;
    kv::StateMachineOptions state;  // of each copy
  };

  explicit ReplicaManager(Parts parts);

  // Blocks (start-up). A copy that cannot be opened is left closed and named in the log: the others
  // of its shard have the data.
  void open_stored();
  // Requires a directory as its leader has it now, asked for after the last call.
  void follow(model::Directory directory);
  // A copy could not be begun or deleted yet: follow() has to come again.
  [[nodiscard]] bool waits() const { return waits_; }
  // Replicas that have been kept for some seconds although the directory does not assign them to
  // this node, each with the reason.
  [[nodiscard]] std::map<model::ShardId, std::string> kept() const;
  // Some of the replicas that have a log and no state. The controller replaces them.
  [[nodiscard]] std::vector<model::ShardId> stateless() const;
  // For a while after the start the copies take part in nothing until follow() has come.
  void listen(base::Instant now);
  [[nodiscard]] bool is_ignoring_messages() const {
    return ignore_messages_until_ != base::Instant::never();
  }
  // A shard that was split off here: as its parent's leader this node asks to lead it, too.
  void on_split(model::ShardId shard, model::ShardId child);
  void stop();

 private:
  struct RetainedReplica {
    base::Instant since;
    std::string reason;
    bool is_reported = false;
  };

  [[nodiscard]] std::set<model::ShardId> assigned(const std::set<model::ShardId>& here) const;
  [[nodiscard]] bool is_salvaged(model::ShardId shard) const;
  // Deletes a replica that is not assigned to this node, or notes why it stays.
  void release(model::ShardId shard,
               const std::map<model::ShardId, RetainedReplica>& retained_before);
  // A copy here that lags will need the keys of one that the directory does not know any more.
  [[nodiscard]] bool is_needed(model::ShardId merged, const model::Directory& directory) const;
  [[nodiscard]] bool may_be_reassigned(model::ShardId shard) const;
  // Before `next` takes the place of the directory that is followed.
  void note_closed(const model::Directory& next);
  struct LocalRange {
    model::ShardBounds bounds;
    bool is_merged_away = false;  // its shard is gone, and it is kept for lack of evidence
  };
  // What the copies here hold, also those that the directory does not know any more.
  [[nodiscard]] std::vector<LocalRange> local_ranges() const;
  [[nodiscard]] bool has_split_off(const model::ShardRecord& left,
                                   const model::ShardRecord& merged) const;
  [[nodiscard]] bool is_merged_away(model::ShardId shard) const;
  [[nodiscard]] bool is_held(const model::ShardRecord& wanted,
                             const std::vector<LocalRange>& held) const;
  [[nodiscard]] bool is_missing(const model::ShardRecord& record) const;
  // Begins the next copies of those that the directory gives this node.
  void begin_next_batch();
  void begin(const model::ShardRecord& record);
  // False: the disk has a log without state, usually from a deletion that was interrupted.
  [[nodiscard]] bool open(model::ShardId shard,
                          const std::shared_ptr<const model::Configuration>& initial_members,
                          const std::optional<model::ShardBounds>& bounds);
  void ask_to_lead(model::ShardId shard);
  void campaign();

  Parts parts_;
  // Shards whose leadership this node asks for until they have a leader, and for how long.
  struct Campaign {
    base::Instant until;
    base::Instant next;
    base::Duration pause;
  };
  // The directory that is being followed: up to here its copies have been begun.
  model::Directory directory_;
  std::size_t begun_ = 0;
  base::Instant read_at_;
  std::vector<model::ShardId> recently_started_;  // begun, and awake since
  base::Instant begun_at_;                        // the last of them
  std::unique_ptr<port::Timer> begin_timer_;
  std::map<model::ShardId, Campaign> campaigns_;
  std::unique_ptr<port::Timer> campaigns_timer_;
  std::vector<model::ShardId>
      pending_deletion_;  // silent: deleted if the next directory says so, too
  std::map<model::ShardId, base::Instant> closed_;  // of a database that has left them; stay until
  std::map<model::ShardId, RetainedReplica> retained_;
  std::set<model::KeyspaceId> listed_;  // of salvaged replicas, as seen in any directory
  std::set<model::ShardId> stateless_;  // until they are deleted
  bool waits_ = false;
  base::Instant ignore_messages_until_ = base::Instant::never();
};

}  // namespace ostraka::cluster
