// The waiters of this node, and the leader's waiting room for those of all nodes.
//
// What the leader knows of this node's waiters is kept right by telling it what changes; a new
// leader, one that was not reached, or one that lost its answers is told everything again. No turn
// is waited for: whoever is called has left the queue, and comes back when it got nothing.
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "model/ids.h"
#include "router/blocking/blocked_clients.h"
#include "router/blocking/waiter.h"
#include "router/forward/forward_context.h"
#include "router/forward/forwarding_server.h"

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
  // The leader may have lost what it was told, or what it said.
  void restart() { needs_full_sync_ = true; }
  // The same, but it takes a while until it can know.
  void restart_later();
  // From the leader: the key of this number.
  void on_wakeup(std::uint64_t number, std::size_t key, bool is_other_type);

  // For others, while this node leads.
  void on_request(model::NodeId from, base::ByteView body);
  void on_disconnected(model::NodeId peer);
  void on_written(const std::vector<std::uint64_t>& awaited);
  [[nodiscard]] bool has_blocked_clients() const { return blocked_clients_.size() > 0; }
  void anticipate_write(base::ByteView command) { blocked_clients_.anticipate_write(command); }
  void on_leadership(bool leads_here);

  // Before writes are sent: whoever is called writes. Nearly nothing while nobody waits.
  void flush(base::Instant now) {
    if (is_used_) {
      work(now);
    }
  }
  [[nodiscard]] base::Instant wake_at(base::Instant now) const {
    return is_used_ ? work_at(now) : base::Instant::never();
  }
  // Of this node, and of others that are waited for here.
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
  std::map<std::uint64_t, Waiter*> waiting_;  // by number, so in the order of their coming
  std::uint64_t last_number_ = 0;
  Target target_;
  bool is_used_ = false;     // somebody waits, or there is something to tell
  std::size_t present_ = 0;  // waiters that have not left, also those whose turn it is
  bool needs_full_sync_ = true;
  bool is_known_ = false;       // the target may have waiters of this node
  base::Instant first_wakeup_;  // as a leader
  std::string frame_;           // that has not been sent; empty: nothing to tell
  base::Instant retry_at_;
};

}  // namespace ostraka::router
