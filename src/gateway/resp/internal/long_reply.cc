// The connection's part in a reply that leaves piece by piece (JobNext::more).
#include "gateway/resp/internal/connection.h"

#include <utility>

namespace ostraka::gateway::resp {
namespace {

// No piece is made while the client has so much to take.
constexpr std::size_t kUntakenBytesMax = std::size_t{1} << 20;
// Leaves about half of the reactor's time to everybody else.
constexpr base::Duration kBetweenPieces = base::Duration::milliseconds(1);

}  // namespace

void Connection::wait_for_next_piece() {
  if (running_.pace == nullptr) {
    running_.pace = server_.executor.make_timer([this] { send_next_piece(); });
  }
  running_.pace->arm(server_.executor.now() + kBetweenPieces);
}

void Connection::send_next_piece() {
  Slot& slot = *running_.slot;
  if (!pipeline_.is_first(slot) || stream_->pending_bytes() > kUntakenBytesMax) {
    wait_for_next_piece();
    return;
  }
  times_.large_reply = server_.executor.now();
  codec::RespWriter reply(out_, slot.protocol);
  JobContext context{.server = server_, .client = client_, .call = builder_, .reply = reply};
  run_job(running_.job->resume(context, {}));
  flush();
  close_if_asked();
}

// At once: the connection itself may outlive what its job reads from.
void Connection::drop_long_reply() {
  if (has_long_reply()) {
    running_.pace->disarm();
    running_.job.reset();
  }
}

}  // namespace ostraka::gateway::resp
