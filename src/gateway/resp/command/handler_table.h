// Builds the handler table (handlers.cc) at compile time.
#pragma once

#include "gateway/resp/command/handlers.h"

#include <array>
#include <cstddef>

namespace ostraka::gateway::resp {

using Handlers = std::array<Handler, kCommandCount>;

class HandlerTable {
 public:
  constexpr void encode(CommandId id, EncodeFunction function) { at(id).encode = function; }
  constexpr void local(CommandId id, LocalFunction function) { at(id).local = function; }
  constexpr void job(CommandId id, JobFunction function) { at(id).job = function; }
  constexpr void job_unless(CommandId id, bool (*needs_no_job)(const ServerContext&, Arguments)) {
    at(id).needs_no_job = needs_no_job;
  }
  constexpr void at_leader_if(CommandId id, bool (*function)(Arguments, bool)) {
    at(id).needs_atomic_steps = function;
  }
  constexpr void computed(CommandId id) { at(id).is_computed = true; }
  constexpr void blocking(CommandId id, EncodeFunction function) {
    at(id).encode = function;
    at(id).blocks = true;
  }
  constexpr void blocking_with(CommandId id, EncodeFunction function, bool (*blocks)(Arguments)) {
    blocking(id, function);
    at(id).blocks_with = blocks;
  }
  constexpr void local_in_turn(CommandId id, LocalFunction function) {
    local(id, function);
    at(id).in_turn = true;
  }
  constexpr void local_alone(CommandId id, LocalFunction function) {
    local_in_turn(id, function);
    at(id).is_barrier = true;
  }
  // Takes effect only if the connection postpones the command.
  constexpr void is_barrier(CommandId id) { at(id).is_barrier = true; }
  [[nodiscard]] constexpr const Handlers& handlers() const { return handlers_; }

 private:
  constexpr Handler& at(CommandId id) { return handlers_[static_cast<std::size_t>(id)]; }
  Handlers handlers_{};
};

}  // namespace ostraka::gateway::resp
