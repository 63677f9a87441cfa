// One client connection: the parsing loop, back pressure, timeouts, the memory budget and closing.
// It owns the parts that run commands, and is itself owned by the server.
//
// Reading stops while a job runs, while too many commands are in flight, while the client does not
// read its replies, while its keyspace is throttled, and after commands_per_turn_max commands until
// the next turn. Threads: the server's reactor.
#pragma once

#include "gateway/memory/client_memory.h"
#include "gateway/resp/connection/blocking_state.h"
#include "gateway/resp/connection/client_socket.h"
#include "gateway/resp/connection/command_pipeline.h"
#include "gateway/resp/connection/connection_context.h"
#include "gateway/resp/connection/dispatcher.h"
#include "gateway/resp/connection/job_runner.h"
#include "gateway/resp/connection/key_tracker.h"
#include "gateway/resp/connection/long_gets.h"
#include "gateway/resp/connection/migration_retry.h"
#include "gateway/resp/connection/push_sender.h"
#include "gateway/resp/prepared/grouped_pipeline.h"
#include "gateway/resp/psync/replicas.h"
#include "port/network.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

namespace ostraka::gateway::resp {

// Notified when a connection has closed. The connection is still on the call stack, so the owner
// must destroy it later.
class ConnectionOwner {
 public:
  ConnectionOwner() = default;
  ConnectionOwner(const ConnectionOwner&) = delete;
  ConnectionOwner& operator=(const ConnectionOwner&) = delete;
  virtual ~ConnectionOwner() = default;
  virtual void on_ended(std::uint64_t id) = 0;
};

class Connection final : public port::StreamHandler,
                         public ConnectionHost,
                         public MemoryConsumer,
                         public Waiter,
                         public ReplicaLink {
 public:
  // Create as a shared_ptr: closures that resume a job or reading may run after the connection
  // closes.
  Connection(ServerContext& server, SlotPool& pool, ConnectionOwner& owner,
             std::unique_ptr<port::Stream> stream, std::uint64_t id);
  ~Connection() override;

  // Makes this the connection of a transaction handle, logged in as `beginner`. Call it first.
  [[nodiscard]] ClientState& serve_handle_of(const ClientState& beginner) {
    client_.user = beginner.user;
    client_.authenticated = true;
    request_.parser.set_unauthenticated(false);
    return client_;
  }
  void start();
  // Enforces the timeouts for idleness, partial requests, unread replies and authentication.
  void check_time(base::Instant now);
  // While the server drains: closes the connection if no reply is outstanding, and either a command
  // was rejected or the grace period is over.
  void end_if_drained(bool grace_over);
  // Answers the commands in flight with an unknown outcome, flushes and closes.
  void give_up();
  // Sends the finished replies, then closes. Commands in flight are abandoned.
  void close();
  // Aborts the connection at once, for a client that is gone or must be dropped.
  void disconnect() override;
  // Called for CLIENT KILL from another connection.
  void kill();
  // Resumes processing commands after a pause.
  void end_pause();
  // See ServerContext::is_writing.
  [[nodiscard]] bool is_writing(base::Instant begun_by, bool ignores_job) const;
  // One of databases 0 to 15 has moved to another keyspace, or is about to.
  void on_databases_changed();

  [[nodiscard]] const ClientState& client() const { return client_; }
  void refresh_client() { client_.output_pending = socket_.pending_bytes(); }
  // An invalidation for another connection, which redirects its invalidations to this one.
  void send_invalidation(std::optional<base::ByteView> key) { tracker_.send_invalidation(key); }

  std::size_t on_bytes(base::ByteView bytes) override;
  void on_notes(std::uint64_t position, base::ByteView notes) override;
  void on_drained() override;
  void on_closed(const base::Error& reason) override;
  void on_complete(Slot& slot, const base::Result<base::ByteView>& results) override;
  [[nodiscard]] base::Instant last_progress() override;
  void on_memory_reserved() override { resume_reading_if_possible(); }
  void evict_for_memory() override;

 private:
  void end_slot(Slot& slot) override;
  [[nodiscard]] bool start_grouped(CommandId id) override { return grouped_->start(id); }
  void resume_job() override;
  void on_turn() override { resume_reading_if_possible(); }
  void flush() override;
  void close_if_requested() override;
  void resume_reading_if_possible() override;
  [[nodiscard]] bool can_send(std::size_t unread_max) override;
  void send(base::ByteView bytes) override;

  [[nodiscard]] ConnectionContext context();
  [[nodiscard]] bool can_take() const;
  [[nodiscard]] bool has_long_get() const { return long_gets_ != nullptr && long_gets_->is_busy(); }
  [[nodiscard]] bool take_long_get(Slot& slot, base::ByteView results);
  [[nodiscard]] bool awaits_groups() const;
  void offer_scanner(std::shared_ptr<const router::ShardBoundaries> boundaries = {});
  void update_scanner(std::uint64_t commands);
  [[nodiscard]] codec::RespRequestParser::Status read_request(base::ByteView bytes,
                                                              std::size_t offset);
  [[nodiscard]] bool reserve_request(std::size_t held);
  [[nodiscard]] bool defers_command(Arguments args, std::size_t held);
  [[nodiscard]] bool defers_subscription(Arguments args, std::size_t held);
  [[nodiscard]] bool awaits_users(Arguments args, std::size_t held);
  [[nodiscard]] bool awaits_admission(Arguments args, std::size_t held);
  void take_request(Arguments args);
  void wait_for_pause();
  void resume_reading_next_turn();
  void refuse_protocol_error();
  void on_answer_lost(const Slot& slot, bool is_unknown);
  void count_memory();
  void end(bool at_once);
  void finish();
  void end_subscriptions();

  ServerContext& server_;
  ConnectionOwner& owner_;
  ClientSocket socket_;
  ClientState client_;
  CurrentRequest request_;
  PreparedRequests prepared_;
  std::uint64_t consumed_ = 0;      // the stream position of the presented input
  std::uint64_t grouped_by_ = 0;    // the number of its ShardBoundaries, if any
  model::KeyspaceId scanned_for_;   // the keyspace of the latest scanner
  bool is_scanned_ = false;         // the socket is on another reactor
  bool is_paused_ = false;          // the next request waits for the end of a pause
  std::size_t request_memory_ = 0;  // needed by a request that has not arrived completely
  base::Instant users_deadline_ = base::Instant::never();  // of a wait for the node's users
  // Each part refers only to members that are declared before it.
  CommandPipeline pipeline_;
  std::optional<MemoryShare> share_;          // reset when the connection closes
  std::unique_ptr<LongGets> long_gets_;       // null until needed, to keep idle connections small
  std::unique_ptr<GroupedPipeline> grouped_;  // likewise
  JobRunner jobs_;
  BlockingState blocking_;
  PushSender pushes_;
  KeyTracker tracker_;
  MigrationRetry retry_;
  Dispatcher dispatcher_;
};

}  // namespace ostraka::gateway::resp
