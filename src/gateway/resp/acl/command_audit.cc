#include "gateway/resp/acl/command_audit.h"

#include "gateway/resp/acl/authentication.h"

#include <algorithm>
#include <array>
#include <string>

namespace ostraka::gateway::resp {
namespace {

constexpr std::array kAuditedCommands{CommandId::client_kill,
                                      CommandId::client_pause,
                                      CommandId::client_unpause,
                                      CommandId::config_set,
                                      CommandId::config_resetstat,
                                      CommandId::flushall,
                                      CommandId::flushdb,
                                      CommandId::ostraka_delrange,
                                      CommandId::swapdb,
                                      CommandId::function_delete,
                                      CommandId::function_flush,
                                      CommandId::function_load,
                                      CommandId::function_restore,
                                      CommandId::script_flush,
                                      CommandId::script_kill,
                                      CommandId::monitor,
                                      CommandId::psync,
                                      CommandId::sync,
                                      CommandId::shutdown};
constexpr std::size_t kAuditedTargetBytesMax = 512;

// Only arguments that cannot be secrets: the names of settings, and database numbers.
std::string audited_target(const CommandSpec& spec, Arguments args) {
  std::string target;
  const bool is_config = spec.id == CommandId::config_set;
  if (!is_config && spec.id != CommandId::swapdb) {
    return target;
  }
  for (std::size_t i = is_config ? 2 : 1; i < args.size() && target.size() < kAuditedTargetBytesMax;
       i += is_config ? 2 : 1) {
    target.append(target.empty() ? "" : " ").append(args[i].substr(0, kAuditedTargetBytesMax));
  }
  return target;
}

}  // namespace

void audit_event(const ServerContext& server, const ClientState& client, auth::AuditEvent event) {
  if (server.options.audit != nullptr) {
    event.protocol = "redis";
    event.client = client.address;
    server.options.audit->record(event);
  }
}

void audit_command(const ServerContext& server, const ClientState& client, const CommandSpec& spec,
                   Arguments args) {
  if (std::ranges::find(kAuditedCommands, spec.id) == kAuditedCommands.end()) {
    return;
  }
  const auto names = server.info.names_of(client.database.keyspace);
  const std::string keyspace =
      names.has_value() ? std::string(names->name) : std::to_string(client.database.number);
  // A queued command may follow a queued SELECT, so its database is not known yet.
  const bool is_queued = client.transaction.active;
  const bool names_database =
      spec.id == CommandId::flushdb || spec.id == CommandId::ostraka_delrange;
  audit_event(server, client,
              {.protocol = {},
               .user = user_name_of(client),
               .action = spec.name,
               .keyspace = names_database && !is_queued ? keyspace : std::string(),
               .target = audited_target(spec, args),
               .outcome = is_queued ? "queued" : "accepted"});
}

}  // namespace ostraka::gateway::resp
