// The order of one client connection's calls on one shard: reads wait for the connection's earlier
// writes, and writes for its earlier reads. Waiting calls are queued here in order. Reads between
// writes go through the log with the writes (reads_in_log.h).
#pragma once

#include "routing/router/router.h"

#include <cstddef>
#include <deque>

namespace ostraka::router {

class ClientSession;
struct HeldClient;
struct ReadSlot;

class SessionOwner {
 public:
  SessionOwner() = default;
  SessionOwner(const SessionOwner&) = delete;
  SessionOwner& operator=(const SessionOwner&) = delete;
  virtual ~SessionOwner() = default;
  virtual void submit(ClientSession& session, Call& call) = 0;
  // Completes every call of the session with `cancelled` and forgets the session.
  virtual void abandon(ClientSession& session) = 0;
};

class ClientSession final : public Session {
 public:
  explicit ClientSession(SessionOwner& owner) : owner_(owner) {}
  ~ClientSession() override { owner_.abandon(*this); }

  void submit(Call& call) override { owner_.submit(*this, call); }
  [[nodiscard]] std::size_t in_flight() const override { return writes + reads + waiting.size(); }

  // Whether the call may start while the calls in flight are incomplete.
  [[nodiscard]] bool may_start(const Call& call) const {
    return call.read_only ? writes == 0 : reads == 0;
  }

  // Dequeues the first waiting call.
  [[nodiscard]] Call& take_waiting() {
    Call& call = *waiting.front();
    waiting.pop_front();
    waiting_writes -= call.read_only ? 0 : 1;
    return call;
  }

  std::size_t writes = 0;  // in flight
  std::size_t reads = 0;   // in flight
  std::size_t bytes = 0;   // total of all calls in flight
  std::deque<Call*> waiting;
  std::size_t waiting_writes = 0;  // writes in `waiting`
  // A call has met a lock conflict and will be retried, so the calls after it must not run first.
  bool has_pending_retry = false;
  bool ready_queued = false;       // is in the owner's list of sessions that can start a call
  std::size_t position = 0;        // index in the owner's list of sessions
  ReadSlot* first_read = nullptr;  // reads in flight, oldest first
  ReadSlot* last_read = nullptr;
  HeldClient* held = nullptr;  // writes in flight that wait for shared storage

 private:
  SessionOwner& owner_;
};

}  // namespace ostraka::router
