// The accounts of a node's keyspaces. An account is named by its database number, which stays the
// same when a keyspace is copied into new shards.
//
// Threads: one reactor. It outlives the gateways that use it.
#pragma once

#include "gateway/admission/keyspace_account.h"
#include "port/executor.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

namespace ostraka::gateway {

class Admission {
 public:
  // `turn_began` says when the executor last woke up. Without it there are no time slices.
  Admission(port::Executor& executor, std::function<base::Instant()> turn_began);

  [[nodiscard]] port::Executor& executor() const { return executor_; }
  // Creates the account if necessary.
  [[nodiscard]] KeyspaceAccount& account(std::uint32_t database);
  [[nodiscard]] const std::map<std::uint32_t, KeyspaceAccount>& accounts() const {
    return accounts_;
  }
  // For commands that use no keyspace. It has no limits, and is not reported.
  [[nodiscard]] KeyspaceAccount& no_keyspace() { return no_keyspace_; }
  // False only if no account is regulated.
  [[nodiscard]] bool may_regulate() const { return has_rate_limits_ || is_contended_; }
  [[nodiscard]] bool has_active_keyspaces() const { return !active_.empty(); }

  void configure(std::uint32_t database, const model::KeyspaceLimits& limits, bool is_full);
  // The keyspace was dropped. Its number may be used again.
  void reset(std::uint32_t database);
  // Call about twice a second. `busy` has the databases that serve clients of any node.
  void tick(std::vector<std::uint32_t> busy);

  // The reactor's time since the last command ended, or since it woke up, but at most `took`. Each
  // interval is charged to one command; otherwise every command of a pipeline would be charged the
  // time of the whole pipeline.
  [[nodiscard]] base::Duration take_cpu_time(base::Instant now, base::Duration took) {
    base::Instant counted = std::exchange(counted_until_, now);
    if (turn_began_) {
      counted = std::max(counted, turn_began_());
    }
    return std::clamp(now - counted, base::Duration(), took);
  }

 private:
  friend class KeyspaceAccount;

  struct Admitted {
    KeyspaceAccount* account = nullptr;
    base::Instant at;
  };

  [[nodiscard]] std::optional<base::Instant> turn_began() const;
  void on_active(KeyspaceAccount& account);
  void divide_shares();
  // Slowing only these keyspaces makes the shares converge, and spares those that merely suffer.
  [[nodiscard]] bool is_among_heaviest(const KeyspaceAccount& account) const;

  port::Executor& executor_;
  const std::function<base::Instant()> turn_began_;
  std::map<std::uint32_t, KeyspaceAccount> accounts_;
  KeyspaceAccount no_keyspace_;
  std::vector<KeyspaceAccount*> active_;  // used by clients of this node
  std::vector<std::uint32_t> busy_;
  bool is_contended_ = false;
  bool has_rate_limits_ = false;
  Admitted last_admitted_;
  base::Instant counted_until_;
};

}  // namespace ostraka::gateway
