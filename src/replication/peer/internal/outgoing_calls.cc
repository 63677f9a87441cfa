#include "replication/peer/internal/outgoing_calls.h"

#include <utility>

namespace ostraka::peer::internal {

void OutgoingCalls::start(CallNumber number, const std::string& address, Call call,
                          base::Instant deadline) {
  Pending& pending = calls_[number];
  pending.call = std::move(call);
  pending.deadline = executor_.make_timer([this, number, address] {
    finish(number, base::fail(base::ErrorCode::deadline_exceeded, "calling " + address));
  });
  pending.deadline->arm(deadline);
  network_.connect(address, deadline, [token = std::weak_ptr(token_), number](auto stream) {
    if (const auto self = token.lock()) {
      (*self)->on_dialled(number, std::move(stream));
    }
  });
}

void OutgoingCalls::on_dialled(CallNumber number,
                               base::Result<std::unique_ptr<port::Stream>> stream) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) {
    return;
  }
  if (!stream.has_value()) {
    finish(number, std::unexpected(std::move(stream).error()));
    return;
  }
  Session& session = sessions_.add_session();
  found->second.session = &session;
  session.dialled(std::move(*stream), model::NodeId(), kCall);
}

OutgoingCalls::CallNumber OutgoingCalls::call_of(const Session& session) const {
  for (const auto& [number, call] : calls_) {
    if (call.session == &session) {
      return number;
    }
  }
  return 0;
}

void OutgoingCalls::finish(CallNumber number, base::Result<base::Buffer> result) {
  auto node = calls_.extract(number);
  if (node.empty()) {
    return;
  }
  if (node.mapped().session != nullptr) {
    sessions_.remove_session(*node.mapped().session);
  }
  node.mapped().call.on_reply(std::move(result));
}

void OutgoingCalls::on_ready(Session& session) {
  if (const CallNumber number = call_of(session); number != 0) {
    const Call& call = calls_[number].call;
    session.begin_frame().append(call.body);
    session.send_frame(static_cast<std::uint8_t>(call.type), model::ShardId());
  }
}

void OutgoingCalls::stop() {
  while (!calls_.empty()) {
    finish(calls_.begin()->first, base::fail(base::ErrorCode::shutting_down));
  }
}

}  // namespace ostraka::peer::internal
