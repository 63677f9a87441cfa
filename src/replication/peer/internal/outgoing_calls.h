// The calls that this node makes. A call is one request and one reply on a connection of its own,
// to an address that need not belong to a member.
//
// Threads: one reactor. A connection attempt that ends after destruction is ignored.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "port/executor.h"
#include "port/network.h"
#include "replication/peer/internal/session.h"
#include "replication/peer/transport.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>

namespace ostraka::peer::internal {

// Owns the sessions that calls use.
class SessionPool {
 public:
  SessionPool() = default;
  SessionPool(const SessionPool&) = delete;
  SessionPool& operator=(const SessionPool&) = delete;
  virtual ~SessionPool() = default;

  virtual Session& add_session() = 0;
  virtual void remove_session(Session& session) = 0;
};

class OutgoingCalls {
 public:
  using CallNumber = std::uint64_t;  // never 0
  struct Call {
    FrameType type = FrameType::join_request;
    std::string body;
    Transport::OnReply on_reply;
  };

  OutgoingCalls(port::Executor& executor, port::Network& network, SessionPool& sessions)
      : executor_(executor), network_(network), sessions_(sessions) {}

  // Requires a `number` that no other call has had.
  void start(CallNumber number, const std::string& address, Call call, base::Instant deadline);
  // Sends the request once the handshake is over. Ignores a session that belongs to no call.
  void on_ready(Session& session);
  // 0 if the session belongs to no call.
  [[nodiscard]] CallNumber call_of(const Session& session) const;
  // Removes the call's session and passes `result` to the caller. Ignores a finished call.
  void finish(CallNumber number, base::Result<base::Buffer> result);
  // Fails all calls with shutting_down.
  void stop();

 private:
  struct Pending {
    Session* session = nullptr;  // null: still connecting
    Call call;
    std::unique_ptr<port::Timer> deadline;
  };

  void on_dialled(CallNumber number, base::Result<std::unique_ptr<port::Stream>> stream);

  port::Executor& executor_;
  port::Network& network_;
  SessionPool& sessions_;
  std::map<CallNumber, Pending> calls_;
  std::shared_ptr<OutgoingCalls*> token_ = std::make_shared<OutgoingCalls*>(this);
};

}  // namespace ostraka::peer::internal
