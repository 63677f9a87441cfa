// The read with which any node asks a leader to kill its running script. The result is integer 1 if
// there was a script. It is encoded as a `note`, so an older leader returns empty bytes.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "model/ids.h"

#include <cstdint>

namespace ostraka::codec {

inline constexpr std::uint32_t kNoteStopsScript = 1;

// Routed to the leader of the keyspace's shard.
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
