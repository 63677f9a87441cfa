// The leaderless service of one node: its clients' requests, its replicas, and their repair.
//
// It uses the directory only to learn of keyspaces and their rings, and keeps serving without it. A
// node without leaderless keyspaces runs no timer and writes nothing. Design: docs/design/0022.
// Threads: one reactor. Destruction without stop() (a simulated crash) runs no callbacks.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "model/directory.h"
#include "model/ids.h"
#include "routing/leaderless/environment.h"
#include "routing/leaderless/membership/member_clocks.h"
#include "routing/router/keyspace_server.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace ostraka::leaderless {

// Each keyspace costs every node a Merkle tree of up to 2 MiB, and a message with each ack.
inline constexpr std::size_t kKeyspacesMax = 64;

// What gossip reports about a node for one keyspace.
struct NodeState {
  std::uint64_t epoch = 0;
  bool is_filled = false;  // it has the data that the change of this epoch requires
  bool has_hints = false;
  bool is_listed = false;  // its clients can select the keyspace
  // First-hand: within the last second, the node reported no hints and this node's epoch.
  bool denies_hints = false;
};

struct KeyspaceStatus {
  model::KeyspaceId id;
  std::uint64_t epoch = 0;
  bool is_changing = false;
  std::size_t partitions_with_hints = 0;
  // This node has everything that the other owners had this long ago.
  base::Duration unrepaired;
  std::optional<LossWindow> loss_window = {};
};

struct Status {
  Counters counters;
  std::vector<KeyspaceStatus> keyspaces;
  std::map<std::string_view, std::size_t> members = {};  // counted by gossip_of()
  unsigned probe_slowdown = 0;  // above 0: this node misses replies from several members
};

class Service final : public router::KeyspaceServer {
 public:
  Service(const Environment& environment, const Options& options);
  ~Service() override;

  // Blocks; for start-up. Errors: corruption, format_unknown, io_error, and those of the log.
  [[nodiscard]] base::Status open();
  // Applies this node's directory, which may be older than what other nodes have reported.
  void follow(const model::Directory& directory);
  // Ends the requests in flight.
  void stop();

  [[nodiscard]] bool serves(model::KeyspaceId keyspace) const override;
  [[nodiscard]] std::unique_ptr<router::Session> open_session() override;

  // --- Plug into the node's peer::TransportHandler. ---
  void on_frame(model::NodeId from, base::ByteView body);
  void on_connection(model::NodeId node, bool is_up);

  // Whether the node answers this node's requests.
  [[nodiscard]] bool is_live(model::NodeId node) const;
  // The member's state in gossip: "alive", "suspect", "dead" or "unknown".
  [[nodiscard]] std::string_view gossip_of(model::NodeId node) const;
  // nullopt if the node is not live or has not reported on the keyspace.
  [[nodiscard]] std::optional<NodeState> state_of(model::KeyspaceId keyspace,
                                                  model::NodeId node) const;
  // Whether every node has reported that it has the data that it will own after this change.
  [[nodiscard]] bool may_finish_change(model::KeyspaceId keyspace, std::uint64_t epoch) const;
  [[nodiscard]] Status status() const;
  // The approximate size on disk of this node's part of the keyspace.
  [[nodiscard]] std::uint64_t stored_bytes(model::KeyspaceId keyspace) const;
  // See port::Engine::reclaim().
  void reclaim(model::KeyspaceId keyspace) const;
  // nullopt unless the keyspace uses last-writer-wins.
  [[nodiscard]] std::optional<LossWindow> loss_window(model::KeyspaceId keyspace) const;
  // How many partitions each node owns now. Empty if the keyspace is unknown.
  [[nodiscard]] std::map<model::NodeId, std::size_t> partitions_by_node(
      model::KeyspaceId keyspace) const;
  // For tests and the simulator: the hash of this node's records in each partition, and whether the
  // node is an owner. Empty if the keyspace is unknown.
  struct PartitionState {
    std::uint64_t hash = 0;
    bool is_owner = false;
  };
  [[nodiscard]] std::vector<PartitionState> partitions(model::KeyspaceId keyspace) const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

// Replays the journal into the engine, before the caller discards the log. Blocks.
[[nodiscard]] base::Status salvage(port::LogStore& log, port::Engine& engine);

}  // namespace ostraka::leaderless
