// Leaderless keyspaces on one node: its clients' requests, its copies, and their repair.
//
// It needs the directory only to hear of keyspaces and their rings, and serves without it. A node
// that has none has no timer and writes nothing. docs/design/0022-leaderless.md has the reasons.
// Threads: one reactor. Destruction alone (a simulated crash) calls nobody.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "leaderless/environment.h"
#include "leaderless/membership/member_clocks.h"
#include "model/directory.h"
#include "model/ids.h"
#include "router/keyspace_server.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace ostraka::leaderless {

// Each costs every node a tree of up to 2 MiB, and a message with each ack.
inline constexpr std::size_t kKeyspacesMax = 64;

// What gossip says of a node and a keyspace.
struct NodeState {
  std::uint64_t epoch = 0;
  bool has_hints = false;
  bool is_listed = false;  // its clients can choose the keyspace
  // No gossip: asked within the last second, it had none, and the same epoch as this node.
  bool denies_hints = false;
};

struct KeyspaceStatus {
  model::KeyspaceId id;
  std::uint64_t epoch = 0;
  bool is_changing = false;
  std::size_t partitions_with_hints = 0;
  // This node has all that other owners had so long ago.
  base::Duration unrepaired;
  std::optional<LossWindow> loss_window = {};
};

struct Status {
  Counters counters;
  std::vector<KeyspaceStatus> keyspaces;
  std::map<std::string_view, std::size_t> members = {};  // by what gossip_of() says
  unsigned probe_slowdown = 0;  // above 0: this node misses answers of several others
};

class Service final : public router::KeyspaceServer {
 public:
  Service(const Environment& environment, const Options& options);
  ~Service() override;

  // Blocks (start-up). Errors: corruption, format_unknown, io_error, of the log.
  [[nodiscard]] base::Status open();
  // As this node's copy of the directory has it; it may be behind what other nodes have told.
  void follow(const model::Directory& directory);
  // Ends what is in flight.
  void stop();

  [[nodiscard]] bool serves(model::KeyspaceId keyspace) const override;
  [[nodiscard]] std::unique_ptr<router::Session> open_session() override;

  // --- Plug into the node's peer::TransportHandler. ---
  void on_frame(model::NodeId from, base::ByteView body);
  void on_connection(model::NodeId node, bool is_up);

  // It answers this node.
  [[nodiscard]] bool is_live(model::NodeId node) const;
  // "alive", "suspect" or "dead", by what all members have found; else "unknown".
  [[nodiscard]] std::string_view gossip_of(model::NodeId node) const;
  // None when it is not live, or has not said anything of the keyspace.
  [[nodiscard]] std::optional<NodeState> state_of(model::KeyspaceId keyspace,
                                                  model::NodeId node) const;
  // Whether every node has said that it has what it is to own when this change is over.
  [[nodiscard]] bool may_finish_change(model::KeyspaceId keyspace, std::uint64_t epoch) const;
  [[nodiscard]] Status status() const;
  // Of a keyspace with last-writer-wins; else none.
  [[nodiscard]] std::optional<LossWindow> loss_window(model::KeyspaceId keyspace) const;
  // For tests and the simulator: the hash of all that this node has of each partition, and whether
  // it is an owner. Empty when it does not know the keyspace.
  struct PartitionState {
    std::uint64_t hash = 0;
    bool is_owner = false;
  };
  [[nodiscard]] std::vector<PartitionState> partitions(model::KeyspaceId keyspace) const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

// What the log has goes into the engine, for who is about to throw the log away. Blocks.
[[nodiscard]] base::Status salvage(port::LogStore& log, port::Engine& engine);

}  // namespace ostraka::leaderless
