// A node's settings for standby replication. Secrets are kept on each node, like its users, and
// never in replicated state. Threads: values.
#pragma once

#include <string>

namespace ostraka::standby {

struct Options {
  // The Redis user as which this node logs in to the paired cluster. An empty password: no login.
  std::string user = "default";
  std::string password = {};
  // The etcd user for the failover lock. Empty: no login.
  std::string lock_user = {};
  std::string lock_password = {};
};

}  // namespace ostraka::standby
