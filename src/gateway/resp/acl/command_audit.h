// Writes the events of the Redis port to the audit log.
#pragma once

#include "gateway/auth/audit.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/server/server_context.h"

namespace ostraka::gateway::resp {

// Adds the protocol and the client's address. Does nothing if there is no audit log.
void audit_event(const ServerContext& server, const ClientState& client, auth::AuditEvent event);

// Records an accepted command if it changes settings, ends other clients, or deletes or copies a
// whole database. ACL SETUSER and DELUSER record themselves, with their outcome.
void audit_command(const ServerContext& server, const ClientState& client, const CommandSpec& spec,
                   Arguments args);

}  // namespace ostraka::gateway::resp
