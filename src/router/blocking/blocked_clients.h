// Those who wait for keys of one shard, on the node that leads it: who is called when a key has
// something.
//
// The room looks at a key when it was written or is about to be, and when somebody comes, goes or
// has been called for it: never otherwise. As many are called at once as there are elements, the
// longest waiting first.
// A node that does not lead keeps its room closed: who has come is remembered and nobody called.
// docs/design/0014-waiting.md.
//
// Threads: one reactor. Calls nobody: wake_next() says who is to be told.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "kv/state_machine.h"
#include "model/ids.h"
#include "router/blocking/waiter.h"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

namespace ostraka::router {

// A waiter as its node knows it.
struct BlockedClientId {
  model::NodeId node;
  std::uint64_t number = 0;
  friend auto operator<=>(const BlockedClientId&, const BlockedClientId&) = default;
};

struct Wakeup {
  BlockedClientId blocked_client;
  std::size_t key = 0;
  bool is_other_type = false;
};

class BlockedClients {
 public:
  // The state of the shard here; null when there is no copy.
  using State = std::function<kv::StateMachine*()>;
  explicit BlockedClients(State state) : state_(std::move(state)) {}

  // Once for each identifier until it leaves.
  void enter(const BlockedClientId& id, const WaitRequest& wait_request);
  void leave(const BlockedClientId& id);
  void leave_all(model::NodeId node);

  [[nodiscard]] bool is_open() const { return open_; }
  // This node leads. Nobody is called before `first_wakeup`, so that those who waited longest have
  // come from all nodes.
  void open(base::Instant first_wakeup);
  void close();

  // As kv::ApplyListener::on_awaited().
  void on_written(const std::vector<std::uint64_t>& awaited);
  // The command has been accepted for the log. If it adds to a key that is waited for, one more
  // guest is called without waiting for its commit: what that one sends comes behind it in the log,
  // in the same commit or in one that overlaps.
  void anticipate_write(base::ByteView command);
  // Who has to be told now.
  [[nodiscard]] std::vector<Wakeup> wake_next(base::Instant now);
  // When wake_next() has something to do that it could not do yet.
  [[nodiscard]] base::Instant wake_at() const;
  [[nodiscard]] std::size_t size() const { return blocked_clients_.size(); }

 private:
  // Where somebody stands in a queue.
  struct Place {
    base::Instant since;
    BlockedClientId blocked_client;
    friend auto operator<=>(const Place&, const Place&) = default;
  };
  struct QueueId {
    model::KeyspaceId keyspace;
    codec::DataType type;
    std::string key;
    std::string mark;  // of a stream: from where on it is read
    friend auto operator<=>(const QueueId&, const QueueId&) = default;
  };
  struct BlockedClient;
  struct Queue {
    const QueueId* id = nullptr;
    std::size_t named = 0;  // by its guests, once for each of their keys
    std::map<Place, BlockedClient*> waiting;
    std::size_t called = 0;  // for it, and neither gone nor waiting again
    std::size_t coming = 0;  // foreseen since the last look
    std::uint64_t awaited = 0;
    bool needs_check = false;
  };
  struct BlockedClient {
    BlockedClientId id;
    base::Instant since;
    std::vector<Queue*> queues;  // one for each key
    Queue* woken_for = nullptr;
    bool is_new = false;
  };

  [[nodiscard]] Queue& queue_of(const WaitRequest& wait_request, std::size_t key);
  void await(Queue& queue);
  void forget(Queue& queue);
  void schedule_check(Queue& queue);
  void drop(Queue& queue);
  // How many guests a key has something for. None: the key is of another type.
  [[nodiscard]] std::optional<std::uint64_t> elements_of(const Queue& queue) const;
  void admit_client(BlockedClient& blocked_client, std::vector<Wakeup>& wakeups);
  void wake_from(Queue& queue, std::vector<Wakeup>& wakeups);
  static void call(BlockedClient& blocked_client, Queue& queue, std::vector<Wakeup>& wakeups);

  State state_;
  bool open_ = false;
  base::Instant first_wakeup_;
  std::map<BlockedClientId, BlockedClient> blocked_clients_;
  std::map<QueueId, Queue> queues_;
  std::unordered_multimap<std::uint64_t, Queue*> by_awaited_;
  std::vector<Queue*> queues_to_check_;
  std::vector<BlockedClientId> new_clients_;  // some may have left
};

}  // namespace ostraka::router
