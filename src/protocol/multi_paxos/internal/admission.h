// Validates peer messages before the engine acts on them. Authentication proves who sent a message,
// not that the message is valid.
//
// These checks are stateless and reject only what no correct peer sends; checks that depend on the
// node's state are in the handlers. Afterwards, arithmetic on terms and indices cannot overflow.
// Threads: pure functions.
#pragma once

#include "protocol/core/event.h"
#include "protocol/core/message.h"

namespace ostraka::protocol::multi_paxos {

// False for a ballot that no proposer can have reached.
[[nodiscard]] bool is_possible_ballot(model::Term ballot);
[[nodiscard]] bool is_well_formed(const Message& message);
[[nodiscard]] bool is_well_formed(const SnapshotReceived& event);

}  // namespace ostraka::protocol::multi_paxos
