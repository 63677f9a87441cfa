// Holds the writes to a shard with shared storage until they can be applied without waiting.
//
// A node's clients share one sequence of serials, so a write that waited with its serial would
// delay them all. It waits here instead, while the leader fetches its data
// (codec/command/prefetch.h) or limits the write rate. Only its own client's writes wait behind it.
// Design: docs/design/0054.
//
// A held write has not been sent, so its errors are definite. Correctness does not depend on the
// prefetch, because the leader checks each write again
// (replication/replica/proposals/table_gate.h).
//
// Threads: one reactor. Limits: held writes count as calls in flight.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/prefetch.h"
#include "routing/router/forward/client_session.h"
#include "routing/router/forward/forward_context.h"
#include "routing/router/forward/write_path.h"

#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::router {

class HeldWrites;

// As a call, it is the write's prefetch.
struct HeldWrite final : Call {
  HeldWrite(HeldWrites& holder, Call& held) : owner(holder), write(held) {}
  void complete(const base::Result<base::ByteView>& results) override;

  HeldWrites& owner;
  Call& write;
  bool is_fetching = false;
  bool adds_data = false;
  std::string prepared_txn;  // the identifier, if the write is a prepare step
  std::optional<base::Error> error;
};

struct HeldClient {
  ClientSession* session = nullptr;  // null: abandoned
  std::list<HeldWrite> writes;
  std::unique_ptr<Session> prefetches;  // destroyed first, which completes them
};

class HeldWrites {
 public:
  using OpenSession = std::function<std::unique_ptr<Session>()>;
  HeldWrites(Context& context, WritePath& writes, OpenSession open_session)
      : context_(context), writes_(writes), open_session_(std::move(open_session)) {}

  // All as in WritePath.
  void submit(ClientSession& session, Call& call);
  void abandon(ClientSession& session);
  void flush(base::Instant now);
  [[nodiscard]] base::Instant wake_at() const { return wake_at_; }
  void stop();

 private:
  friend struct HeldWrite;
  // Passes on or fails the client's first writes. Returns true after a write that used up the rate.
  [[nodiscard]] bool release(HeldClient& client, base::Instant now);
  void refuse_aborted_prepares(base::ByteView command);
  void charge(std::size_t bytes, base::Instant now);
  void fail_all(HeldClient& client, base::ErrorCode code);

  Context& context_;
  WritePath& writes_;
  const OpenSession open_session_;
  codec::WriteAdvice advice_{.reads_old_values = true};
  base::Instant ask_again_at_;
  std::size_t bytes_since_asked_ = 0;
  base::Instant paid_at_;  // under a rate limit, the next write waits until then
  base::Instant wake_at_ = base::Instant::never();
  std::list<HeldClient> clients_;  // in the order of their turns
};

}  // namespace ostraka::router
