// A script called in an unsharded database, wrapped on its way to the meta shard so that it can be
// rerun if it turns out to need other shards.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "routing/router/router.h"

#include <functional>
#include <utility>

namespace ostraka::router {

struct MetaShardScript final : Call {
  using OnResults = std::move_only_function<void(const base::Result<base::ByteView>&)>;

  void take_over(const Call& call, OnResults on_results) {
    command = call.command;
    read_only = call.read_only;
    consistency = call.consistency;
    deadline = call.deadline;
    done = std::move(on_results);
  }
  // The callback may destroy this object.
  void complete(const base::Result<base::ByteView>& results) override {
    command = {};
    std::exchange(done, nullptr)(results);
  }

  OnResults done;
};

}  // namespace ostraka::router
