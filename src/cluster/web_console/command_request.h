// Reads and checks a request to POST /console/command?db=N, whose body is Redis commands in RESP.
//
// Permissions are left to the Redis front end. This file refuses what cannot work on a connection
// that lives for one request, and keeps a viewer from changing anything.
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "codec/http/http.h"

#include <cstddef>
#include <string>
#include <vector>

namespace ostraka::web_console {

inline constexpr std::size_t kCommandsPerRequestMax = 256;

struct RedisLogin {
  std::string user = {};  // empty: the default user
  std::string password = {};
  bool is_given = false;
};

struct CommandRequest {
  std::vector<std::string> setup = {};  // AUTH and SELECT in RESP; each must succeed first
  std::string commands = {};            // in RESP, followed by QUIT
};

// The credentials in the Authorization header.
[[nodiscard]] RedisLogin login_of(const codec::HttpRequest& request);

// Errors: invalid_argument, too_large, permission_denied.
[[nodiscard]] base::Result<CommandRequest> read_command_request(const codec::HttpRequest& request,
                                                                bool is_read_only);

}  // namespace ostraka::web_console
