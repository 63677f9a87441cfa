// A node with a copy of an appointed shard. When that holds writes which a takeover has lost, it is
// deleted and an empty one takes its place, as in the product.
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
