// The promise that this node gives another node, covering all quiesced shards that the other node
// leads: for one lease length, none of their local replicas sends anything to a third node. They
// therefore cannot help elect another leader, under any engine. node_leases.h is the other side.
//
// A replica is *bound* from its agreement to quiesce until its leader wakes and releases it. If a
// bound replica needs to send earlier, it ends the *generation* of all replicas bound to that
// leader. Later promises name the next generation, and the replica's messages are held until the
// earlier promises expire. To the protocol this looks like a slow network. A restarted node uses a
// new generation, and its engines wait out one lease by themselves.
//
// Threads: one reactor. Bounds: one binding per shard, a few held messages per binding.
#pragma once

#include "base/pointer_index.h"
#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replication/replica/listener.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

namespace ostraka::replica {

class NodePromises final : public Peers {
 public:
  // All messages of replicas pass through this object to `link`. `seed` is drawn at each start.
  NodePromises(port::Executor& executor, Peers& link, base::Duration lease, std::uint64_t seed);

  // The replica has agreed to this quiescence offer. Returns its generation; 0 if none covers it.
  [[nodiscard]] std::uint64_t bind(model::ShardId shard, model::NodeId leader, model::Term term,
                                   std::uint64_t offer);
  // The leader has woken from the quiescence that began with `offer`.
  void release(model::ShardId shard, model::NodeId leader, std::uint64_t offer);
  // The local replica is stopping.
  void leave(model::ShardId shard);
  // Gives `leader` a promise that starts now, and returns its generation.
  [[nodiscard]] std::uint64_t promise(model::NodeId leader);

  bool send(model::ShardId shard, const protocol::Message& message,
            std::span<const base::Buffer> payloads) override;
  bool send_read_index_request(model::ShardId shard, model::NodeId to,
                               base::ByteView body) override {
    return link_.send_read_index_request(shard, to, body);
  }
  bool send_read_index_reply(model::ShardId shard, model::NodeId to, base::ByteView body) override {
    return link_.send_read_index_reply(shard, to, body);
  }

 private:
  struct Given {
    std::uint64_t generation = 0;
    base::Instant until;
    base::Instant prior_promise_until;  // of earlier generations
  };
  struct Held {
    protocol::Message message;
    std::vector<base::Buffer> payloads;
  };
  struct Binding {
    model::NodeId leader;
    model::Term term;
    std::uint64_t offer = 0;
    std::uint64_t generation = 0;
    std::optional<base::Instant> free_at;  // set once the binding is ending
    std::vector<Held> held;
  };

  [[nodiscard]] Given& given_to(model::NodeId leader);
  [[nodiscard]] Binding* binding_of(model::ShardId shard);
  // Excludes the binding from future promises. Returns true if past promises have expired and the
  // binding is gone.
  bool end(model::ShardId shard, Binding& binding);
  void unbind(model::ShardId shard, Binding& binding);
  void look();

  port::Executor& executor_;
  Peers& link_;
  base::Duration lease_;
  std::uint64_t first_generation_;
  std::map<model::NodeId, Given> given_;
  std::map<model::ShardId, Binding> bindings_;
  // The leader of each binding. A member stays bound while its shard is active, and then every
  // message is checked against this index.
  base::PointerIndex<const model::NodeId> bound_to_;
  std::set<model::ShardId> ending_;
  base::Instant next_check_ = base::Instant::never();
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::replica
