// A node with a copy of an appointed shard. When that holds writes which a takeover has lost, it is
// deleted and an empty one takes its place, as in the product.
//
// Threads: none.
#pragma once

#include "lab/core/process.h"
#include "lab/protocols/engine/node_process.h"

#include <memory>

namespace ostraka::lab::appointed {

class CopyProcess final : public Process {
 public:
  CopyProcess(const Birth& birth, engine::NodeProcess::Options options);
  void step(const Event& event, Effects& effects) override;

 private:
  void open(const Birth& birth);

  ProcessId self_;
  engine::NodeProcess::Options options_;
  std::unique_ptr<engine::NodeProcess> copy_;
};

}  // namespace ostraka::lab::appointed
