// What a connection does while its command waits: nothing behind it is parsed, and it reads on so
// that it notices when the client goes.
#include "gateway/resp/internal/blocked.h"
#include "gateway/resp/internal/connection.h"
#include "gateway/resp/internal/transaction_plan.h"

#include <utility>

namespace ostraka::gateway::resp {

void Connection::execute_blocking(const CommandSpec& spec, EncodeFunction encode, Arguments words) {
  codec::CommandBuilder trial;
  Plan plan(trial);
  if (!encode(make_encode_context(server_, client_, spec.id), words, plan)) {
    answer_error(spec, plan.error());
    return;
  }
  Slot& slot = begin_slot(spec.id);
  slot.request.keep(request_, words);
  slot.started = server_.executor.now();
  slot.operations = plan.operations();
  slot.read_only = false;
  slot.consistency = {};
  client_.note_last(spec.id, slot);
  client_.last.read_only = !may_write(spec.id);
  if (may_write(spec.id)) {
    client_.note_write(trial.take());
  }
  blocked_ =
      &server_.blocked->begin(*this, client_, {.id = spec.id, .encode = encode, .words = words});
  blocked_slot_ = &slot;
  client_.blocked = true;
  start_blocked_if_first();
}

// Behind earlier commands, so that it sees what they do.
void Connection::start_blocked_if_first() {
  if (pipeline_.is_first(*blocked_slot_)) {
    blocked_->start();
  }
}

bool Connection::reads_for_its_end(std::size_t held) const {
  return blocked_ != nullptr && held <= MemoryShare::kUncountedBytes;
}

Slot& Connection::end_blocked() {
  blocked_ = nullptr;
  client_.blocked = false;
  if (held_bytes_ > 0) {
    stop_reading();  // what came meanwhile is presented again when it goes on
  }
  return *std::exchange(blocked_slot_, nullptr);
}

void Connection::leave_blocked() {
  if (blocked_ != nullptr) {
    std::exchange(blocked_, nullptr)->abandon();
  }
}

void Connection::on_served(Render render, base::Instant began,
                           const base::Result<base::ByteView>& results) {
  Slot& slot = end_blocked();
  slot.render = render;
  slot.started = began;  // how long it waited says nothing about the node
  on_complete(slot, results);
}

void Connection::on_unblocked(std::string_view error) {
  Slot& slot = end_blocked();
  slot.started = server_.executor.now();
  if (!error.empty()) {
    client_.last.failure = base::Certainty::definite;
  }
  if (client_.has_session()) {
    client_.session->mark.catch_up(slot.started);  // it has seen that there was nothing
  }
  codec::RespWriter reply(slot.reply, slot.protocol);
  if (error.empty()) {
    reply.null_array();
  } else {
    reply.error(error);
  }
  account(slot.id, slot.started, slot.reply, &slot);
  end_slot(slot);
}

}  // namespace ostraka::gateway::resp
