// One client connection: bytes in, commands dispatched, replies out in order.
//
// Owned by the server. Every command takes one slot of the pipeline (unless it is answered at once
// with nothing in front of it). Reading stops while a job runs, while too many commands are in
// flight, while the client does not take its replies, and after commands_per_turn_max commands
// until the next turn.
// Threads: the server's reactor.
#pragma once

#include "codec/resp_parser.h"
#include "gateway/resp/internal/blocked.h"
#include "gateway/resp/internal/client_state.h"
#include "gateway/resp/internal/handlers.h"
#include "gateway/resp/internal/job.h"
#include "gateway/resp/internal/pipeline.h"
#include "gateway/resp/internal/server_context.h"
#include "gateway/resp/internal/tracked_client.h"
#include "gateway/resp/tracking.h"
#include "port/network.h"
#include "router/router.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>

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

class Connection final : public port::StreamHandler,
                         public SlotOwner,
                         public BlockedClient,
                         public MemoryHolder,
                         public ChannelListener,
                         public Watcher,
                         public CopyHolder,
                         public std::enable_shared_from_this<Connection> {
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
  void cut();
  // CLIENT KILL of another connection.
  void kill();
  // Commands are begun again.
  void end_pause();
  // One of databases 0 to 15 has another place, or is about to get one.
  void on_databases_changed();

  [[nodiscard]] const ClientState& client() const { return client_; }
  void refresh_client() { client_.output_pending = stream_->pending_bytes(); }

  std::size_t on_bytes(base::ByteView bytes) override;
  void on_drained() override;
  void on_closed(const base::Error& reason) override;
  void on_complete(Slot& slot, const base::Result<base::ByteView>& results) override;
  void on_served(Render render, base::Instant began,
                 const base::Result<base::ByteView>& results) override;
  void on_unblocked(std::string_view error) override;
  [[nodiscard]] base::Instant last_progress() override;
  void on_memory_reserved() override { read_on_if_possible(); }
  void cut_for_memory() override;
  void on_message(ChannelMessage& message) override { push(message.encoded(client_.protocol)); }
  [[nodiscard]] bool on_line(base::ByteView line) override;
  void on_late() override;
  void on_stale(std::optional<base::ByteView> key) override;
  // Of another connection, whose messages come here.
  void tell_stale(std::optional<base::ByteView> key);

 private:
  class JobCall;
  enum class Phase : std::uint8_t { open, closing, ended };
  struct Times {
    base::Instant request_started;  // the window in which a half-received command must progress
    std::size_t request_bytes = 0;  // held at the window's start
    base::Instant large_reply;      // the last one was handed to the stream
  };

  struct RunningJob {
    std::unique_ptr<Job> job;  // null: none runs
    Slot* slot = nullptr;
    std::unique_ptr<JobCall> call;
    base::Instant deadline;
    std::unique_ptr<port::Timer> pace;  // of a reply in pieces
  };

  // Input.
  [[nodiscard]] std::uint32_t in_flight_allowed() const;
  void forfeit_in_flight_unless_cheap(CommandId id);
  void adjust_in_flight(base::Duration took);
  [[nodiscard]] bool can_take() const;
  void stop_reading();
  void read_on_next_turn();
  void read_on_if_possible();
  void refuse_protocol_error();
  void note_progress(std::size_t held);
  [[nodiscard]] bool reserve_request(std::size_t held);
  // Whether the request has to wait for the end of a pause (pausing.cc).
  [[nodiscard]] bool is_held(Arguments words) const;
  void wait_for_pause();

  // A database that moves (moving.cc).
  [[nodiscard]] bool puts_off(Arguments words, std::size_t held);
  [[nodiscard]] bool waits_for_switch(Arguments words) const;
  // False: the error is its answer.
  [[nodiscard]] bool strand(Slot& slot, const base::Error& error);
  // The same of the call of the job, which is abandoned otherwise.
  void strand_job(base::ByteView command, const base::Error& error);
  [[nodiscard]] bool strand(Slot& slot, base::ByteView command, base::Instant deadline);
  void begin_job_again();
  // Ends the transaction if it watches a key in a former place.
  [[nodiscard]] bool aborts_for_move();
  void send_stranded();

  // Dispatch (dispatch.cc).
  void dispatch(Arguments words);
  [[nodiscard]] const CommandSpec* look_up(Arguments words);
  [[nodiscard]] bool is_taken_by_open(const CommandSpec& spec);
  [[nodiscard]] bool accepts(const CommandSpec& spec, Arguments words);
  [[nodiscard]] std::string refusal_of_shards(const CommandSpec& spec, Arguments words,
                                              bool asking);
  void execute(const CommandSpec& spec, Arguments words);
  // The same for a client that keeps copies (tracking_reads.cc).
  void execute_tracked(const CommandSpec& spec, Arguments words);
  [[nodiscard]] std::unique_ptr<TrackedReads> track(const CommandSpec& spec, Arguments words);
  void track_read(base::ByteView key, TrackedReads& reads);
  void track_write(base::ByteView key, TrackedReads& reads);
  [[nodiscard]] bool show(const CommandSpec& spec, Arguments words);  // monitoring.cc
  void execute_local(const CommandSpec& spec, LocalFunction function, Arguments words);
  void postpone(const CommandSpec& spec, Arguments words);
  void execute_plan(const CommandSpec& spec, EncodeFunction encode, Arguments words);
  void execute_blocking(const CommandSpec& spec, EncodeFunction encode, Arguments words);
  void execute_job(const CommandSpec& spec, std::unique_ptr<Job> job, Arguments words);
  void reject(const CommandSpec* spec, std::string_view error);
  void refuse_busy(const CommandSpec& spec);
  void reply_in_turn(std::string_view encoded_reply);

  // Transactions (transaction.cc).
  void multi(const CommandSpec& spec);
  void discard(const CommandSpec& spec);
  void exec(const CommandSpec& spec);
  void queue(const CommandSpec& spec, Arguments words);
  void submit_transaction(const CommandSpec& spec, const std::vector<QueuedCommand>& queue);

  // Jobs.
  void run_job(JobNext next);
  void resume_job();
  void abandon_job(const base::Error& error);

  // A reply in pieces (long_reply.cc). Nothing else is sent from its beginning on.
  [[nodiscard]] bool has_long_reply() const { return running_.pace != nullptr; }
  void wait_for_next_piece();
  void send_next_piece();
  void drop_long_reply();

  // A command that waits (blocking.cc).
  void start_blocked_if_first();
  [[nodiscard]] Slot& end_blocked();
  void leave_blocked();
  [[nodiscard]] bool reads_for_its_end(std::size_t held) const;

  // WAIT for replicas that acknowledge after the client was answered (replica_wait.cc).
  // False: its arguments are wrong, which answer_wait() reports.
  [[nodiscard]] bool begin_replica_wait(Slot& slot);

  // Output.
  // The place of a command that has begun, behind those before it.
  [[nodiscard]] Slot& begin_slot(CommandId id);
  void answer(const CommandSpec& spec, std::string_view encoded_reply);
  void answer_error(const CommandSpec& spec, std::string_view error);
  [[nodiscard]] router::Session& session_for(CommandId id);
  void submit(Slot& slot, std::string command, bool read_only);
  void end_slot(Slot& slot);
  void render(Slot& slot, const base::Result<base::ByteView>& results, std::string& out);
  // `slot`: null for the command that is being read.
  void account(CommandId id, base::Instant started, std::string_view reply, const Slot* slot);
  // For the slow log (noting.cc).
  void note_slow(CommandId id, base::Duration took, const Slot* slot);
  [[nodiscard]] std::string request_of(const Slot* slot) const;
  void keep_request(Slot& slot) {
    // Copying costs more than all the rest, so what the operation tells is not copied: a read of
    // one key, and SET without options.
    const std::size_t words = parser_.arguments().size();
    if (!(words <= 2 && slot.read_only) && !(words == 3 && slot.id == CommandId::set)) {
      slot.request.keep(request_, parser_.arguments());
    }
  }
  void take_finished();
  void push(base::ByteView message);
  void flush();
  void count_memory();
  void close_if_asked();
  void end(bool at_once);
  void finish();
  void end_subscriptions();

  ServerContext& server_;
  ConnectionOwner& owner_;
  std::unique_ptr<port::Stream> stream_;
  ClientState client_;
  Phase phase_ = Phase::open;
  codec::RespRequestParser parser_;
  base::ByteView request_;           // that was read last, as it came; valid within on_bytes()
  const Slot* submitted_ = nullptr;  // whose call is being submitted
  Pipeline pipeline_;
  std::uint32_t in_flight_earned_ = 0;  // of ConnectionLimits::in_flight_alone
  std::string out_;                     // replies not yet given to the stream
  std::size_t largest_reply_ = 0;       // of the last ones: what each of the next may add
  codec::CommandBuilder builder_;
  bool processing_ = false;      // on_bytes is on the stack: it flushes
  bool has_more_input_ = false;  // behind the request that was read last
  bool reading_stopped_ = false;
  bool is_paused_ = false;          // the next request waits for the end of a pause
  bool is_held_back_ = false;       // or for the command in front of it (Handler::holds_back)
  bool flushes_later_ = false;      // at the end of the turn, for messages
  bool refused_ = false;            // a command found the server draining: the connection ends soon
  std::size_t held_bytes_ = 0;      // presented and not consumed
  std::size_t request_memory_ = 0;  // that a request needs which has not come whole
  std::optional<MemoryShare> share_;  // until the end
  Times times_;
  RunningJob running_;
  BlockedCommand* blocked_ = nullptr;  // nothing behind it is parsed
  Slot* blocked_slot_ = nullptr;
  std::uint64_t moves_seen_ = 0;  // DatabaseMoves::count() when its last command began
  std::uint32_t stranded_ = 0;    // slots
  std::unique_ptr<port::Timer> stranded_timer_;
  std::unique_ptr<router::Session> session_;  // last: its destructor completes calls
};

}  // namespace ostraka::gateway::resp
