// The read by which any node asks a leader to end the script that it is running. Answer: integer 1
// when there was one. It is a note, so a leader that does not know it answers with no bytes.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "model/ids.h"

#include <cstdint>

namespace ostraka::codec {

inline constexpr std::uint32_t kNoteStopsScript = 1;

// To the leader of the keyspace's shard.
[[nodiscard]] constexpr Operation script_stop(model::KeyspaceId keyspace) {
  return {.code = OpCode::note, .keyspace = keyspace, .flags = kNoteStopsScript};
}

[[nodiscard]] inline bool is_script_stop(base::ByteView command) {
  if (!is_only(command, OpCode::note)) [[likely]] {
    return false;
  }
  Operation note;
  return CommandReader(command).next(note).value_or(false) && note.flags == kNoteStopsScript;
}

}  // namespace ostraka::codec
