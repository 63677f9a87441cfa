// The guard against serving other machines without authentication. --insecure switches it off.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "node/server/flags.h"

#include <string>
#include <vector>

namespace ostraka::server {

// Checks only the settings. With --aclfile, it leaves the Redis addresses to check_users(). Errors:
// invalid_argument.
[[nodiscard]] base::Status check_exposure(const Settings& settings);

// Checks the text of --aclfile before it takes effect, at startup and on reload. Returns warnings
// for the log. Errors: invalid_argument if a line is invalid, or if a client on another machine
// could run commands without knowing a secret.
[[nodiscard]] base::Result<std::vector<std::string>> check_users(const Settings& settings,
                                                                 const std::string& acl_text);

}  // namespace ostraka::server
