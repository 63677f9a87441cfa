// What runs each command.
#pragma once

#include "gateway/resp/command/job.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/command/plan.h"

namespace ostraka::gateway::resp {

// At least one is set, except for containers and for the commands that the connection itself
// carries out (MULTI, EXEC, DISCARD).
struct Handler {
  EncodeFunction encode = nullptr;  // one call; inside MULTI whenever it is set
  LocalFunction local = nullptr;
  JobFactory job = nullptr;  // outside MULTI; goes before encode and local
  // Whether `encode` is enough this time.
  bool (*needs_no_job)(const ServerContext&, Arguments) = nullptr;
  // Whether nothing may come between the steps that it takes this time, or would take in MULTI: it
  // is carried out where its shard is led (encode_at_leader), and so is a transaction with it.
  bool (*needs_atomic_steps)(Arguments, bool in_transaction) = nullptr;
  // Inside MULTI: EXEC has to read before it can write (computed_exec job).
  bool is_computed = false;
  // Outside MULTI: waits until `encode` finds something (blocked.h).
  bool blocks = false;
  // The same, if not always.
  bool (*blocks_with)(Arguments) = nullptr;
  // A local command that others can see: not before everything in front of it is done.
  bool in_turn = false;
  // The same, and nothing behind it begins before it is done.
  bool is_barrier = false;
};

[[nodiscard]] const Handler& handler_of(CommandId id);

}  // namespace ostraka::gateway::resp
