// The stock Redis servers that follow this node with REPLICAOF. Design: docs/design/0039.
//
// Threads: the server's reactor. Destruction runs no callbacks.
#pragma once

#include "base/bytes.h"
#include "gateway/resp/command/job.h"
#include "gateway/resp/server/server_context.h"
#include "port/task/task_group.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>

namespace ostraka::gateway::resp {

class ReplicaFeed;     // replica_feed.h
class ReplicaHistory;  // replica_history.h
struct ReplicaStart;   // replica_feed.h

// The connection of a replica, as its feed sees it.
class ReplicaLink {
 public:
  ReplicaLink() = default;
  ReplicaLink(const ReplicaLink&) = delete;
  ReplicaLink& operator=(const ReplicaLink&) = delete;
  virtual ~ReplicaLink() = default;
  // Whether all earlier replies are sent, and less than `unread_max` bytes wait for the replica.
  [[nodiscard]] virtual bool can_send(std::size_t unread_max) = 0;
  // The connection may have ended afterwards.
  virtual void send(base::ByteView bytes) = 0;
  virtual void disconnect() = 0;
};

class Replicas {
 public:
  // Each replica holds tens of MiB, and its initial copy keeps old versions on disk.
  static constexpr std::size_t kMax = 8;

  explicit Replicas(ServerContext& server);
  ~Replicas();
  Replicas(const Replicas&) = delete;
  Replicas& operator=(const Replicas&) = delete;

  [[nodiscard]] std::size_t size() const { return feeds_.size(); }
  [[nodiscard]] bool is_full() const { return feeds_.size() >= kMax; }
  // Null if the ID is not that of a recent connection to this node.
  [[nodiscard]] const ReplicaHistory* history(base::ByteView id) const;
  // From now on, the client's connection carries only the replication protocol.
  void add(ClientState& client, ReplicaStart start);
  // The connection of a replica has ended. Its feed may be on the call stack.
  void remove(const ClientState& client);

  // Requires a client that was added and not removed.
  void on_request(const ClientState& client, Arguments args);
  [[nodiscard]] std::size_t held_bytes(const ClientState& client) const;

  // Submits a command that needs no reply, and that must outlive a connection.
  void submit(codec::CommandBuilder command);
  // A replica cannot be told why it is disconnected, so INFO shows the last reason.
  void note_error(std::string reason) { last_error_ = std::move(reason); }
  // Lines for INFO replication.
  [[nodiscard]] std::string describe() const;

 private:
  ServerContext& server_;
  std::map<std::uint64_t, std::shared_ptr<ReplicaFeed>> feeds_;  // by client ID
  std::deque<std::shared_ptr<ReplicaHistory>> ended_;            // the oldest first
  std::string last_error_;
  port::TaskGroup calls_;
};

// 40 hexadecimal digits that no client can guess.
[[nodiscard]] std::string draw_replication_secret(ServerContext& server);
// The job of PSYNC.
JobTask<> run_psync(JobContext* job, Arguments args);

}  // namespace ostraka::gateway::resp
