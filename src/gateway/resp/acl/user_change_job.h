// ACL SETUSER and ACL DELUSER, which change the users of the whole cluster.
#pragma once

#include "gateway/resp/command/job.h"

#include <string_view>

namespace ostraka::gateway::resp {

// The reply of a node whose users come from a file.
inline constexpr std::string_view kUsersAreInFile =
    "ERR users stand in the file of --aclfile: change it on every node, then send SIGHUP to "
    "ostraka";

// Whether commands can change the users that this server uses.
[[nodiscard]] bool has_cluster_users(const ServerContext& server);

JobTask<> run_user_change(JobContext* job, Arguments args);

}  // namespace ostraka::gateway::resp
