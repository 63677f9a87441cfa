// What this node tells the one that looks for the rest of a lost shard: how far its own copies are;
// and that one of them goes on as another shard.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "store/store.h"

#include <cstdint>
#include <functional>
#include <string>

namespace ostraka::cluster {

class RecoveryResponder {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;

  RecoveryResponder(store::Store& store, model::NodeId self) : store_(store), self_(self) {}

  // {"shards":[…]} is answered with what there is of them, and {"shard":…,"successor":…} makes the
  // copy go on.
  void answer(const std::string& body, OnReply on_reply);

 private:
  void recover_locally(std::uint64_t shard, std::uint64_t successor, OnReply on_reply);

  store::Store& store_;
  model::NodeId self_;
};

}  // namespace ostraka::cluster
