// The handler table: how each command is executed.
#pragma once

#include "gateway/resp/command/job.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/command/plan.h"

namespace ostraka::gateway::resp {

// At least one function is set, except for container commands and for MULTI, EXEC and DISCARD,
// which the connection handles itself.
struct Handler {
  EncodeFunction encode = nullptr;  // one call; always used inside MULTI if set
  LocalFunction local = nullptr;
  JobFunction job = nullptr;  // outside MULTI; takes precedence over encode and local
  // Whether `encode` is sufficient for these arguments.
  bool (*needs_no_job)(const ServerContext&, Arguments) = nullptr;
  // Whether the command's steps must be atomic for these arguments. If so, the command runs on the
  // shard's leader (encode_at_leader), and so does a transaction that contains it.
  bool (*needs_atomic_steps)(Arguments, bool in_transaction) = nullptr;
  // Inside MULTI, EXEC must read before it can write (run_computed_exec).
  bool is_computed = false;
  // Outside MULTI, the command blocks until `encode` finds an element (blocking/blocked_command.h).
  bool blocks = false;
  // Like `blocks`, but depends on the arguments.
  bool (*blocks_with)(Arguments) = nullptr;
  // A local command with effects that other clients can see. It waits for all earlier commands.
  bool in_turn = false;
  // Like `in_turn`; in addition, later commands wait for this command.
  bool is_barrier = false;
};

[[nodiscard]] const Handler& handler_of(CommandId id);

}  // namespace ostraka::gateway::resp
