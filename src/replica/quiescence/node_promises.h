// What this node promises another for all shards that sleep under that one's leadership: for the
// length of a lease none of their replicas here says anything to a third node. So no other leader
// is elected with their help, whichever engine replicates them. node_leases.h is the other side.
//
// A replica is *bound* from its agreement to sleep until its leader, awake again, sets it free. One
// that wants to speak before that ends the *generation* of all that are bound to this leader: later
// promises name the next one, and its messages wait here until the earlier ones are over. To the
// protocol that is a slow network. A node that starts has a generation that it never had, and its
// engines wait for a lease by themselves.
//
// Threads: one reactor. Bounds: a bond for each shard, some messages for each bond.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replica/listener.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <unordered_map>
#include <vector>

namespace ostraka::replica {

class NodePromises final : public Peers {
 public:
  // All that replicas send goes through this one, and on to `link`. `seed`: drawn at each start.
  NodePromises(port::Executor& executor, Peers& link, base::Duration lease, std::uint64_t seed);

  // The replica has agreed to this offer of sleep. Its generation; 0: no promise will speak of it.
  [[nodiscard]] std::uint64_t bind(model::ShardId shard, model::NodeId leader, model::Term term,
                                   std::uint64_t offer);
  // The leader has woken from that sleep.
  void release(model::ShardId shard, model::NodeId leader, std::uint64_t offer);
  // The replica stops here.
  void leave(model::ShardId shard);
  // Promises it from now on; of which generation.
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
    base::Instant prior_promise_until;  // of the generations before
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
    std::optional<base::Instant> free_at;  // once it is ending
    std::vector<Held> held;
  };

  [[nodiscard]] Given& given_to(model::NodeId leader);
  [[nodiscard]] Binding* binding_of(model::ShardId shard);
  // No promise speaks of it from now on. True: those that did are over, and the bond is gone.
  bool end(model::ShardId shard, Binding& binding);
  void unbind(model::ShardId shard, Binding& binding);
  void look();

  port::Executor& executor_;
  Peers& link_;
  base::Duration lease_;
  std::uint64_t first_generation_;
  std::map<model::NodeId, Given> given_;
  std::unordered_map<std::uint64_t, Binding> bindings_;  // by shard; each message looks for one
  std::set<model::ShardId> ending_;
  base::Instant next_check_ = base::Instant::never();
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::replica
