// Whose certificate it is, when connections between nodes are encrypted.
//
// One that has the name of a member among its alternative names is that member's. One that has no
// member's name is that of whoever is reached at a host that it has. So a node cannot pass for
// another with a certificate of its own, even on one machine, and certificates for hosts alone do.
//
// Threads: pure functions.
#pragma once

#include "model/membership.h"

#include <span>
#include <string>

namespace ostraka::peer::internal {

// Why these names are not of `member`; empty when they are.
[[nodiscard]] std::string certificate_error(std::span<const std::string> names,
                                            const model::Member& member,
                                            std::span<const model::Member> all);

}  // namespace ostraka::peer::internal
