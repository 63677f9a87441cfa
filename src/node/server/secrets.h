// Reads a node's secrets from the files that its settings name.
//
// Threads: none. Blocking: reads small files.
#pragma once

#include "base/result.h"
#include "node/server/flags.h"

#include <string>
#include <vector>

namespace ostraka::server {

struct Secrets {
  std::string password;  // for clients; empty: no password is required
  std::string peer;      // shared by the nodes; empty: none
  std::string users;     // the text of --aclfile; empty: none is given
  std::vector<std::string> warnings;
  std::string standby_password = {};  // at the paired cluster; empty: no login
  std::string lock_password = {};     // likewise at the failover lock
};

// A warning if the secret from this file begins or ends with white space; otherwise empty. The
// white space stays part of the secret, because clients and other nodes may already rely on it.
[[nodiscard]] std::string white_space_warning(const char* flag, const std::string& path,
                                              const std::string& secret);

// Reads the single line of the file that `flag` (without dashes) names. Errors: invalid_argument;
// the context names the flag, the file and the problem.
[[nodiscard]] base::Result<std::string> read_password(const char* flag, const std::string& path);
[[nodiscard]] base::Result<Secrets> read_secrets(const Settings& settings);

}  // namespace ostraka::server
