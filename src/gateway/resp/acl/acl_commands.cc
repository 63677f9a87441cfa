// The ACL command: shows this node's users and the log of denials.
#include "base/text/hex.h"
#include "codec/resp/resp_number.h"
#include "gateway/auth/database_rules.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/acl/command_permissions.h"
#include "gateway/resp/acl/user_change_job.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/local.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::RespWriter;

constexpr std::int64_t kEntriesByDefault = 10;
constexpr std::int64_t kPasswordBits = 256;
constexpr std::int64_t kPasswordBitsMax = 4096;

// The user as ACL commands show it. The default user may have the node's password.
auth::User shown(const ServerContext& server, const auth::User& user) {
  auth::User out = user;
  if (!user.is_from_file && !server.options.password.empty()) {
    out.no_password = false;
    out.passwords = {auth::password_hash(server.options.password)};
  }
  return out;
}

std::string unknown_user(base::ByteView name) {
  return fmt::format("ERR User '{}' not found", name.substr(0, auth::AclLog::kTextBytesMax));
}

void write_denial(const auth::AclLogEntry& denial, base::Instant now, RespWriter& reply) {
  reply.map(7);
  reply.bulk("count");
  reply.integer(static_cast<std::int64_t>(denial.count));
  reply.bulk("reason");
  reply.bulk(denial.reason);
  reply.bulk("context");
  reply.bulk(denial.context);
  reply.bulk("object");
  reply.bulk(denial.object);
  reply.bulk("username");
  reply.bulk(denial.user);
  reply.bulk("age-seconds");
  reply.bulk(fmt::format("{:.3f}", static_cast<double>((now - denial.at).as_milliseconds()) / 1e3));
  reply.bulk("client-info");
  reply.bulk(denial.client);
}

}  // namespace

void answer_acl_cat(LocalContext& /*context*/, Arguments args, RespWriter& reply) {
  if (args.size() > 3) {
    reply.error(wrong_subcommand(args));
    return;
  }
  if (args.size() == 2) {
    const auto categories = all_categories();
    reply.array(categories.size());
    for (const std::string_view category : categories) {
      reply.bulk(category.substr(1));
    }
    return;
  }
  std::vector<std::string_view> names;
  for (const CommandSpec& spec : all_commands()) {
    const auto categories = categories_of(spec);
    if (std::ranges::any_of(categories, [&](std::string_view category) {
          return equals_ignoring_case(category.substr(1), args[2]);
        })) {
      names.push_back(spec.name);
    }
  }
  if (names.empty()) {
    reply.error(fmt::format("ERR Unknown category '{}'", args[2].substr(0, 64)));
    return;
  }
  reply.array(names.size());
  for (const std::string_view name : names) {
    reply.bulk(name);
  }
}

void answer_acl_dryrun(LocalContext& context, Arguments args, RespWriter& reply) {
  const auto user = context.server.users().find(args[2]);
  const Arguments command = args.subspan(3);
  const CommandSpec* const spec = resolve_command(command);
  if (user == nullptr) {
    reply.error(unknown_user(args[2]));
  } else if (spec == nullptr) {
    reply.error(fmt::format("ERR Command '{}' not found", command[0].substr(0, 64)));
  } else if (!arity_matches(*spec, command.size())) {
    reply.error(wrong_arity(spec->name));
  } else if (const auth::MissingPermission missing = missing_permission(
                 context.server, *user, &context.client.database, *spec, command);
             missing.any) {
    reply.bulk(dry_run_permission_error(missing));
  } else {
    reply.simple("OK");
  }
}

void answer_acl_genpass(LocalContext& context, Arguments args, RespWriter& reply) {
  const auto bits =
      args.size() == 2 ? std::optional(kPasswordBits) : codec::parse_resp_integer(args[2]);
  if (args.size() > 3 || !bits || *bits < 1 || *bits > kPasswordBitsMax) {
    reply.error(
        "ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
        "number up to 4096");
    return;
  }
  if (!context.server.options.generate_secret) {
    reply.error("ERR this node makes no passwords");
    return;
  }
  const auto digits = static_cast<std::size_t>((*bits + 3) / 4);
  const std::string secret = context.server.options.generate_secret((digits + 1) / 2);
  reply.bulk(base::to_hex(secret).substr(0, digits));
}

void answer_acl_getuser(LocalContext& context, Arguments args, RespWriter& reply) {
  const auto found = context.server.users().find(args[2]);
  if (found == nullptr) {
    reply.null();
    return;
  }
  const auth::User user = shown(context.server, *found);
  const std::string databases = auth::databases_of(user);
  const bool has_role = user.role != auth::Role::none;
  // Redis has neither field, so each appears only if it is set.
  reply.map(6U + (databases.empty() ? 0U : 1U) + (has_role ? 1U : 0U));
  reply.bulk("flags");
  reply.set(user.no_password ? 2 : 1);
  reply.simple(user.is_on ? "on" : "off");
  if (user.no_password) {
    reply.simple("nopass");
  }
  reply.bulk("passwords");
  reply.array(user.passwords.size());
  for (const std::string& hash : user.passwords) {
    reply.bulk(hash);
  }
  reply.bulk("commands");
  reply.bulk(fmt::format("{}", fmt::join(user.command_rules, " ")));
  reply.bulk("keys");
  reply.bulk(auth::keys_of(user));
  reply.bulk("channels");
  reply.bulk(auth::channels_of(user));
  reply.bulk("selectors");
  reply.array(0);
  if (!databases.empty()) {
    reply.bulk("databases");
    reply.bulk(databases);
  }
  if (has_role) {
    reply.bulk("role");
    reply.bulk(auth::name_of(user.role));
  }
}

void answer_acl_list(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  const auth::Users::ByName& users = context.server.users().all();
  reply.array(users.size());
  for (const auto& [name, user] : users) {
    reply.bulk(auth::describe_user(shown(context.server, *user)));
  }
}

void answer_acl_log(LocalContext& context, Arguments args, RespWriter& reply) {
  auth::AclLog& acl_log = context.server.acl_log;
  if (args.size() == 3 && equals_ignoring_case(args[2], "reset")) {
    acl_log.clear();
    reply.simple("OK");
    return;
  }
  const auto count =
      args.size() == 2 ? std::optional(kEntriesByDefault) : codec::parse_resp_integer(args[2]);
  if (args.size() > 3 || !count) {
    reply.error(args.size() > 3 ? wrong_subcommand(args) : std::string(text::kNotInteger));
    return;
  }
  const auto shown_entries = std::min(acl_log.entries().size(),
                                      static_cast<std::size_t>(std::max<std::int64_t>(*count, 0)));
  const base::Instant now = context.server.executor.now();
  reply.array(shown_entries);
  for (std::size_t i = 0; i < shown_entries; ++i) {
    write_denial(acl_log.entries()[i], now, reply);
  }
}

void answer_acl_users(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  const auth::Users::ByName& users = context.server.users().all();
  reply.array(users.size());
  for (const auto& [name, user] : users) {
    reply.bulk(name);
  }
}

void answer_acl_whoami(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  reply.bulk(user_name_of(context.client));
}

void answer_acl_load(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  reply.error(
      has_cluster_users(context.server)
          ? "ERR this node has no ACL file: 'ostraka user import' reads one into the cluster"
          : kUsersAreInFile);
}

void answer_acl_save(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  if (has_cluster_users(context.server)) {
    reply.simple("OK");
  } else {
    reply.error(kUsersAreInFile);
  }
}

}  // namespace ostraka::gateway::resp
