// The failover lock of one pair, as keys in the etcd keyspace of a third cluster.
//
// Each node of the primary holds the lock through a leased key of its own. A persistent key, the
// state, says which term may hold the lock and whether the standby may take it. The state only
// advances, by compare-and-set, so a late request of a deposed leader has no effect.
//
// Format: docs/formats/standby.md. One call at a time. Errors, cancellation and threads: as
// EtcdClient.
#pragma once

#include "base/result.h"
#include "cluster/standby/lock/etcd_client.h"
#include "cluster/standby/pairing.h"
#include "port/task/task.h"

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::standby {

enum class LockPhase : std::uint8_t {
  starting,  // written by the primary
  ready,     // the standby reaches the same lock, and may write it
  armed,     // the standby has every acknowledged write, and may take the lock when it is free
  closed,    // the primary is about to end this epoch of the mode
  taken,     // the standby is being promoted; no node of this term may hold the lock again
};

struct LockState {
  std::uint64_t term = 0;
  std::uint64_t epoch = 0;  // Pairing::sync_epoch
  LockPhase phase = LockPhase::starting;
  friend auto operator<=>(const LockState&, const LockState&) = default;

  [[nodiscard]] static LockState of(const Pairing& pairing, LockPhase phase) {
    return {.term = pairing.pair.term, .epoch = pairing.sync_epoch, .phase = phase};
  }
  // Whether another cluster has replaced the primary of that term.
  [[nodiscard]] bool supersedes(std::uint64_t primary_term) const {
    return term > primary_term || (term == primary_term && phase == LockPhase::taken);
  }
};

[[nodiscard]] std::string to_text(const LockState& state);
// Errors: malformed.
[[nodiscard]] base::Result<LockState> parse_lock_state(std::string_view text);

// The lock at one revision.
struct LockView {
  std::optional<LockState> state = {};
  std::int64_t revision = 0;  // of the state's last change; 0 if there is no state
  std::int64_t holders = 0;   // of this term
};

class LockStore {
 public:
  // The pairing must have a lock.
  LockStore(const HttpPorts& ports, const Options& options, const Pairing& pairing);

  // Whether a store for this pairing would be the same.
  [[nodiscard]] bool serves(const Pairing& pairing) const {
    return pairing.pair == pair_ && pairing.lock == lock_;
  }
  [[nodiscard]] base::Duration ttl() const;
  [[nodiscard]] EtcdClient& client() { return client_; }

  // A linearizable read. With a lease, it counts only the holder that has this lease.
  port::Task<base::Result<LockView>> read(std::optional<std::int64_t> lease);
  // These three give false if the state has changed since `seen`.
  port::Task<base::Result<bool>> advance(const LockView& seen, const LockState& state);
  port::Task<base::Result<bool>> add_holder(const LockView& seen, std::int64_t lease,
                                            std::string name);
  // Also gives false if the lock has a holder. `seen` must have a state.
  port::Task<base::Result<bool>> take_if_free(const LockView& seen);

 private:
  [[nodiscard]] etcd::TxnRequest put_if_unchanged(const LockView& seen, etcd::PutRequest put) const;
  port::Task<base::Result<bool>> run(etcd::TxnRequest request);

  const PairId pair_;
  const FailoverLock lock_;
  const std::string state_key_;
  const std::string holders_begin_;
  const std::string holders_end_;
  EtcdClient client_;
};

}  // namespace ostraka::standby
