// The commands that cover or ask the whole cluster (cluster_link.h).
//
// Threads: the server's reactor.
#pragma once

#include "gateway/resp/cluster_link.h"
#include "gateway/resp/command/job.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

// A transaction with scripts cannot wait for the other nodes.
inline constexpr std::string_view kNotBesideScripts =
    "it covers all nodes, so it cannot run in a transaction with scripts";

// Whether this use of the command involves other nodes, so that it must run as a job.
[[nodiscard]] bool spans_cluster(const ServerContext& server, CommandId id, Arguments args);
// Runs such a command for EXEC, and returns its encoded reply.
port::Task<std::string> answer_across_cluster(JobContext* job, CommandId id, Arguments args);

// Before SELECT reports a database as unknown, it asks the cluster. Otherwise the commands that are
// pipelined after it would run in the previous database, although the new one exists.
[[nodiscard]] bool is_select_local(const ServerContext& server, Arguments args);
JobTask<> run_select(JobContext* job, Arguments args);

// client_control_commands.cc: CLIENT KILL, PAUSE and UNPAUSE.
[[nodiscard]] bool is_client_control_local(const ServerContext& server, Arguments args);
JobTask<> run_client_control(JobContext* job, Arguments args);
// See Server::finish_writes(). The job of `caller`, which may be null, is the pause itself.
port::Task<bool> await_earlier_writes(ServerContext* server, base::Instant paused_at,
                                      const ClientState* caller);
// For a command from another address. Returns the number of clients killed.
std::uint64_t control_local_clients(ServerContext& server, Arguments args);

// config_commands.cc
// Whether CONFIG SET stores this setting for the whole cluster.
[[nodiscard]] bool is_stored_setting(const ServerContext& server, base::ByteView name);
// Requires a valid value of such a setting.
void add_parameter(base::ByteView name, base::ByteView value, Parameters& parameters);
void apply_stored_parameters(ServerContext& server, const Parameters& parameters);

}  // namespace ostraka::gateway::resp
