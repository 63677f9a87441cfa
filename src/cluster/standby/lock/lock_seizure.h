// Takes the failover lock for a manual promotion, even while the primary holds it, and waits until
// the primary's nodes have noticed. They do so at their next renewal.
//
// Threads: one reactor. `done` runs in a later turn, and must destroy the seizure. Destruction runs
// no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/standby/lock/lock_store.h"
#include "cluster/standby/pairing.h"
#include "port/executor.h"

#include <functional>
#include <memory>

namespace ostraka::standby {

inline constexpr base::Duration kLockSeizureTime = base::Duration::seconds(3);

class LockSeizure {
 public:
  // Success means that no node of the primary serves clients. Errors, after kLockSeizureTime: those
  // of LockStore; busy (the lock is taken, but a lease has not ended yet).
  using OnDone = std::move_only_function<void(base::Status)>;

  LockSeizure(const HttpPorts& ports, const Options& options, const Pairing& pairing, OnDone done);

 private:
  void read();
  void on_view(const LockView& view);
  void repeat(base::Error obstacle);

  port::Executor& executor_;
  LockStore store_;
  const LockState taken_;
  OnDone done_;
  base::Error obstacle_{base::ErrorCode::deadline_exceeded, "the lock's server"};
  std::unique_ptr<port::Timer> pause_timer_;
  std::unique_ptr<port::Timer> deadline_timer_;
};

}  // namespace ostraka::standby
