// Copies that clients keep of keys in shards (CLIENT TRACKING): whoever leads a shard tells the
// nodes that want to know which keys are written.
//
// A node that wants to know asks every other one twice a second. What it is told comes in a series;
// another series means that something may be missing, and so does silence: then all copies are
// called stale. A leader begins a new one when it begins or ceases to lead, when a shard is cut
// otherwise, and when something could not be sent. So no lost message leaves an old copy behind.
// Format: docs/formats/copies.md. Threads: one reactor.
#pragma once

#include "gateway/resp/tracking/tracking.h"
#include "model/ids.h"
#include "node/redis/end_of_turn_task.h"
#include "peer/transport.h"
#include "port/executor.h"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace ostraka::node {

class InvalidationFrames final : public gateway::resp::InvalidationPeers {
 public:
  // `is_supported`: whether every member's program knows these frames; it stays so. `seed`: series
  // of this start have other numbers than those before.
  InvalidationFrames(port::Executor& executor, peer::Transport& transport,
                     gateway::resp::Tracking& tracking, std::function<bool()> is_supported,
                     std::uint64_t seed);
  ~InvalidationFrames() override;

  // gateway::resp::InvalidationPeers
  [[nodiscard]] bool listen() const override { return !listeners_.empty(); }
  void notify(std::optional<base::ByteView> key, std::uint64_t writer) override;
  [[nodiscard]] bool are_all_reporting() const override;

  // True when the frame was of this kind.
  bool on_frame(model::NodeId from, peer::FrameType type, base::ByteView body);
  void on_peer(model::NodeId peer, bool connected);
  void on_role(model::ShardId shard, bool leads);
  // Twice a second.
  void tick();

 private:
  struct Source {
    std::uint64_t series = 0;
    base::Instant requested_at;  // the question that it answered last
  };
  struct Listener {
    std::uint64_t series = 0;
    base::Instant until;
  };

  void on_subscribe_request(model::NodeId from, base::Reader& in);
  void on_invalidations(model::NodeId from, base::Reader& in);
  void send();
  // False: it will be told that something is missing.
  bool send_to(model::NodeId node, Listener& listener, std::int64_t answers,
               const std::string& changes);

  port::Executor& executor_;
  peer::Transport& transport_;
  gateway::resp::Tracking& tracking_;
  std::function<bool()> is_supported_;
  std::uint64_t last_series_;
  std::set<model::NodeId> connected_;
  std::map<model::NodeId, Source> sources_;
  std::map<model::NodeId, Listener> listeners_;
  std::set<model::ShardId> led_;
  std::string changes_;  // of this turn
  EndOfTurnTask turn_end_;
};

}  // namespace ostraka::node
