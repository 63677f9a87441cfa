#include "gateway/resp/acl/authentication.h"

#include "gateway/auth/permissions.h"
#include "gateway/resp/acl/command_audit.h"
#include "gateway/resp/acl/command_catalog.h"
#include "gateway/resp/acl/command_permissions.h"
#include "gateway/resp/acl/database_permissions.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/txn/handle_commands.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

void note(ServerContext& server, const ClientState& client, auth::AclLogEntry denial) {
  denial.context = client.transaction.active ? "multi" : "toplevel";
  denial.at = server.executor.now();
  denial.client = describe_client(server, client, denial.at);
  server.acl_log.add(std::move(denial));
}

// Logs the denial and returns the error reply.
std::string deny(ServerContext& server, const ClientState& client,
                 const auth::MissingPermission& missing, std::string_view command = {}) {
  const bool names_object =
      missing.right == auth::Permission::key || missing.right == auth::Permission::channel;
  audit_event(server, client,
              {.kind = auth::AuditKind::denial,
               .protocol = {},
               .user = client.user->name,
               .action = command,
               .target = names_object ? missing.object : base::ByteView(),
               .outcome = auth::name_of(missing.right)});
  note(server, client,
       {.reason = auth::name_of(missing.right),
        .context = {},
        .object = std::string(missing.object),
        .user = client.user->name,
        .client = {},
        .at = {}});
  return client_permission_error(missing);
}

bool may_run_now(const ServerContext& server, const ClientState& client, CommandId id,
                 std::initializer_list<base::ByteView> args) {
  return !missing_permission(server, *client.user, nullptr, spec_of(id), args).any;
}

bool may_keep_subscriptions(const ServerContext& server, ClientState& client,
                            codec::ChannelKind kind, CommandId id) {
  // The first condition avoids checking up to a million subscriptions.
  return (client.user->has_all_channels && client.user->may_run(catalog_index(id))) ||
         std::ranges::all_of(client.subscriptions.of(kind), [&](const std::string& name) {
           return may_run_now(server, client, id, {spec_of(id).name, name});
         });
}

// Whether the user could still start each command whose output the connection keeps receiving.
bool may_keep_streaming(const ServerContext& server, ClientState& client) {
  using codec::ChannelKind;
  const bool broadcasts = client.tracking != nullptr && client.tracking->broadcasts;
  const bool dumps = client.last_command == CommandId::sync && client.close_after_reply;
  return (!client.is_monitor || may_run_now(server, client, CommandId::monitor, {"monitor"})) &&
         (!broadcasts || may_run_now(server, client, CommandId::client_tracking,
                                     {"client", "tracking", "on", "bcast"})) &&
         (!dumps || (may_run_now(server, client, CommandId::sync, {"sync"}) &&
                     (client.user->has_all_keys || client.sync.without_keys))) &&
         may_keep_subscriptions(server, client, ChannelKind::channel, CommandId::subscribe) &&
         may_keep_subscriptions(server, client, ChannelKind::pattern, CommandId::psubscribe) &&
         may_keep_subscriptions(server, client, ChannelKind::shard, CommandId::ssubscribe);
}

}  // namespace

bool default_user_logs_in(const ServerContext& server) {
  const auto user = server.users().find(auth::kDefaultUser);
  return !user->is_on ||
         (user->is_from_file ? !user->no_password : !server.options.password.empty());
}

void become_default_user(const ServerContext& server, ClientState& client) {
  client.user = server.users().find(auth::kDefaultUser);
  client.authenticated = !default_user_logs_in(server);
}

bool log_in(ServerContext& server, ClientState& client, base::ByteView user,
            base::ByteView password, std::string_view command) {
  auto found = server.users().find(user);
  const bool is_valid = found != nullptr && found->is_on &&
                        auth::is_password_of(*found, server.options.password, password);
  audit_event(server, client,
              {.kind = auth::AuditKind::login,
               .protocol = {},
               .user = found == nullptr ? base::ByteView() : user,
               .outcome = is_valid ? "ok" : "failed"});
  if (!is_valid) {
    note(server, client,
         {.reason = "auth",
          .context = {},
          .object = std::string(command),
          .user = std::string(user),
          .client = {},
          .at = {}});
    return false;
  }
  client.user = std::move(found);
  client.authenticated = true;
  return true;
}

std::string_view user_name_of(const ClientState& client) {
  return client.user == nullptr ? auth::kDefaultUser : std::string_view(client.user->name);
}

std::string permission_error(ServerContext& server, const ClientState& client,
                             const CommandSpec& spec, Arguments args) {
  // The console asks this to offer only what its user may do.
  if (spec.id == CommandId::acl_dryrun && args[2] == client.user->name) {
    return {};
  }
  // A queued command may follow a queued SELECT, so EXEC checks its database.
  const SelectedDatabase* const selected = client.transaction.active ? nullptr : &client.database;
  const auth::MissingPermission missing =
      missing_permission(server, *client.user, selected, spec, args);
  return missing.any ? deny(server, client, missing, spec.name) : std::string();
}

std::string queued_permission_error(ServerContext& server, const ClientState& client) {
  if (client.user->may_run_all()) {
    return {};
  }
  SelectedDatabase selected = client.database;
  for (const QueuedCommand& queued : client.transaction.queue) {
    const std::vector<base::ByteView> args(queued.args.begin(), queued.args.end());
    const CommandSpec& spec = spec_of(queued.id);
    if (const auth::MissingPermission missing =
            missing_permission(server, *client.user, &selected, spec, args);
        missing.any) {
      return deny(server, client, missing, spec.name);
    }
    if (queued.id == CommandId::select) {
      selected = choose_database(server, args[1]).value_or(selected);
    }
  }
  return {};
}

std::string key_permission_error(ServerContext& server, const ClientState& client,
                                 base::ByteView key, bool reads, bool writes) {
  const auth::User& user = *client.user;
  if (user.has_all_keys || auth::has_full_access(user, key) ||
      auth::has_restricted_access(user, key, reads, writes)) {
    return {};
  }
  return deny(server, client, {.any = true, .right = auth::Permission::key, .object = key});
}

bool may_read_all_keys(const ClientState& client) {
  const auth::User& user = *client.user;
  return !user.is_removed &&
         (user.has_all_keys || std::ranges::count(user.read_only_keys, "*") != 0);
}

// A rule such as "-select +select|3" confines a user to some databases.
std::string select_permission_error(ServerContext& server, const ClientState& client,
                                    std::uint32_t database) {
  const std::string number = std::to_string(database);
  // At a Redis Cluster address the number is always 0, whatever the keyspace.
  const bool is_selected = server.options.cluster == nullptr && database == client.database.number;
  const DatabaseChoice choice = is_selected
                                    ? DatabaseChoice(current_database(server, client.database))
                                    : find_database(server, database);
  if (choice.has_value() ? !may_use_database(server, *client.user, *choice)
                         : !client.user->has_all_databases) {
    return deny(server, client,
                {.any = true, .right = auth::Permission::database, .object = number});
  }
  const std::array<base::ByteView, 2> select{"select", number};
  return is_selected ? std::string()
                     : permission_error(server, client, spec_of(CommandId::select), select);
}

std::string all_keys_permission_error(ServerContext& server, const ClientState& client,
                                      base::ByteView key) {
  if (may_read_all_keys(client)) {
    return {};
  }
  static_cast<void>(  // the reply below also says what is missing
      deny(server, client, {.any = true, .right = auth::Permission::key, .object = key}));
  return "NOPERM this user needs permission to read all keys (%R~*) to use a change stream";
}

std::string database_permission_error(ServerContext& server, const ClientState& client,
                                      std::uint32_t database, base::ByteView key) {
  const std::string refusal = all_keys_permission_error(server, client, key);
  return refusal.empty() ? select_permission_error(server, client, database) : refusal;
}

bool needs_current_users(const CommandSpec& spec, Arguments args) {
  return spec.scope != Scope::local || has_flag(spec, "admin") || spec.group == "pubsub" ||
         spec.id == CommandId::auth || spec.id == CommandId::client_tracking ||
         (spec.id == CommandId::hello && args.size() > 2) || names_handle(spec, args);
}

bool may_stay_connected(const ServerContext& server, ClientState& client) {
  const std::uint64_t version = server.users().version();
  if (client.user != nullptr && client.permissions_version != version && !client.is_revoked &&
      !is_loading_users(server)) {
    client.permissions_version = version;
    client.is_revoked = client.user->is_removed || !may_keep_streaming(server, client);
  }
  return !client.is_revoked;
}

}  // namespace ostraka::gateway::resp
