// The link to the paired cluster over its Redis port: AUTH, then OSTRAKA.STANDBY. The sites of
// multi-leader keyspaces use it with another command.
//
// Each call in flight has a connection of its own, so a long poll or a large reply delays no other
// call. Idle connections are reused. Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/link/link.h"
#include "cluster/link/login.h"
#include "port/executor.h"
#include "port/network.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

namespace ostraka::link {

// A request whose first byte is at least this is a control request. All others carry data.
inline constexpr std::uint8_t kControlKindFirst = 32;
// Calls in flight. A further call fails with `busy`. Data calls cannot crowd out control calls.
inline constexpr std::size_t kDataCallsMax = 32;
inline constexpr std::size_t kControlCallsMax = 8;
// A longer reply fails with too_large. It has room for a value of 512 MiB and the rest of its page.
inline constexpr std::size_t kLinkReplyBytesMax = std::size_t{640} << 20;
// A data call outlasts its deadline while its reply keeps arriving with shorter pauses than this.
// Otherwise a large value could never cross a slow network.
inline constexpr base::Duration kLinkReplyPauseMax = base::Duration::seconds(5);

// All arguments outlive the link. `login` is read at each login, so that a reloaded password
// applies to new connections. The link may be destroyed from within one of its callbacks.
[[nodiscard]] std::unique_ptr<Link> make_resp_link(port::Executor& executor, port::Network& network,
                                                   const Login& login,
                                                   std::string_view command = "OSTRAKA.STANDBY");

}  // namespace ostraka::link
