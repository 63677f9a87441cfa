// One client connection: the parsing loop, back pressure, time-outs, the memory budget and the end
// of the connection. It owns the parts that run commands, and is itself owned by the server.
//
// Reading stops while a job runs, while too many commands are in flight, while the client does not
// read its replies, and after commands_per_turn_max commands until the next turn.
// Threads: the server's reactor.
#pragma once

#include "gateway/memory/client_memory.h"
#include "gateway/resp/connection/blocking_state.h"
#include "gateway/resp/connection/client_socket.h"
#include "gateway/resp/connection/command_pipeline.h"
#include "gateway/resp/connection/connection_context.h"
#include "gateway/resp/connection/dispatcher.h"
#include "gateway/resp/connection/job_runner.h"
#include "gateway/resp/connection/key_tracker.h"
#include "gateway/resp/connection/migration_retry.h"
#include "gateway/resp/connection/push_sender.h"
#include "port/network.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

namespace ostraka::gateway::resp {

// Told when a connection is over. It is on the stack then: it must be destroyed later.
class ConnectionOwner {
 public:
  ConnectionOwner() = default;
  ConnectionOwner(const ConnectionOwner&) = delete;
  ConnectionOwner& operator=(const ConnectionOwner&) = delete;
  virtual ~ConnectionOwner() = default;
  virtual void on_ended(std::uint64_t id) = 0;
};

class Connection final : public port::StreamHandler, public ConnectionHost, public MemoryConsumer {
 public:
  // shared_ptr: closures that continue a job or reading may run after the connection has ended.
  Connection(ServerContext& server, SlotPool& pool, ConnectionOwner& owner,
             std::unique_ptr<port::Stream> stream, std::uint64_t id);
  ~Connection() override;

  void start();
  // Time-outs: idle, half-received commands, replies that are not taken, missing authentication.
  void check_time(base::Instant now);
  // While the server drains: closes when nothing is owed and its commands have been refused, or
  // when it says nothing (`grace_over`).
  void end_if_drained(bool grace_over);
  // Answers what is in flight as unknown, sends it, and closes.
  void give_up();
  // Sends what has been answered, then closes. Commands in flight are abandoned.
  void close();
  // The same for a peer that is gone or must go at once.
  void disconnect() override;
  // CLIENT KILL of another connection.
  void kill();
  // Commands are begun again.
  void end_pause();
  // One of databases 0 to 15 has another place, or is about to get one.
  void on_databases_changed();

  [[nodiscard]] const ClientState& client() const { return client_; }
  void refresh_client() { client_.output_pending = socket_.pending_bytes(); }
  // An invalidation for another connection, which redirects its invalidations to this one.
  void send_invalidation(std::optional<base::ByteView> key) { tracker_.send_invalidation(key); }

  std::size_t on_bytes(base::ByteView bytes) override;
  void on_drained() override;
  void on_closed(const base::Error& reason) override;
  void on_complete(Slot& slot, const base::Result<base::ByteView>& results) override;
  [[nodiscard]] base::Instant last_progress() override;
  void on_memory_reserved() override { resume_reading_if_possible(); }
  void evict_for_memory() override;

 private:
  void end_slot(Slot& slot) override;
  void resume_job() override;
  void flush() override;
  void close_if_requested() override;
  void resume_reading_if_possible() override;

  [[nodiscard]] ConnectionContext context();
  [[nodiscard]] bool can_take() const;
  [[nodiscard]] bool reserve_request(std::size_t held);
  [[nodiscard]] bool defers_command(Arguments args, std::size_t held);
  void wait_for_pause();
  void resume_reading_next_turn();
  void refuse_protocol_error();
  void count_memory();
  void end(bool at_once);
  void finish();
  void end_subscriptions();

  ServerContext& server_;
  ConnectionOwner& owner_;
  ClientSocket socket_;
  ClientState client_;
  CurrentRequest request_;
  bool is_paused_ = false;          // the next request waits for the end of a pause
  std::size_t request_memory_ = 0;  // needed by a request that has not arrived completely
  // Each part refers only to members that are declared before it.
  CommandPipeline pipeline_;
  std::optional<MemoryShare> share_;  // until the end
  JobRunner jobs_;
  BlockingState blocking_;
  PushSender pushes_;
  KeyTracker tracker_;
  MigrationRetry retry_;
  Dispatcher dispatcher_;
};

}  // namespace ostraka::gateway::resp
