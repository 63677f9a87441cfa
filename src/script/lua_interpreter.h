// Lua 5.1 as Redis 7.0 offers it to scripts: the same libraries and functions, the same texts of
// errors, no way out of the sandbox and none to leave something behind.
//
// Threads: one reactor. Bounds: Options; a script that computes for long pauses by itself
// (port::ScriptRun::advance), counted in steps and not in time, so that simulations repeat.
#pragma once

#include "base/bytes.h"
#include "port/interpreter.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

namespace ostraka::script {

struct Options {
  // What a script may hold, besides what is kept from earlier ones. Lower: scripts over large
  // collections fail.
  std::size_t memory_bytes_max = std::size_t{64} << 20;
  // An answer, encoded.
  std::size_t answer_bytes_max = std::size_t{64} << 20;
  // Instructions of Lua between two pauses: about a millisecond. Higher: reads and heartbeats wait
  // longer behind a script; lower: long scripts take more turns.
  std::uint32_t steps_per_turn = 100'000;
  // Compiled scripts that are kept. Fewer: more are compiled again; more: more memory.
  std::size_t compiled_max = 1000;
  std::size_t compiled_text_bytes_max = std::size_t{8} << 20;
  // redis.log(): level 0 (debug) to 3 (warning) and one printable line. None: dropped.
  std::function<void(int level, base::ByteView line)> log = {};
};

[[nodiscard]] std::unique_ptr<port::Interpreter> make_lua_interpreter(Options options = {});

}  // namespace ostraka::script
