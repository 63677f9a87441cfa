// Stateless validation of ZAB messages (protocol/core/admission.h): the fields that each message
// kind must and must not carry. Threads: pure functions.
#pragma once

#include "protocol/core/message.h"

namespace ostraka::protocol::zab {

[[nodiscard]] bool is_well_formed(const Message& message);

}  // namespace ostraka::protocol::zab
