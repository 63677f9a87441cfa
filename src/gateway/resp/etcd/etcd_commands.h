// The Redis commands of a connection that has selected an etcd keyspace (docs/etcd/redis.md).
//
// Each command is a job that sends etcd commands as the connection's user. At most one of them
// changes keys, so a Redis command is at most one revision. Threads: the server's reactor.
#pragma once

#include "codec/resp/resp_writer.h"
#include "gateway/resp/command/job.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/command_table.h"

#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

inline constexpr std::string_view kNoEtcdTransaction =
    "ERR an etcd keyspace takes no part in MULTI, transactions, scripts, COPY, MOVE or SWAPDB: use "
    "Txn of the etcd API";

// Whether the command does not use the selected keyspace, and so runs as in any other database.
[[nodiscard]] bool runs_beside_etcd(const CommandSpec& spec);
// For every other command: the error reply, or an empty string if its job can run it.
[[nodiscard]] std::string etcd_refusal(const ServerContext& server, const ClientState& client,
                                       const CommandSpec& spec);
// Null if the command has no translation.
[[nodiscard]] JobFunction etcd_job_of(CommandId id);

// Answers OSTRAKA.LEASE, OSTRAKA.LOCK and related commands in other databases.
void refuse_outside_etcd(LocalContext& context, Arguments args, codec::RespWriter& reply);

}  // namespace ostraka::gateway::resp
