// The calls of this node that wait for a lock or for leadership.
//
// A contender puts its key, and waits until no older key of the name is left. Each watches only its
// predecessor, so a release wakes one contender.
//
// Invariant: success is reported only after a linearizable read in which the contender's key exists
// and is the oldest.
// Failures:
// - The client cancels, or the wait fails: the key is removed, so that it does not block the
//   contenders behind it for as long as its lease lives.
// - The client tries again on another node before that removal: every attempt writes the key, and
//   the removal applies only to the revision that its own attempt wrote. It therefore cannot take
//   away a lock that the later attempt has acquired.
// - The abandoned attempt writes the key last: an attempt that found the key removes it only while
//   an older key exists, because until then no attempt can have acquired the lock.
// - The lease expires: the key disappears, and the wait fails.
// - The caller loses its permissions or its password: the wait fails.
// - The shard has no leader: the wait continues.
// - This node crashes, the outcome of the put is unknown, or the response is lost: the key stays
//   until the client unlocks it or its lease ends.
//
// Threads: one reactor. This object outlives the handles.
#pragma once

#include "codec/etcd/command.h"
#include "codec/etcd/messages.h"
#include "gateway/etcd/call/command_task.h"
#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/pending.h"
#include "port/task/task.h"
#include "port/task/task_group.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace ostraka::gateway::etcd_api {

struct Bid {
  etcd::Caller caller;
  std::string name;
  std::int64_t lease = 0;  // 0: a new lease of 60 seconds, as in etcd
  std::string value = {};
};

struct Ownership {
  etcd::ResponseHeader header;
  std::string key;
  std::int64_t create_revision = 0;  // the fencing token
  std::int64_t lease = 0;
};

class Contenders {
 public:
  using OnDecided = std::move_only_function<void(CallResult<Ownership>)>;

  explicit Contenders(Context& context) : context_(context) {}

  // Calls `on_decided` once, in a later turn. Destroying the handle before that withdraws the bid.
  [[nodiscard]] Pending contend(Bid bid, OnDecided on_decided);

 private:
  struct Contender;
  class Handle;

  port::Task<CallResult<Ownership>> acquire(Bid bid, std::shared_ptr<Contender> contender);

  Context& context_;
  // A contender's tasks outlive its call until its key is removed.
  port::TaskGroup tasks_{context_.executor};
};

}  // namespace ostraka::gateway::etcd_api
