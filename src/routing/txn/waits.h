// What the tasks of the transaction layer wait for. Each function starts its work at once.
//
// These tasks wait only for router::AsyncCalls, and never for port::delay() or a ShardClient: when
// the router stops, it runs its calls to their end, so that every command gets its reply.
// Threads: one reactor.
#pragma once

#include "port/task/wait.h"
#include "routing/txn/commit/round.h"
#include "routing/txn/coordinator.h"

#include <utility>

namespace ostraka::txn {

// The task keeps alive the bytes that the operations point to.
inline port::Completion<RoundOutcome> run_round(Coordinator& coordinator, RoundRequest request) {
  return port::completion<RoundOutcome>(
      [&](auto done) { run_round(coordinator, std::move(request), std::move(done)); });
}

inline port::Completion<router::Answer> write_to_meta_shard(Coordinator& coordinator,
                                                            codec::CommandBuilder command,
                                                            base::Instant deadline) {
  return port::completion<router::Answer>([&](auto done) {
    coordinator.async_calls.ask({.shard = model::kMetaShard,
                                 .command = base::Buffer::take(command.take()),
                                 .deadline = deadline},
                                std::move(done));
  });
}

inline port::Completion<> back_off(Coordinator& coordinator, unsigned earlier_pauses) {
  return port::completion([&](auto done) {
    coordinator.async_calls.after(router::AsyncCalls::backoff_after_moves(earlier_pauses),
                                  std::move(done));
  });
}

}  // namespace ostraka::txn
