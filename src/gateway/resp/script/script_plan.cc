#include "gateway/resp/script/script_plan.h"

#include "base/digest/sha1.h"
#include "codec/command/script_flags.h"
#include "codec/resp/resp_number.h"
#include "codec/txn/transaction.h"
#include "gateway/resp/acl/command_permissions.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/database/colocation.h"
#include "gateway/resp/script/function_store.h"
#include "gateway/resp/script/script_header.h"

#include <algorithm>

namespace ostraka::gateway::resp {
namespace {

// EVAL text numkeys key ... argument ...
constexpr std::size_t kCountAt = 2;
constexpr std::size_t kArgumentsAt = 3;

PlannedScript refuse(std::string_view error) { return {.step = {}, .error = std::string(error)}; }

bool calls_function(CommandId id) { return id == CommandId::fcall || id == CommandId::fcall_ro; }

// The error reply for an invalid `numkeys`; otherwise empty.
std::string_view refusal_of_count(CommandId id, std::optional<std::int64_t> count,
                                  std::size_t args) {
  if (!count) {
    return calls_function(id) ? "ERR Bad number of keys provided" : text::kNotInteger;
  }
  if (*count < 0) {
    return "ERR Number of keys can't be negative";
  }
  return static_cast<std::uint64_t>(*count) > args
             ? "ERR Number of keys can't be greater than number of args"
             : std::string_view();
}

void append_keys_of(const ScriptStep& step, std::string& names) {
  const model::KeyspaceId keyspace = step.database.keyspace;
  if (!step.is_script) {
    const KeyPositions keys = key_positions(*resolve_command(step.args), step.args);
    for (std::size_t i = keys.first; keys.first != 0 && i <= keys.last; i = keys.next(i)) {
      codec::append_qualified_key(names, keyspace, step.args[i]);
    }
    return;
  }
  for (const base::ByteView key : step.key_arguments()) {
    codec::append_qualified_key(names, keyspace, key);
  }
  if (step.keys == 0) {  // a placeholder key that identifies the database
    codec::append_qualified_key(names, keyspace, step.digest);
  }
  if (step.is_function) {  // its library is in the meta shard
    codec::append_qualified_key(names, kFunctionKeyspace, kVersionKey);
  }
}

}  // namespace

std::string keys_named_in(const ServerContext& server, const ScriptRequest& request) {
  const bool has_sharded =
      std::ranges::any_of(request.steps, &SelectedDatabase::is_sharded, &ScriptStep::database) ||
      std::ranges::any_of(request.watched, model::is_partitioned, &ScriptWatch::keyspace);
  std::string names;
  // Also on a Redis Cluster address, where one slot may be split between shards.
  if (!has_sharded || !server.router.has_transactions()) {
    return names;
  }
  if (request.once.has_value()) {
    codec::append_qualified_key(names, request.steps.front().database.keyspace, request.once->key);
  }
  for (const ScriptWatch& watched : request.watched) {
    codec::append_qualified_key(names, watched.keyspace, watched.key);
  }
  for (const ScriptStep& step : request.steps) {
    append_keys_of(step, names);
  }
  return names;
}

bool is_evalsha(CommandId id) { return id == CommandId::evalsha || id == CommandId::evalsha_ro; }

std::string script_permissions(const ServerContext& server, const auth::User* user) {
  if (user == nullptr || user->may_run_all()) {
    return {};
  }
  // The leader may run a release that ignores the rules db= and keyspace=.
  const bool may_be_ignored =
      !user->has_all_databases && server.info.cluster_version() < model::kClusterVersionUsers;
  return auth::permissions_of(*user) +
         (may_be_ignored ? " -select -move -copy -swapdb -flushall" : "");
}

std::string digest_from(base::ByteView word) {
  // One more than a digest has, so a longer text never matches.
  std::string digest(word.substr(0, 41));
  std::ranges::transform(digest, digest.begin(), [](char c) {
    return c >= 'A' && c <= 'F' ? static_cast<char>(c + 32) : c;
  });
  return digest;
}

PlannedScript plan_script(const ServerContext& server, CommandId id, Arguments args,
                          std::string& digest) {
  if (server.options.interpreter == nullptr) {
    return refuse("ERR this node runs no scripts");
  }
  if (!has_collections(server)) {
    return refuse(version_error(server, text::kNoScripts));
  }
  const auto count = codec::parse_resp_integer(args[kCountAt]);
  const std::string_view wrong_count = refusal_of_count(id, count, args.size() - kArgumentsAt);
  if (!wrong_count.empty()) {
    return refuse(wrong_count);
  }
  PlannedScript planned;
  planned.step.is_script = true;
  planned.step.keys = static_cast<std::size_t>(*count);
  planned.step.args.assign(args.begin() + kArgumentsAt, args.end());
  if (calls_function(id)) {
    planned.step.is_function = true;
    planned.step.is_read_only = id == CommandId::fcall_ro;
    planned.step.text = args[1];
    return planned;
  }
  base::ByteView script = args[1];
  if (is_evalsha(id)) {
    digest = digest_from(args[1]);
    const std::string* const known = server.scripts.find(digest);
    if (known == nullptr) {
      return refuse(text::kNoScript);
    }
    script = *known;
  } else if (script.size() > kScriptBytesMax) {
    return refuse(text::kScriptTooLong);
  } else {
    digest = base::sha1_hex(script);
  }
  const ScriptHeader header = read_script_header(script);
  if (!header.error.empty()) {
    return refuse(header.error);
  }
  if (header.no_cluster && server.options.cluster != nullptr) {
    return refuse("ERR Can not run script on cluster, 'no-cluster' flag is set.");
  }
  const bool reads_only = id == CommandId::eval_ro || id == CommandId::evalsha_ro;
  planned.step.is_read_only = reads_only || header.no_writes;
  planned.step.text = header.body;
  planned.step.digest = digest;
  return planned;
}

namespace {

SelectedDatabase database_of(const EncodeContext& context) {
  return {.number = context.database_number,
          .keyspace = context.keyspace,
          .partition = context.partition};
}

bool may_write_other_database(const ScriptStep& step) {
  const CommandSpec* const spec = step.is_script ? nullptr : resolve_command(step.args);
  return spec == nullptr || spec->id == CommandId::move || spec->id == CommandId::copy;
}

// `key` selects the shard on which the step starts.
bool add_step(const EncodeContext& context, ScriptStep step, base::ByteView key,
              const std::optional<IdempotencyKey>& once, Plan& plan) {
  const bool is_read_only =
      !once.has_value() && (step.is_script ? step.is_read_only : !may_write(context.command));
  const std::string permissions =
      step.is_script ? script_permissions(context.server, context.user) : "";
  const bool may_replay = once.has_value() && may_write_other_database(step);
  step.database = database_of(context);
  ScriptRequest request{.protocol = context.protocol,
                        .has_one_database = context.server.options.cluster != nullptr,
                        .is_from_keyspace_address = context.server.options.keyspace.has_value(),
                        .permissions = permissions,
                        .once = once};
  request.steps.push_back(std::move(step));
  const std::string encoded = encode_script_request(request);
  plan.add({.code = codec::OpCode::run_script,
            .keyspace = context.keyspace,
            .flags = (is_read_only ? codec::kScriptReadOnly : 0) |
                     (may_replay ? codec::kScriptMayReplay : 0),
            .number = context.writer,
            .key = key,
            .key2 = keys_named_in(context.server, request),
            .value = encoded});
  plan.render_as(Render::reply);
  return true;
}

// As plan_script(), and caches the script of an EVAL.
PlannedScript plan_call(const EncodeContext& context, CommandId id, Arguments args,
                        std::string& digest) {
  PlannedScript planned = plan_script(context.server, id, args, digest);
  if (!planned.error.empty()) {
    return planned;
  }
  if (planned.step.is_function) {
    if (context.partition != model::Partition::unsharded && !spans_shards(context.server)) {
      return refuse(context.server.options.cluster != nullptr
                        ? "ERR functions do not work on a Redis Cluster address: use EVAL, or the "
                          "node's ordinary Redis address"
                        : "ERR functions work in databases 0 to 15 only: use EVAL");
    }
  } else if (!is_evalsha(id)) {
    context.scripts.put(digest, args[1]);
  }
  return planned;
}

// The error reply if the command cannot run under the idempotency key; otherwise empty.
std::string once_error(const EncodeContext& context, base::ByteView key, Arguments command) {
  const CommandSpec* const spec = resolve_command(command);
  if (spec == nullptr || !arity_matches(*spec, command.size())) {
    return "ERR OSTRAKA.ONCE was given an unknown command, or the wrong number of its arguments";
  }
  const KeyPositions keys = key_positions(*spec, command);
  if (!runs_script(spec->id) && (!is_write(spec->id) || !has_keys(*spec) ||
                                 has_flag(*spec, "noscript") || has_flag(*spec, "blocking"))) {
    return "ERR OSTRAKA.ONCE runs EVAL, EVALSHA, FCALL and commands that write keys without "
           "blocking, not '" +
           std::string(spec->name) + "'";
  }
  if (context.user != nullptr) {
    const auth::MissingPermission missing =
        missing_permission(context.server, *context.user, nullptr, *spec, command);
    if (missing.any) {
      return client_permission_error(missing);
    }
  }
  SameShardCheck together;
  together.add(database_of(context), key);
  for (std::size_t i = keys.first; keys.first != 0 && i <= keys.last; i = keys.next(i)) {
    if (command[i] == key) {
      return "ERR the idempotency key must not be a key of the command";
    }
    together.add(database_of(context), command[i]);
  }
  return std::string(spans_shards(context.server) ? std::string_view() : together.refusal(true));
}

}  // namespace

bool encode_at_leader(const EncodeContext& context, Arguments args, Plan& plan) {
  const KeyPositions keys = key_positions(spec_of(context.command), args);
  ScriptStep step;
  step.args.assign(args.begin(), args.end());
  return add_step(context, std::move(step), args[keys.first], std::nullopt, plan);
}

bool encode_script(const EncodeContext& context, Arguments args, Plan& plan) {
  std::string digest;
  PlannedScript planned = plan_call(context, context.command, args, digest);
  if (!planned.error.empty()) {
    return plan.fail(planned.error);
  }
  // A script without keys can start on any shard.
  const base::ByteView key = planned.step.keys == 0 ? digest : planned.step.args[0];
  return add_step(context, std::move(planned.step), key, std::nullopt, plan);
}

// OSTRAKA.ONCE key seconds command argument ...
bool encode_once(const EncodeContext& context, Arguments args, Plan& plan) {
  constexpr std::int64_t kSecondsMax = std::int64_t{30} * 24 * 60 * 60;
  if (context.server.info.cluster_version() < model::kClusterVersionIdempotency) {
    return plan.fail(version_error(context.server,
                                   "ERR OSTRAKA.ONCE needs cluster version 5: upgrade every node"));
  }
  const std::int64_t seconds = codec::parse_resp_integer(args[2]).value_or(0);
  if (seconds < 1 || seconds > kSecondsMax) {
    return plan.fail("ERR the lifetime of an idempotency key must be 1 to 2592000 seconds");
  }
  const Arguments command = args.subspan(3);
  if (const std::string error = once_error(context, args[1], command); !error.empty()) {
    return plan.fail(error);
  }
  std::string digest;
  PlannedScript planned;
  if (const CommandId id = resolve_command(command)->id; runs_script(id)) {
    planned = plan_call(context, id, command, digest);
  } else {
    planned.step.args.assign(command.begin(), command.end());
  }
  if (!planned.error.empty()) {
    return plan.fail(planned.error);
  }
  return add_step(context, std::move(planned.step), args[1],
                  IdempotencyKey{.key = args[1], .seconds = static_cast<std::uint32_t>(seconds)},
                  plan);
}

}  // namespace ostraka::gateway::resp
