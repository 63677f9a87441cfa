// A node with a replica of a primary-backup shard. As in the product, a replica that has diverged
// after a failover is deleted and replaced by an empty replica.
//
// Threads: none.
#pragma once

#include "lab/core/process.h"
#include "lab/protocols/engine/node_process.h"

#include <memory>

namespace ostraka::lab::primary_backup_common {

class ReplicaProcess final : public Process {
 public:
  ReplicaProcess(const Birth& birth, engine::NodeProcess::Options options);
  void step(const Event& event, Effects& effects) override;

 private:
  void open(const Birth& birth);

  ProcessId self_;
  engine::NodeProcess::Options options_;
  std::unique_ptr<engine::NodeProcess> replica_;
};

}  // namespace ostraka::lab::primary_backup_common
