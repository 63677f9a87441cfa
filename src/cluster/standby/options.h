// A node's settings for standby replication. Secrets are kept on each node, like its users, and
// never in replicated state. Threads: values.
#pragma once

#include "cluster/link/login.h"

#include <string>

namespace ostraka::standby {

struct Options {
  link::Login login = {};  // at the paired cluster and at other sites
  // The etcd user for the failover lock. Empty: no login.
  std::string lock_user = {};
  std::string lock_password = {};
};

}  // namespace ostraka::standby
