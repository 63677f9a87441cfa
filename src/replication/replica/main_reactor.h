// The node's main reactor, as a replica on another reactor sees it (docs/design/0044).
//
// Threads: called on the replica's reactor. Calls run in order, after the results that the replica
// has reported before. They are dropped if the node is destroyed first.
#pragma once

#include "port/executor.h"

namespace ostraka::replica {

class MainReactor {
 public:
  MainReactor() = default;
  MainReactor(const MainReactor&) = delete;
  MainReactor& operator=(const MainReactor&) = delete;
  virtual ~MainReactor() = default;

  // `call` must not use the replica.
  virtual void post(port::Closure call) = 0;
  // `call` runs while the other reactors are stopped, so it may use the replica and the node.
  virtual void post_exclusive(port::Closure call) = 0;
};

}  // namespace ostraka::replica
