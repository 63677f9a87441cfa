// Blocking commands on one shard: this node's waiters and, on the leader, the queues for the
// waiters of all nodes (blocked_clients.h).
//
// The node keeps the leader up to date by sending changes. It sends its full list to a new leader,
// to a leader that was unreachable, and after replies were lost. No timer runs while a client is
// blocked. A woken client has left the queue, and blocks again if it got nothing. Threads: one
// reactor.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "model/ids.h"
#include "routing/router/blocking/blocked_clients.h"
#include "routing/router/blocking/waiter.h"
#include "routing/router/forward/forward_context.h"
#include "routing/router/forward/forwarding_server.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::router {

class WaitPath {
 public:
  WaitPath(Context& context, ForwardingServer& others);

  void wait(Waiter& waiter);
  void leave(Waiter& waiter);
  // Requests to the leader, or its replies, may have been lost.
  void restart() { needs_full_sync_ = true; }
  // The same, after a delay in which the leader can learn of the shard.
  void restart_later();
  // From the leader: wakes waiter `number` for the key with index `key`.
  void on_wakeup(std::uint64_t number, std::size_t key, bool is_other_type);

  // Requests of other nodes, while this node leads.
  void on_request(model::NodeId from, base::ByteView body);
  void on_disconnected(model::NodeId peer);
  void on_written(const std::vector<std::uint64_t>& awaited);
  [[nodiscard]] bool has_blocked_clients() const { return blocked_clients_.size() > 0; }
  void anticipate_write(base::ByteView command) { blocked_clients_.anticipate_write(command); }
  void on_leadership(bool leads_here);

  // Call before writes are sent, because woken clients write. Nearly free when there is no waiter.
  void flush(base::Instant now) {
    if (is_used_) {
      work(now);
    }
  }
  [[nodiscard]] base::Instant wake_at(base::Instant now) const {
    return is_used_ ? work_at(now) : base::Instant::never();
  }
  // Local waiters, plus the clients in this node's queues as the leader.
  [[nodiscard]] std::size_t size() const { return waiting_.size() + blocked_clients_.size(); }

 private:
  void work(base::Instant now);
  [[nodiscard]] base::Instant work_at(base::Instant now) const;
  void add(const Waiter& waiter, base::Instant now);
  void follow_leader();
  void sync_with_leader(base::Instant now);
  void send(base::Instant now);
  void wake_next(base::Instant now);

  Context& context_;
  ForwardingServer& others_;
  BlockedClients blocked_clients_;
  std::map<std::uint64_t, Waiter*> waiting_;  // by number, which is arrival order
  std::uint64_t last_number_ = 0;
  Target target_;
  bool is_used_ = false;     // there are waiters or unsent changes
  std::size_t present_ = 0;  // waiters that have not left, including woken ones
  bool needs_full_sync_ = true;
  bool is_known_ = false;       // the target may have records of this node's waiters
  base::Instant first_wakeup_;  // when this node leads
  std::string frame_;           // unsent records
  base::Instant retry_at_;
};

}  // namespace ostraka::router
