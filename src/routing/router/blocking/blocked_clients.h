// The leader's queues of clients that are blocked on the keys of one shard. Decides which clients
// are woken when a key has elements.
//
// A key is checked only when it was written or is about to be, and when a client arrives, leaves or
// has been woken for it. As many clients are woken as there are elements, the longest waiting
// first. On a node that does not lead, the queues are closed: clients are recorded but not woken.
// Design: docs/design/0014.
//
// Threads: one reactor. Notifies no client: wake_next() returns the clients to notify.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "model/ids.h"
#include "port/cold_read.h"
#include "routing/router/blocking/waiter.h"
#include "storage/kv/state_machine.h"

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

// Identifies a waiter by its node and the number that the node gave it.
struct BlockedClientId {
  model::NodeId node;
  std::uint64_t number = 0;
  friend auto operator<=>(const BlockedClientId&, const BlockedClientId&) = default;
};

struct Wakeup {
  BlockedClientId blocked_client;
  std::size_t key = 0;
  bool is_other_type = false;
  bool will_write = true;  // so the next commit may be worth delaying for the client's command
};

class BlockedClients {
 public:
  // Returns the shard's local state, or null if this node has no replica.
  using State = std::function<kv::StateMachine*()>;
  // With `on_fetched`, wake_next() does not wait for the disk. It wakes nobody instead, and must be
  // called again after `on_fetched`.
  explicit BlockedClients(State state, std::function<void()> on_fetched = {})
      : state_(std::move(state)), on_fetched_(std::move(on_fetched)) {}

  // An identifier may enter again only after it has left.
  void enter(const BlockedClientId& id, const WaitRequest& wait_request);
  void leave(const BlockedClientId& id);
  void leave_all(model::NodeId node);

  [[nodiscard]] bool is_open() const { return open_; }
  // This node leads. No client is woken before `first_wakeup`, so that all nodes can report their
  // waiters first and the longest waiting is served first.
  void open(base::Instant first_wakeup);
  void close();

  // See kv::ApplyListener::on_awaited().
  void on_written(const std::vector<std::uint64_t>& awaited);
  // The command has been accepted for the log. If it adds to an awaited key, one more client is
  // woken without waiting for the commit. That client's command follows it in the log, in the same
  // commit or in an overlapping one.
  void anticipate_write(base::ByteView command);
  // Returns the clients to wake now.
  [[nodiscard]] std::vector<Wakeup> wake_next(base::Instant now);
  // When wake_next() has deferred work to do.
  [[nodiscard]] base::Instant wake_at() const;
  [[nodiscard]] std::size_t size() const { return blocked_clients_.size(); }

 private:
  // A client's position in a queue.
  struct Place {
    base::Instant since;
    BlockedClientId blocked_client;
    friend auto operator<=>(const Place&, const Place&) = default;
  };
  struct QueueId {
    model::KeyspaceId keyspace;
    codec::DataType type;
    std::string key;
    std::string mark;  // for a stream: the position to read from
    friend auto operator<=>(const QueueId&, const QueueId&) = default;
  };
  struct BlockedClient;
  struct Queue {
    const QueueId* id = nullptr;
    std::size_t named = 0;  // references from clients, one for each of their keys
    std::map<Place, BlockedClient*> waiting;
    std::size_t called = 0;  // clients woken for it that have not left or blocked again
    std::size_t coming = 0;  // elements anticipated since the last check
    std::uint64_t awaited = 0;
    bool needs_check = false;
  };
  struct BlockedClient {
    BlockedClientId id;
    base::Instant since;
    std::vector<Queue*> queues;  // one per key
    Queue* woken_for = nullptr;
    bool is_new = false;
  };

  [[nodiscard]] Queue& queue_of(const WaitRequest& wait_request, std::size_t key);
  void await(Queue& queue);
  void forget(Queue& queue);
  void schedule_check(Queue& queue);
  void drop(Queue& queue);
  // How many clients the key can serve. nullopt: the key has another type.
  [[nodiscard]] std::optional<std::uint64_t> elements_of(const Queue& queue) const;
  // Whether the keys to check are in memory. If not, they are being fetched.
  [[nodiscard]] bool has_keys_in_memory();
  void admit_client(BlockedClient& blocked_client, std::vector<Wakeup>& wakeups);
  void wake_from(Queue& queue, std::vector<Wakeup>& wakeups);
  static void call(BlockedClient& blocked_client, Queue& queue, std::vector<Wakeup>& wakeups);

  State state_;
  std::function<void()> on_fetched_;
  port::ColdRead cold_;
  int fetches_ = 0;  // since keys were last checked
  bool open_ = false;
  base::Instant first_wakeup_;
  std::map<BlockedClientId, BlockedClient> blocked_clients_;
  std::map<QueueId, Queue> queues_;
  std::unordered_multimap<std::uint64_t, Queue*> by_awaited_;
  std::vector<Queue*> queues_to_check_;
  std::vector<BlockedClientId> new_clients_;  // may include clients that have left
};

}  // namespace ostraka::router
