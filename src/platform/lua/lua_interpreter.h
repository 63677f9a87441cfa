// A sandboxed Lua 5.1 interpreter with the libraries, functions and error texts of Redis 7.0. A
// script cannot leave the sandbox or leave state behind for later scripts.
//
// Threads: one reactor. The limits are in Options. A long script is preempted
// (port::ScriptRun::advance) after a number of steps, not by time, so that simulations are
// deterministic.
#pragma once

#include "base/bytes.h"
#include "port/interpreter.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

namespace ostraka::script {

struct Options {
  // Memory that one script may use beyond what earlier scripts left cached. Lower: scripts over
  // large collections fail.
  std::size_t memory_bytes_max = std::size_t{64} << 20;
  // The size of a script's encoded reply.
  std::size_t answer_bytes_max = std::size_t{64} << 20;
  // Lua instructions between two pauses; about a millisecond. Higher: reads and heartbeats wait
  // longer for a script. Lower: long scripts take more turns.
  std::uint32_t steps_per_turn = 100'000;
  // Size of the compiled script cache. Lower: more recompilation. Higher: more memory.
  std::size_t compiled_max = 1000;
  std::size_t compiled_text_bytes_max = std::size_t{8} << 20;
  // Receives redis.log(): a level from 0 (debug) to 3 (warning) and a printable line. May be unset.
  std::function<void(int level, base::ByteView line)> log = {};
};

[[nodiscard]] std::unique_ptr<port::Interpreter> make_lua_interpreter(Options options = {});

}  // namespace ostraka::script
