// The value of --endpoint: addresses or URLs, separated by commas.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::client {

enum class PortKind : std::uint8_t { redis, http };

struct ListedEndpoint {
  std::string address;
  std::optional<bool> uses_tls = {};  // by the scheme; nothing for HOST:PORT
  std::string user = {};              // from a URL
  std::string password = {};
};

// Returns the entries that may be ports of this kind, in order and at least one. URLs of the other
// kind are skipped, so that one list can serve all commands. Errors: invalid_argument; the text
// begins with `flag` and never contains a password.
[[nodiscard]] base::Result<std::vector<ListedEndpoint>> parse_endpoints(std::string_view list,
                                                                        PortKind kind,
                                                                        std::string_view flag);

}  // namespace ostraka::client
