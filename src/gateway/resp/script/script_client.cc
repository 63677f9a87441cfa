#include "gateway/resp/script/script_client.h"

#include "codec/command/result_value.h"
#include "gateway/admission/admission.h"
#include "gateway/resp/acl/command_catalog.h"
#include "gateway/resp/acl/command_permissions.h"
#include "gateway/resp/backup/closed_databases.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/name_limits.h"
#include "gateway/resp/database/colocation.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/pubsub/publishing.h"
#include "gateway/resp/txn/transaction_plan.h"
#include "port/task/task_group.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

constexpr std::string_view kUnknown = "ERR Unknown Redis command called from script";
constexpr std::string_view kArity = "ERR Wrong number of args calling Redis command from script";
constexpr std::string_view kNotAllowed = "ERR This Redis command is not allowed from script";
constexpr std::string_view kReadOnly = "ERR Write commands are not allowed from read-only scripts.";
constexpr std::string_view kNoKeyNamed =
    "CROSSSLOT In a database that is cut into shards a script has to be called with one of the "
    "keys "
    "that it uses";
// The messages are held until the script has committed.
constexpr std::size_t kPublishedBytesMax = std::size_t{64} << 20;

constexpr base::Duration kScriptTurn = base::Duration::milliseconds(5);

// A script can pass one long string thousands of times.
bool exceeds_request(Arguments args, const codec::RespLimits& limits) {
  std::size_t bytes = 0;
  for (const base::ByteView word : args) {
    bytes += word.size();
  }
  return bytes > limits.request_bytes_max;
}

}  // namespace

ScriptClient::ScriptClient(ServerContext& server, port::ScriptState& state, bool has_one_database,
                           std::shared_ptr<const auth::User> user)
    : server_(server), state_(state), has_one_database_(has_one_database), user_(std::move(user)) {
  client_.authenticated = true;
}

void ScriptClient::begin(const ScriptStep& step) {
  step_ = &step;
  is_read_only_ = step.is_read_only;
  client_.database = step.database;
  if (Admission* const admission = server_.options.admission;
      admission != nullptr && !is_full_.has_value()) {
    is_full_ = admission->account(step.database.number).is_full();
  }
}

void ScriptClient::begin_turn() { turn_ends_ = server_.executor.now() + kScriptTurn; }

bool ScriptClient::knows(std::span<const base::ByteView> args) {
  return resolve_command(args) != nullptr;
}

bool ScriptClient::may_call(std::span<const base::ByteView> args) {
  if (user_ == nullptr) {
    return true;
  }
  const CommandSpec& spec = *resolve_command(args);
  return arity_matches(spec, args.size())
             ? !missing_permission(server_, *user_, nullptr, spec, args).any
             : user_->may_run(catalog_index(spec.id));
}

void ScriptClient::call(std::span<const base::ByteView> args, port::ReplyForm form,
                        std::string& out) {
  is_yielding_ = !is_waiting() && is_turn_over();
  if (is_yielding_) {
    return;
  }
  client_.protocol =
      form == port::ReplyForm::resp3 ? codec::RespProtocol::resp3 : codec::RespProtocol::resp2;
  codec::RespWriter reply(out, client_.protocol);
  const CommandSpec* const spec = resolve_command(args);
  if (spec == nullptr) {
    reply.error(kUnknown);
  } else if (!arity_matches(*spec, args.size())) {
    reply.error(kArity);
  } else if (exceeds_request(args, server_.options.connection.requests)) {
    reply.error("ERR the arguments of the command are too large: send it in parts");
  } else if (has_flag(*spec, "noscript")) {
    reply.error(kNotAllowed);
  } else if (is_read_only_ && (is_write(spec->id) || publishes(spec->id))) {
    reply.error(kReadOnly);
  } else if (is_full_ == true && has_flag(*spec, "denyoom")) {
    reply.error(text::kKeyspaceFull);
  } else if (handler_of(spec->id).blocks_with != nullptr &&
             handler_of(spec->id).blocks_with(args)) {
    reply.error("ERR " + std::string(args[0]) +
                " command is not allowed with BLOCK option from scripts");
  } else if (const auth::MissingPermission missing =
                 user_ == nullptr ? auth::MissingPermission()
                                  : missing_permission(server_, *user_, nullptr, *spec, args);
             missing.any) {
    reply.error(script_permission_error(missing));
  } else {
    if (is_write(spec->id)) {
      is_full_ = false;  // as in Redis: a script that has written must not stop halfway
    }
    execute(*spec, args, reply);
  }
}

void ScriptClient::run(const ScriptStep& command, codec::RespProtocol protocol, std::string& out) {
  begin(command);
  client_.protocol = protocol;
  codec::RespWriter reply(out, protocol);
  const CommandSpec* const spec = resolve_command(command.args);
  if (spec == nullptr || !arity_matches(*spec, command.args.size())) {
    reply.error(kUnknown);  // the connected node runs another release, which knows the command
    return;
  }
  execute(*spec, command.args, reply);
}

std::optional<std::string> ScriptClient::find_row(const std::string& key) {
  std::string unused;
  codec::RespWriter reply(unused, codec::RespProtocol::resp2);
  builder_.add({.code = codec::OpCode::get, .keyspace = kFunctionKeyspace, .key = key});
  if (!ask(results_, reply)) {
    return std::nullopt;
  }
  codec::ResultReader reader(results_);
  codec::ResultValue value;
  const auto more = reader.next(value);
  return more.has_value() && *more && value.kind == codec::ValueKind::bytes
             ? std::optional<std::string>(value.bytes)
             : std::nullopt;
}

// Rows are keyed by the registered spelling, so a name in another letter case needs a search.
std::optional<std::string> ScriptClient::find_in_any_case(std::string& function) {
  constexpr std::int64_t kRowsPerCall = 1000;
  std::string unused;
  codec::RespWriter reply(unused, codec::RespProtocol::resp2);
  for (std::string from = function_key({}); !from.empty();) {
    builder_.add({.code = codec::OpCode::scan,
                  .keyspace = kFunctionKeyspace,
                  .number = kRowsPerCall,
                  .key = from,
                  .key2 = function_key("\xff")});
    if (!ask(results_, reply)) {
      break;
    }
    codec::ResultReader reader(results_);
    codec::ResultValue value;
    codec::ResultValue next;
    const bool is_page = reader.take(value) && reader.take(next) && reader.take(value);
    while (is_page && reader.take(value)) {
      if (equals_ignoring_case(value.bytes.substr(1), function)) {
        function = value.bytes.substr(1);
        return find_row(function_key(function));
      }
    }
    from = next.bytes;
  }
  return std::nullopt;
}

std::string ScriptClient::find_function(const ScriptStep& step, Library& library,
                                        std::string& registered) {
  begin_asking();
  registered = step.text;
  std::optional<std::string> name = find_row(function_key(registered));
  if (!name && !is_waiting_) {
    name = find_in_any_case(registered);
  }
  const std::optional<std::string> row = name ? find_row(library_key(*name)) : std::nullopt;
  std::optional<Library> found = row ? decode_library(*row) : std::nullopt;
  if (!found) {
    return "ERR Function not found";
  }
  library = std::move(*found);
  const auto function =
      std::ranges::find(library.functions, registered, &port::ScriptFunction::name);
  const bool no_writes = function != library.functions.end() &&
                         std::ranges::find(function->flags, "no-writes") != function->flags.end();
  if (step.is_read_only && !no_writes) {
    return "ERR Can not execute a script with write flag using *_ro command.";
  }
  is_read_only_ = no_writes;
  return {};
}

bool ScriptClient::are_unchanged(std::span<const ScriptWatch> watched) {
  if (watched.empty()) {
    return true;
  }
  begin_asking();
  for (const ScriptWatch& key : watched) {
    builder_.add({.code = codec::OpCode::key_version,
                  .keyspace = key.keyspace,
                  .number = key.version,
                  .key = key.key});
  }
  std::string unused;
  codec::RespWriter reply(unused, codec::RespProtocol::resp2);
  if (!ask(results_, reply)) {
    return false;
  }
  codec::ResultReader reader(results_);
  return std::ranges::all_of(watched, [&reader](const ScriptWatch& key) {
    codec::ResultValue version;
    return reader.take(version) && version.integer == key.version;
  });
}

// The same checks as Dispatcher::accepts().
std::string ScriptClient::refusal(const CommandSpec& spec, Arguments args) const {
  if (requires_collections_version(spec.id) && !has_collections(server_)) {
    return std::string(version_error(server_, text::kNoCollections));
  }
  const KeyPositions keys = key_positions(spec, args);
  for (std::size_t i = keys.first; keys.first != 0 && i <= keys.last; i = keys.next(i)) {
    if (args[i].size() <= kShortNameBytes) {
      continue;
    }
    if (std::string error = key_error(server_, spec, args[i], args); !error.empty()) {
      return error;
    }
  }
  if (has_one_database_ && spec.id == CommandId::select) {
    return std::string(text::kNoSelect);
  }
  if (enters_closed_database(server_, spec.id, args)) {
    return std::string(kRestoreIsLoading);
  }
  if (client_.database.is_suspended && spec.scope != Scope::local) {
    return std::string(text::kNoDatabase);
  }
  if (spec.scope != Scope::local && !isolation_error(client_.database).empty()) {
    return std::string(isolation_error(client_.database));
  }
  const bool is_on_meta_shard =
      !client_.database.is_sharded() && !step_->database.is_sharded() && !state_.is_cross_shard();
  return is_on_meta_shard ? std::string() : key_access_error(spec, args);
}

std::string ScriptClient::key_access_error(const CommandSpec& spec, Arguments args) const {
  if (spec.scope == Scope::local) {
    return {};
  }
  const KeyPositions keys = key_positions(spec, args);
  if (keys.first == 0 && has_keys(spec)) {
    return {};  // invalid key count, which the command itself reports
  }
  if (spans_shards(server_)) {
    return {};  // the leader aborts a script that needs another shard
  }
  if (keys.first == 0) {
    return "ERR '" + std::string(spec.name) +
           (has_one_database_ ? "' does not work in scripts on a Redis Cluster address"
                              : "' works in scripts in databases 0 to 15 only");
  }
  if (!step_->is_script) {
    return {};  // the connected node has checked the whole transaction
  }
  // All keys that the script uses must be in the shard of its first key.
  if (step_->keys == 0) {
    return std::string(kNoKeyNamed);
  }
  SameShardCheck together;
  together.add(step_->database, step_->args[0]);
  for (std::size_t i = keys.first; i <= keys.last; i = keys.next(i)) {
    together.add(client_.database, args[i]);
  }
  return std::string(together.refusal(true));
}

void ScriptClient::execute(const CommandSpec& spec, Arguments args, codec::RespWriter& reply) {
  begin_asking();
  if (const std::string reason = refusal(spec, args); !reason.empty()) {
    reply.error(reason);
    return;
  }
  const Handler& handler = handler_of(spec.id);
  if (publishes(spec.id) && published_.size() > kPublishedBytesMax) {
    reply.error("ERR the script has published too much");
  } else if (publishes(spec.id)) {
    const codec::PublishedMessage message = message_of(args);
    codec::append(message, published_);
    reply.integer(
        static_cast<std::int64_t>(server_.channels.receivers(message.kind, message.channel)));
  } else if (handler.local != nullptr) {
    LocalContext context{.server = server_, .client = client_};
    handler.local(context, args, reply);
  } else if (handler.job != nullptr && !has_flag(spec, "blocking")) {
    execute_job(spec.id, args, reply);
  } else if (handler.encode != nullptr) {
    execute_plan(spec, handler.encode, args, reply);
  } else {
    reply.error(kNotAllowed);
  }
}

void ScriptClient::execute_plan(const CommandSpec& spec, EncodeFunction encode, Arguments args,
                                codec::RespWriter& reply) {
  Plan plan(builder_);
  if (!encode(make_encode_context(server_, client_, spec.id), args, plan)) {
    reply.error(plan.error());
    return;
  }
  if (!ask(results_, reply, IsLast::yes)) {
    return;
  }
  codec::ResultReader reader(results_);
  const std::size_t start = reply.out().size();
  if (!render_reply(plan.render(), plan.operations(), reader, reply)) {
    reply.out().resize(start);
    reply.error(text::kBadResults);
  }
}

// Completes a call at once or never. The jobs that wait for anything else cannot run in scripts.
class ScriptClient::SynchronousHost final : public JobHost {
 public:
  SynchronousHost(ScriptClient& script, codec::RespWriter& reply)
      : script_(script), reply_(reply) {}

  port::Completion<base::ByteView> submit() override {
    return port::completion<base::ByteView>([this](const auto& done) {
      if (script_.ask(script_.results_, reply_)) {
        done(script_.results_);
      }
    });
  }
  port::Completion<std::string*> next_chunk() override { return {}; }
  port::Completion<base::ByteView> next_turn() override { return {}; }

 private:
  ScriptClient& script_;
  codec::RespWriter& reply_;
};

// Cancels a job whose call has failed or has no results yet. In the second case it is replayed.
void ScriptClient::execute_job(CommandId id, Arguments args, codec::RespWriter& reply) {
  SynchronousHost host(*this, reply);
  JobContext job{.host = host,
                 .id = id,
                 .server = server_,
                 .client = client_,
                 .call = builder_,
                 .reply = reply};
  port::TaskGroup task(server_.executor);
  task.spawn(handler_of(id).job(&job, args), [&reply](const JobResult<>& result) {
    if (!result.has_value()) {
      reply.error(result.error());
    }
  });
}

void ScriptClient::begin_asking() {
  if (!std::exchange(is_waiting_, false)) {
    earlier_results_.clear();
  }
  asked_ = 0;
}

bool ScriptClient::ask(std::string& results, codec::RespWriter& reply, IsLast is_last) {
  results.clear();
  const std::string command = builder_.take();
  if (asked_ < earlier_results_.size()) {
    results = earlier_results_[asked_++];
    return true;
  }
  if (!failure_) {
    if (const base::Status done = state_.execute(command, results); !done.has_value()) {
      failure_ = done.error();
    }
  }
  if (failure_) {
    reply.error(error_reply(*failure_, Effect::read_only));
    return false;
  }
  is_waiting_ = state_.is_waiting();
  if (!is_waiting_ && is_last == IsLast::no) {
    earlier_results_.push_back(results);
    ++asked_;
  }
  return !is_waiting_;
}

}  // namespace ostraka::gateway::resp
