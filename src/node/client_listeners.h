// Opens a client-facing server's plaintext and TLS listeners.
#pragma once

#include "base/assert.h"
#include "base/result.h"
#include "node/environment.h"

#include <string>

namespace ostraka::node {

// An empty address opens no listener. `secure_at` receives the address of the TLS listener.
template <class Server>
[[nodiscard]] base::Status listen_for_clients(const Environment& environment, Server& server,
                                              const std::string& plain, const std::string& secure,
                                              std::string& secure_at) {
  if (!plain.empty()) {
    OSTRAKA_TRY(server.start(plain));
  }
  if (!secure.empty()) {
    OSTRAKA_ASSERT(environment.secure_network != nullptr,
                   "a TLS listener needs TLS to be configured");
    OSTRAKA_ASSIGN(secure_at, server.listen(*environment.secure_network, secure));
  }
  return {};
}

}  // namespace ostraka::node
