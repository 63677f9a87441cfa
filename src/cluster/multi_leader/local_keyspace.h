// Commands to the local shards of a multi-leader keyspace.
//
// Each task waits at least once, and does not retry. Threads: one reactor. It outlives its tasks.
#pragma once

#include "base/result.h"
#include "codec/multi_leader/steps.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "routing/router/router.h"

#include <string>

namespace ostraka::multi_leader {

class LocalKeyspace {
 public:
  // The references outlive this object.
  LocalKeyspace(port::Executor& executor, router::Router& router, model::KeyspaceId id)
      : executor_(executor), router_(router), id_(id) {}

  [[nodiscard]] model::KeyspaceId id() const { return id_; }
  [[nodiscard]] codec::Timestamp log_time() const;

  // A command that is refused as a whole gives an error.
  port::Task<base::Result<std::string>> call(codec::CommandBuilder command) const;
  // Sets the step's keyspace and position.
  port::Task<base::Result<codec::CellPage>> scan(std::string position,
                                                 codec::ScanCellsStep step) const;
  // Combines the status of all shards: the earliest `resolved`, and the latest other timestamps.
  port::Task<base::Result<codec::CellPage>> read_status() const;

 private:
  port::Executor& executor_;
  router::Router& router_;
  const model::KeyspaceId id_;
};

}  // namespace ostraka::multi_leader
