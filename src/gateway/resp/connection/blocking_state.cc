#include "gateway/resp/connection/blocking_state.h"

#include "gateway/memory/client_memory.h"
#include "gateway/resp/changes/change_command.h"
#include "gateway/resp/txn/transaction_plan.h"

#include <utility>

namespace ostraka::gateway::resp {

BlockingState::BlockingState(const ConnectionContext& context, CommandPipeline& pipeline)
    : server_(context.server),
      client_(context.client),
      socket_(context.socket),
      request_(context.request),
      host_(context.host),
      pipeline_(pipeline) {}

void BlockingState::execute(const CommandSpec& spec, EncodeFunction encode, Arguments args) {
  codec::CommandBuilder trial;
  Plan plan(trial);
  if (!encode(make_encode_context(server_, client_, spec.id), args, plan)) {
    pipeline_.answer_error(spec, plan.error());
    return;
  }
  Slot& slot = begin_slot(spec, args);
  slot.operations = plan.operations();
  if (may_write(spec.id)) {
    client_.note_write(trial.take());
  }
  blocked_ =
      &server_.blocked->begin(*this, client_, {.id = spec.id, .encode = encode, .args = args});
  blocked_slot_ = &slot;
  client_.blocked = true;
  start_if_first();
}

void BlockingState::execute_on_changes(const CommandSpec& spec, Arguments args,
                                       port::Closure run_ordinary) {
  blocked_slot_ = &begin_slot(spec, args);
  blocked_slot_->operations = 1;
  auto on_ordinary_key = [this, run = std::move(run_ordinary)]() mutable {
    const std::shared_ptr<ConnectionHost> kept = host_.shared_from_this();
    forget_command();
    std::exchange(blocked_slot_, nullptr)->done = true;
    pipeline_.take_finished();
    run();
    if (!is_blocked() && socket_.is_open() && socket_.unparsed_bytes() > 0) {
      socket_.stop_reading();  // as in end_blocked()
    }
    host_.flush();
    host_.close_if_requested();
    host_.resume_reading_if_possible();
  };
  change_command_ = std::make_unique<ChangeCommand>(
      server_,
      ChangeCommand::Client{
          .state = client_, .replies = *this, .on_ordinary_key = std::move(on_ordinary_key)},
      spec, args);
  blocked_ = change_command_.get();
  client_.change_command = blocked_;
  start_if_first();
}

Slot& BlockingState::begin_slot(const CommandSpec& spec, Arguments args) {
  Slot& slot = pipeline_.begin_slot(spec.id);
  slot.request.keep(request_.bytes, args);
  slot.started = server_.executor.now();
  slot.read_only = false;
  slot.consistency = {};
  client_.note_last(spec.id, slot);
  client_.last.read_only = !may_write(spec.id);
  return slot;
}

// The command starts only after all earlier commands, so that it sees their effects.
void BlockingState::start_if_first() {
  if (pipeline_.slots().is_first(*blocked_slot_)) {
    blocked_->start();
  }
}

bool BlockingState::keeps_reading(std::size_t unparsed) const {
  return blocked_ != nullptr && unparsed <= MemoryShare::kUncountedBytes;
}

void BlockingState::forget_command() {
  blocked_ = nullptr;
  client_.change_command = nullptr;
  change_command_.reset();
}

Slot& BlockingState::end_blocked() {
  forget_command();
  client_.blocked = false;
  // Buffered input is delivered again when reading resumes. If the command ends while it is being
  // dispatched, the parser simply continues, and nothing would resume the reading.
  if (socket_.unparsed_bytes() > 0 && !socket_.is_processing_input()) {
    socket_.stop_reading();
  }
  return *std::exchange(blocked_slot_, nullptr);
}

void BlockingState::abandon() {
  if (blocked_ != nullptr) {
    std::exchange(blocked_, nullptr)->abandon();
    forget_command();
  }
}

void BlockingState::cancel() {
  if (blocked_ != nullptr) {
    const base::Instant began = server_.executor.now();
    abandon();
    on_served(Render::value, began, base::fail(base::ErrorCode::cancelled));
  }
}

void BlockingState::on_served(Render render, base::Instant began,
                              const base::Result<base::ByteView>& results) {
  Slot& slot = end_blocked();
  slot.render = render;
  slot.started = began;  // time spent blocked does not count as latency
  host_.on_complete(slot, results);
}

void BlockingState::on_unblocked(std::string_view error) {
  Slot& slot = end_blocked();
  slot.started = server_.executor.now();
  if (!error.empty()) {
    client_.last.failure = base::Certainty::definite;
  }
  if (client_.has_session()) {
    client_.session->mark.catch_up(slot.started);  // the client has observed empty keys
  }
  codec::RespWriter reply(slot.reply, slot.protocol);
  if (error.empty()) {
    reply.null_array();
  } else {
    reply.error(error);
  }
  pipeline_.account(slot.id, slot.started, slot.reply, &slot);
  host_.end_slot(slot);
}

}  // namespace ostraka::gateway::resp
