// Matches TLS certificates to members.
//
// A certificate with a member's name among its subject alternative names belongs to that member. A
// certificate with no member's name belongs to any member whose host it lists. A node therefore
// cannot impersonate another with a certificate issued to its own name, even on the same machine,
// and host-only certificates still work.
//
// Threads: pure functions.
#pragma once

#include "model/membership.h"

#include <span>
#include <string>

namespace ostraka::peer::internal {

// Why these names do not identify `member`; empty if they do.
[[nodiscard]] std::string certificate_error(std::span<const std::string> names,
                                            const model::Member& member,
                                            std::span<const model::Member> all);

}  // namespace ostraka::peer::internal
