// Tells the primary how far the standby has applied its changes (source/confirmation.h).
//
// Threads: one reactor. Destruction runs no callbacks.
#pragma once

#include "base/time.h"
#include "cluster/link/link.h"
#include "cluster/standby/progress.h"
#include "cluster/standby/source/messages.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "port/task/task_group.h"

#include <memory>
#include <optional>

namespace ostraka::standby {

// What a standby with this record may confirm.
[[nodiscard]] ConfirmRequest confirmation_for(const Progress& progress);

class Confirmer {
 public:
  Confirmer(port::Executor& executor, link::Link& link);

  // `is_awaited`: the primary holds replies until they are confirmed, so send it at once.
  void update(const Progress& progress, bool is_awaited);

 private:
  void schedule();
  port::Task<> send();

  port::Executor& executor_;
  link::Link& link_;
  PairId pair_;
  ConfirmRequest current_;
  std::optional<ConfirmRequest> stored_;
  bool is_awaited_ = false;
  std::optional<base::Instant> sent_at_;
  base::Duration pause_;  // after a failure
  std::unique_ptr<port::Timer> timer_;
  port::TaskGroup sending_{executor_};
};

}  // namespace ostraka::standby
