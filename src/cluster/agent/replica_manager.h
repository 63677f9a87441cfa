// Manages this node's replicas. It creates the replicas that the directory assigns to the node, and
// deletes the others once replica_retention.h finds evidence that their data is safe elsewhere.
//
// Replicas on disk are opened at startup without contacting any node. Creating or deleting a
// replica requires a linearizable read of the directory: a stale directory could list this node as
// a founder of a shard that has moved away, and three such nodes would form a second group.
// Replicas are created in batches, so that thousands of them do not stall clients and elections.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/agent/replica_retention.h"
#include "cluster/log.h"
#include "model/directory.h"
#include "port/executor.h"
#include "replication/replica_store/store.h"
#include "storage/kv/state_machine.h"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::cluster {

class CheckpointLoader;

class ReplicaManager {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    RecentReport report_of;
    Log& log;
    model::ReplicaNode self;
    kv::StateMachineOptions state;  // for each replica
    // The node was started as a witness, and the controller may not know that yet.
    std::function<bool()> is_witness = [] { return false; };
    std::function<CheckpointLoader&()> loader;
  };

  explicit ReplicaManager(Parts parts);

  // Blocks; called at startup. A replica that fails to open is logged and stays closed, because the
  // shard's other replicas have the data.
  void open_stored();
  // Requires a linearizable read of the directory that started after the previous call.
  void follow(model::Directory directory);
  // A replica could not be created or deleted yet, so follow() must be called again.
  [[nodiscard]] bool waits() const { return waits_; }
  // Replicas that have been kept for some seconds although the directory does not assign them to
  // this node, each with the reason.
  [[nodiscard]] std::map<model::ShardId, std::string> kept() const;
  // A bounded list of the replicas that have a log but no state. The controller replaces them.
  [[nodiscard]] std::vector<model::ShardId> stateless() const;
  [[nodiscard]] bool is_stateless(model::ShardId shard) const { return stateless_.contains(shard); }
  // After startup, replicas ignore messages until follow() is called or a timeout expires. This
  // call checks the timeout.
  void listen(base::Instant now);
  [[nodiscard]] bool is_ignoring_messages() const {
    return ignore_messages_until_ != base::Instant::never();
  }
  // A local shard has split. If this node leads the parent, it campaigns for the child too.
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
  // Deletes a replica that is not assigned to this node, or records why it is kept.
  void release(model::ShardId shard,
               const std::map<model::ShardId, RetainedReplica>& retained_before);
  // Whether a lagging local replica has yet to absorb the keys of the merged shard.
  [[nodiscard]] bool is_needed(model::ShardId merged, const model::Directory& directory) const;
  [[nodiscard]] bool may_be_reassigned(model::ShardId shard) const;
  // Call before `next` replaces the current directory.
  void note_closed(const model::Directory& next);
  struct LocalRange {
    model::ShardBounds bounds;
    bool is_merged_away = false;  // its shard is gone, but it is kept for lack of evidence
  };
  // The key ranges of all local replicas, including those that the directory no longer lists.
  [[nodiscard]] std::vector<LocalRange> local_ranges() const;
  [[nodiscard]] bool has_split_off(const model::ShardRecord& left,
                                   const model::ShardRecord& merged) const;
  [[nodiscard]] bool is_merged_away(model::ShardId shard) const;
  [[nodiscard]] bool is_held(const model::ShardRecord& wanted,
                             const std::vector<LocalRange>& held) const;
  [[nodiscard]] bool is_missing(const model::ShardRecord& record) const;
  // Creates the next batch of the replicas that the directory assigns to this node.
  void begin_next_batch();
  void begin(const model::ShardRecord& record, const std::vector<LocalRange>& held);
  // Returns false if the replica is to start empty instead, and get a snapshot.
  [[nodiscard]] bool begin_from_checkpoint(const model::ShardRecord& record,
                                           const std::vector<LocalRange>& held);
  // Returns false if the disk has a log without state, usually from an interrupted deletion.
  [[nodiscard]] bool open(model::ShardId shard,
                          const std::shared_ptr<const model::Configuration>& initial_members,
                          const std::optional<model::ShardBounds>& bounds);
  void ask_to_lead(model::ShardId shard);
  void campaign();

  Parts parts_;
  // This node campaigns for a shard until the shard has a leader or the time is up.
  struct Campaign {
    base::Instant until;
    base::Instant next;
    base::Duration pause;
  };
  // The current directory, and how many of its shard records begin_next_batch() has processed.
  model::Directory directory_;
  std::size_t begun_ = 0;
  base::Instant read_at_;
  std::vector<model::ShardId> recently_started_;  // created and not yet quiesced
  base::Instant begun_at_;                        // when the last batch was created
  std::unique_ptr<port::Timer> begin_timer_;
  std::map<model::ShardId, Campaign> campaigns_;
  std::unique_ptr<port::Timer> campaigns_timer_;
  // Suspended replicas. They are deleted if the next directory read confirms it.
  std::vector<model::ShardId> pending_deletion_;
  // Shards of a database that was unsharded, and until when each is kept.
  std::map<model::ShardId, base::Instant> closed_;
  std::map<model::ShardId, RetainedReplica> retained_;
  // Keyspaces of salvaged replicas that were seen in any directory.
  std::set<model::KeyspaceId> listed_;
  std::set<model::ShardId> stateless_;  // until they are deleted
  bool waits_ = false;
  base::Instant ignore_messages_until_ = base::Instant::never();
};

}  // namespace ostraka::cluster
