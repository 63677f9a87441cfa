// Sends a replica's messages with their payloads attached, in the order that durability and each
// peer's stream require.
//
// A message that depends on an append is held until release(). A message whose entries are not in
// the log cache waits for a log read. Later messages to the same peer queue after it if they carry
// entries or set Message::after_entries. Other peers, and other messages (heartbeats, votes,
// acknowledgements), are not delayed. Loss is allowed: a message that cannot be sent, or whose
// entries were overwritten, is dropped and counted.
// Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"
#include "port/log_store.h"
#include "protocol/core/effects.h"
#include "replication/replica/driver/deferred.h"
#include "replication/replica/driver/ring_queue.h"
#include "replication/replica/listener.h"
#include "replication/replica/log/log_cache.h"
#include "replication/replica/replica.h"

#include <cstddef>
#include <map>
#include <vector>

namespace ostraka::replica {

class Outbox {
 public:
  struct Environment {
    model::ShardId shard;
    Peers& peers;
    port::LogStore& log;
    const LogCache& cache;
    Counters& counters;
    std::size_t waiting_max;
  };
  explicit Outbox(const Environment& environment) : env_(environment) {}

  // Sends now, or as soon as the payloads are read.
  void send(protocol::Message& message);
  // Sends when `token` is released.
  void hold(const protocol::DelayedMessage& delayed);
  // Everything up to `token` is durable.
  void release(protocol::AppendToken token);
  // Drops the waiting messages, at a stop or a snapshot installation.
  void drop_waiting();

 private:
  struct Waiting {
    RingQueue<protocol::Message> messages;
    std::vector<base::Buffer> payloads;  // of the front message, as far as they are read
    bool reading = false;
  };
  enum class Attached : std::uint8_t { complete, missing, overwritten };

  [[nodiscard]] Attached attach(protocol::Message& message, std::vector<base::Buffer>& payloads);
  void transmit(const protocol::Message& message, std::span<const base::Buffer> payloads);
  void pump(model::NodeId peer, Waiting& waiting);
  void read_front(model::NodeId peer, Waiting& waiting);
  void on_read(model::NodeId peer, base::Result<std::vector<port::LogEntry>> entries);

  Environment env_;
  RingQueue<protocol::DelayedMessage> held_;  // in token order
  protocol::AppendToken released_;
  std::map<model::NodeId, Waiting> waiting_;
  std::vector<base::Buffer> payloads_;
  AliveToken guard_;
};

}  // namespace ostraka::replica
