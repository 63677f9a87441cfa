// Decides which entries a log-only replica may discard, and when a replica may drop its data to
// become log-only. Design: docs/design/0060.
//
// A log-only replica asks the leader what is stored elsewhere. The reply states facts that stay
// true, so a lost, late or deposed leader's reply only delays the discarding.
// Threads: the shard's reactor.
#pragma once

#include "model/ids.h"
#include "protocol/core/protocol.h"
#include "replication/replica/listener.h"
#include "replication/replica/reads/read_index_frame.h"
#include "storage/kv/state_machine.h"

#include <map>
#include <optional>

namespace ostraka::replica {

class LogRetention {
 public:
  struct Environment {
    model::ShardId shard;
    model::NodeId self;
    Peers& peers;
    const protocol::Protocol& protocol;
    const kv::StateMachine& state_machine;
  };

  explicit LogRetention(const Environment& environment) : env_(environment) {}

  // --- On the leader. ---

  void set_stored_checkpoint(model::LogIndex index, model::Epoch epoch);
  void on_request(model::NodeId from, const ReadIndexRequest& request);
  // The log-only replica on `node` has discarded entries that a full replica may still need.
  [[nodiscard]] bool has_gap(model::NodeId node) const;
  // Its log continues that of every responding full replica, so it can replace another one.
  [[nodiscard]] bool may_vote(model::NodeId node) const;

  // --- On a replica that is log-only, or is meant to be. ---

  // Sends a request to the leader, unless neither side would learn anything.
  void ask();
  void on_reply(model::NodeId from, const ReadIndexReply& reply);
  // The last entry that may be discarded. `is_full`: the log has used up its space.
  [[nodiscard]] model::LogIndex discard_limit(bool is_full) const;
  // The shard can do without this replica's data, even if the leader fails.
  [[nodiscard]] bool may_drop_data() const;

 private:
  struct PeerLog {
    model::LogIndex start;
    bool has_gap = false;
  };

  [[nodiscard]] StoredElsewhere stored_elsewhere() const;
  [[nodiscard]] model::LogIndex log_start() const;

  Environment env_;
  model::LogIndex checkpoint_;  // the newest one that this node has written
  model::Epoch checkpoint_epoch_;
  std::map<model::NodeId, PeerLog> peers_;
  StoredElsewhere known_;  // the maxima of all replies
  // The present leader's reply to the latest request, if that leader is a full replica.
  std::optional<StoredElsewhere> confirmed_;
  std::optional<ReadIndexRequest> asked_;
  model::Term answered_in_;  // the term in which `asked_` was answered
};

}  // namespace ostraka::replica
