// Validates peer messages before the engine acts on them. Authentication proves who sent a message,
// not that the message is valid.
//
// These checks are stateless and reject only what no correct peer sends; checks that depend on the
// node's state are in the handlers. Afterwards, arithmetic on terms and indices cannot overflow.
// Threads: pure functions.
#pragma once

#include "protocol/core/message.h"

namespace ostraka::protocol::raft {

[[nodiscard]] bool is_well_formed(const Message& message);

}  // namespace ostraka::protocol::raft
