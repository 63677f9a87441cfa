// The router that a node gives its front ends. It refuses the calls that the cluster's role or the
// failover lock forbids, and in synchronous mode it holds the replies of writes.
//
// The shards' standby fences are what keeps a standby's data safe. The gate also covers keyspaces
// without a fence, and refuses before a call is forwarded. Calls that use only system keyspaces
// always pass. A held reply may complete after those of later calls, as the replies of different
// shards may; the front ends restore the order.
//
// While the policy is the default, a call costs one branch, and is not seen again.
// Threads: one reactor. Ownership: the parts outlive the gate, and the gate outlives its sessions.
#pragma once

#include "base/result.h"
#include "cluster/standby/sync/footprint.h"
#include "cluster/standby/sync/reply_holder.h"
#include "cluster/standby/sync/timestamp_query.h"
#include "model/directory.h"
#include "routing/router/router.h"

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <vector>

namespace ostraka::standby {

struct GatePolicy {
  model::ClusterRole role = model::ClusterRole::primary;
  std::vector<model::KeyspaceId> loading = {};  // as in Pairing
  bool holds_writes = false;
  std::uint64_t pair_id = 0;  // only if it holds writes
  bool needs_lock = false;
  // The node has just joined, and does not know the mode. All replies wait until it does.
  bool is_uncertain = false;
  friend bool operator==(const GatePolicy&, const GatePolicy&) = default;
};

class GatedCalls;

class Gate final : public router::Router {
 public:
  Gate(const LocalCluster& cluster, ReplyHolder& holder, std::function<bool()> holds_lock);

  void set_policy(GatePolicy policy);
  // Whether a call that was submitted under the default policy is still in flight. Its reply is
  // neither held nor checked against the lock.
  [[nodiscard]] bool has_unchecked_calls();
  // Why such a command may not start now. Errors: read_only, loading, lock_not_held.
  [[nodiscard]] base::Status check(Access access, base::ByteView command) const;
  [[nodiscard]] base::Status check(model::KeyspaceId keyspace, bool is_write) const;
  // For ClusterRouter::set_script_check(). A script that is called in a keyspace without a standby
  // has an empty footprint, until it writes to a followed keyspace. Errors: those of
  // ReplyHolder::admit(), and those of check() unless the cluster is a primary.
  [[nodiscard]] base::Status check_script_command(model::KeyspaceId called_in,
                                                  base::ByteView command);
  [[nodiscard]] bool lacks_lock() const { return policy_.needs_lock && !holds_lock_(); }
  [[nodiscard]] std::uint64_t refusals() const { return refusals_; }

  // --- Router ---
  [[nodiscard]] std::unique_ptr<router::Session> open_session() override;
  [[nodiscard]] std::unique_ptr<router::Session> open_ordered_session() override;
  [[nodiscard]] std::unique_ptr<router::Transaction> begin_transaction() override;
  [[nodiscard]] std::unique_ptr<router::Transaction> begin_pessimistic(
      const std::shared_ptr<router::TxnPriority>& txn_priority) override;
  [[nodiscard]] std::unique_ptr<router::Transaction> begin_snapshot(
      std::optional<base::WallTime> at, base::Duration time_max) override;
  [[nodiscard]] bool has_transactions() override { return router_.has_transactions(); }
  // A wakeup is only a hint, and the command that follows it passes the gate.
  void wait(router::Waiter& waiter) override { router_.wait(waiter); }
  void leave(router::Waiter& waiter) override { router_.leave(waiter); }
  [[nodiscard]] base::WallTime log_time_now() override { return router_.log_time_now(); }
  [[nodiscard]] bool refuse_write() override { return router_.refuse_write(); }
  [[nodiscard]] bool ready() const override { return router_.ready(); }
  [[nodiscard]] std::optional<router::Database> database(std::uint32_t number) const override {
    return router_.database(number);
  }
  [[nodiscard]] std::vector<std::uint32_t> created_databases() const override {
    return router_.created_databases();
  }
  // A checked call is replaced by a proxy without `only_shard`.
  [[nodiscard]] std::shared_ptr<const router::ShardBoundaries> boundaries(
      model::KeyspaceId keyspace) override {
    return is_open_ ? router_.boundaries(keyspace) : nullptr;
  }
  [[nodiscard]] bool knows_databases() const override { return router_.knows_databases(); }

 private:
  friend class GatedCalls;

  router::Router& router_;
  const LocalCluster& cluster_;
  ReplyHolder& holder_;
  const std::function<bool()> holds_lock_;
  GatePolicy policy_;
  bool is_open_ = true;  // the policy is the default
  std::list<GatedCalls*> sessions_;
  std::uint64_t refusals_ = 0;
  // Counts the writes of scripts outside their footprints. The router combines scripts into shared
  // transactions, so such a write is charged to all scripts in flight.
  std::uint64_t unforeseen_writes_ = 0;
};

}  // namespace ostraka::standby
