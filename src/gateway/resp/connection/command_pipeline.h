// The commands that one connection has in flight: submits them to the router, renders their results
// and appends the replies to the output in the order of the requests.
//
// Every command takes one slot, unless it is answered at once with no command before it.
// Threads: the server's reactor.
#pragma once

#include "codec/command/operation.h"
#include "gateway/admission/admission.h"
#include "gateway/resp/connection/connection_context.h"
#include "gateway/resp/connection/in_flight_window.h"
#include "gateway/resp/connection/pipeline.h"
#include "gateway/resp/server/keyspace_hits.h"
#include "routing/router/router.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace ostraka::gateway::resp {

class CommandPipeline {
 public:
  CommandPipeline(const ConnectionContext& context, SlotPool& pool);

  [[nodiscard]] const Pipeline& slots() const { return pipeline_; }
  // Replies that have not been passed to the stream yet.
  [[nodiscard]] std::string& output() { return out_; }
  [[nodiscard]] const std::string& output() const { return out_; }
  // While the output ends within the reply of the first slot, that slot keeps pushed messages.
  void set_reply_partial(bool is_partial) { is_reply_partial_ = is_partial; }
  [[nodiscard]] std::string& output_for_messages() {
    return is_reply_partial_ ? pipeline_.first()->reply : out_;
  }
  [[nodiscard]] std::size_t held_message_bytes() const {
    return is_reply_partial_ ? pipeline_.first()->reply.size() : 0;
  }
  // Reused for every command; empty between commands.
  [[nodiscard]] codec::CommandBuilder& builder() { return builder_; }

  // Whether another command may begin.
  [[nodiscard]] bool has_room() const {
    return !is_held_back_ && pipeline_.size() < in_flight_allowed();
  }
  // An estimate of the output that the commands in flight and the next command will add.
  [[nodiscard]] std::size_t expected_reply_bytes() const {
    return (pipeline_.size() + 1) * largest_reply_;
  }
  [[nodiscard]] std::size_t largest_reply() const { return largest_reply_; }
  // The account of the selected database.
  [[nodiscard]] KeyspaceAccount& selected_account() {
    if (selected_->database() != client_.database.number) [[unlikely]] {
      membership_.reset();
      selected_ = &server_.options.admission->account(client_.database.number);
    }
    return *selected_;
  }
  // The current request counts towards no keyspace, unless charge_request() follows.
  void begin_request() { charged_ = &server_.options.admission->no_keyspace(); }
  // Charges the current request to the selected database. Returns false at its connection limit.
  [[nodiscard]] bool charge_request() {
    charged_ = &selected_account();
    charged_->on_request(request_.bytes.size());
    return membership_.is_set() || charged_->join(membership_);
  }
  // The current request has passed all checks.
  void note_accepted(CommandId id) { window_.on_command(id, request_.bytes.size()); }

  // Takes the slot for a command, after the slots of all earlier commands.
  [[nodiscard]] Slot& begin_slot(CommandId id) {
    Slot& slot = pipeline_.push(host_);
    ++server_.statistics.commands_in_flight;
    slot.id = id;
    slot.account = charged_;
    slot.protocol = client_.protocol;
    slot.is_silent = client_.is_silent();
    return slot;
  }
  // Fills in the slot's call without submitting it.
  void prepare_call(Slot& slot, base::Buffer&& command, bool read_only) {
    slot.command = std::move(command);
    slot.read_only = read_only;
    slot.consistency = client_.consistency;
    slot.began = slot.started;
    slot.is_followed = request_.has_more_input;
    slot.deadline = slot.started + server_.options.call_deadline;
    client_.note_last(slot.id, slot);
  }
  void submit(Slot& slot, std::string command, bool read_only) {
    submit(slot, base::Buffer::take(std::move(command)), read_only);
  }
  void submit(Slot& slot, base::Buffer command, bool read_only);
  // Defers a local command until all earlier commands have finished.
  void postpone(const CommandSpec& spec, Arguments args);
  // Writes the reply for the results of a call. The caller ends the slot.
  void write_reply(Slot& slot, const base::Result<base::ByteView>& results);
  // Moves the replies of the finished slots at the front to the output.
  void take_finished();

  // Replies that need no call. An answered command counts as executed; a rejected command does not.
  void answer(const CommandSpec& spec, std::string_view encoded_reply);
  void answer_error(const CommandSpec& spec, std::string_view error);
  void reject(const CommandSpec* spec, std::string_view error);
  void refuse_busy(const CommandSpec& spec);
  void reply_in_order(std::string_view encoded_reply);

  // Updates the statistics for a finished command. `slot` is null for the current request.
  void account(CommandId id, base::Instant started, std::string_view reply, Slot* slot);
  // The part of account() that needs only the replies' size. Returns the commands' latency.
  base::Duration count_calls(CommandId id, base::Instant started, std::size_t count,
                             std::size_t reply_bytes, Slot* slot);
  void count_hits(const Slot& slot, KeyspaceHits counts) {
    server_.statistics.keyspace_hits += counts.hits;
    server_.statistics.keyspace_misses += counts.misses;
    slot.account->usage().hits += counts.hits;
    slot.account->usage().misses += counts.misses;
  }
  [[nodiscard]] bool is_slow(base::Duration took) const {
    return took >= server_.options.slow_log_from || took >= server_.options.latency_event_from;
  }

  [[nodiscard]] bool has_session() const { return session_ != nullptr; }
  [[nodiscard]] router::Session& session() { return *session_; }
  // The client's interactive transaction if the command belongs to it, otherwise session().
  [[nodiscard]] router::Session& session_for(CommandId id);
  // Completes the calls in flight as cancelled. Nothing may be submitted afterwards.
  void close_session() { session_.reset(); }

 private:
  [[nodiscard]] std::uint32_t in_flight_allowed() const {
    if (client_.open != nullptr) [[unlikely]] {
      return 1;  // commands sent before OSTRAKA.BEGIN must also finish first
    }
    const std::uint32_t always = server_.options.connection.in_flight_max;
    const bool is_alone = server_.statistics.commands_in_flight - pipeline_.size() < always / 4;
    return is_alone ? always + window_.extra() : always;
  }
  void keep_request(Slot& slot);
  void count_error(KeyspaceAccount& account, std::string_view reply);
  void render(Slot& slot, const base::Result<base::ByteView>& results, std::string& out);
  // WAIT after writes to a primary-backup or chain keyspace: only the primary knows how many
  // replicas have them, and the number may still grow. False: the arguments are invalid, which
  // answer_wait() reports.
  [[nodiscard]] bool begin_replica_wait(Slot& slot);

  ServerContext& server_;
  ClientState& client_;
  const ClientSocket& socket_;
  const CurrentRequest& request_;
  ConnectionHost& host_;
  KeyspaceAccount* selected_ = &server_.options.admission->no_keyspace();
  KeyspaceAccount* charged_ = selected_;  // for the current request
  CountedIn membership_;                  // in `selected_`, from its first command there
  Pipeline pipeline_;
  const Slot* submitted_ = nullptr;  // the slot whose call is being submitted
  InFlightWindow window_;
  std::string out_;
  std::size_t largest_reply_ = 0;  // among the recent replies
  codec::CommandBuilder builder_;
  bool is_held_back_ = false;  // the next request waits for a barrier (Handler::is_barrier)
  bool is_reply_partial_ = false;
  std::unique_ptr<router::Session> session_;  // last: its destructor completes calls
};

}  // namespace ostraka::gateway::resp
