#include "gateway/resp/connection/dispatcher.h"

#include "base/assert.h"
#include "codec/resp/resp_number.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/acl/command_audit.h"
#include "gateway/resp/backup/closed_databases.h"
#include "gateway/resp/changes/stream_names.h"
#include "gateway/resp/cluster/redirect.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/name_limits.h"
#include "gateway/resp/consistency/leaderless_commands.h"
#include "gateway/resp/database/colocation.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/database/keyspace_address.h"
#include "gateway/resp/etcd/etcd_commands.h"
#include "gateway/resp/pubsub/publishing.h"
#include "gateway/resp/txn/handle_commands.h"
#include "gateway/resp/txn/interactive_commands.h"
#include "gateway/resp/txn/transaction_plan.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

// How much of an unknown command is quoted in the error.
constexpr std::size_t kQuotedBytesMax = 128;

// Redis prints arguments up to their first zero byte.
base::ByteView printed(base::ByteView word, std::size_t bytes_max) {
  return word.substr(0, std::min(word.find('\0'), bytes_max));
}

std::string unknown_command(Arguments args) {
  std::string text = "ERR unknown command '";
  text.append(printed(args[0], kQuotedBytesMax)).append("', with args beginning with: ");
  std::string quoted;
  for (const base::ByteView word : args.subspan(1)) {
    if (quoted.size() >= kQuotedBytesMax) {
      break;
    }
    quoted.append("'").append(printed(word, kQuotedBytesMax - quoted.size())).append("' ");
  }
  return text + quoted;
}

std::string unknown_subcommand(const CommandSpec& container, base::ByteView name) {
  std::string upper(container.name);
  std::ranges::transform(upper, upper.begin(),
                         [](char c) { return static_cast<char>(c - 'a' + 'A'); });
  return "ERR unknown subcommand '" + std::string(printed(name, kQuotedBytesMax)) + "'. Try " +
         upper + " HELP.";
}

// Prevents cross-protocol scripting. A web page can make a browser send an HTTP request to this
// port, and its body or headers would run as inline commands. Like Redis, the server disconnects at
// `POST` and `Host:`; every such request contains one of them.
bool is_http(base::ByteView word) {
  return equals_ignoring_case(word, "post") || equals_ignoring_case(word, "host:");
}

// Commands that run at once between MULTI and EXEC instead of being queued.
bool is_immediate(CommandId id) {
  return id == CommandId::multi || id == CommandId::exec || id == CommandId::discard ||
         id == CommandId::watch || id == CommandId::quit || id == CommandId::reset;
}

// The commands allowed for a RESP2 subscriber, which could not tell other replies from messages.
bool is_for_subscribers(CommandId id) {
  return is_subscription(id) || id == CommandId::ping || id == CommandId::quit ||
         id == CommandId::reset;
}

// EXEC checks the queued commands, which may begin with a SELECT. The commit of an interactive
// transaction must run to report that the transaction has failed.
bool needs_database(const ClientState& client, const CommandSpec& spec) {
  return spec.scope != Scope::local && !client.transaction.active &&
         spec.id != CommandId::ostraka_commit;
}

bool may_block(const Handler& handler, Arguments args) {
  return handler.blocks && (handler.blocks_with == nullptr || handler.blocks_with(args));
}

}  // namespace

Dispatcher::Dispatcher(const ConnectionContext& context, CommandPipeline& pipeline, JobRunner& jobs,
                       BlockingState& blocking, KeyTracker& tracker)
    : server_(context.server),
      client_(context.client),
      socket_(context.socket),
      request_(context.request),
      host_(context.host),
      pipeline_(pipeline),
      jobs_(jobs),
      blocking_(blocking),
      tracker_(tracker),
      multi_(context, pipeline, jobs) {}

void Dispatcher::dispatch(Arguments args) {
  ++client_.commands;
  client_.begin_command();
  pipeline_.begin_request();
  if (server_.draining) {
    refused_ = true;
    const base::Error error{base::ErrorCode::shutting_down, "nothing was done, ask another node"};
    pipeline_.reject(nullptr, temporary_refusal(args, error_reply(error, Effect::may_write)));
    return;
  }
  if (server_.is_retired) [[unlikely]] {
    refused_ = true;
    pipeline_.reject(nullptr, temporary_refusal(args,
                                                "TRYAGAIN this node was removed from the cluster: "
                                                "nothing was done, ask another node"));
    return;
  }
  if (server_.options.keyspace.has_value()) {
    follow_address_keyspace(server_, client_);
  }
  const CommandSpec* spec = look_up(args);
  if (spec != nullptr && names_handle(*spec, args)) [[unlikely]] {
    divert_to_handle(*spec, args);
    return;
  }
  if (spec == nullptr || (client_.open != nullptr && !interactive_txn_allows(*spec)) ||
      !accepts(*spec, args)) {
    return;
  }
  client_.last_command = spec->id;
  pipeline_.note_accepted(spec->id);
  if (server_.options.audit != nullptr) {
    audit_command(server_, client_, *spec, args);
  }
  if (names_change_stream(*spec, args) && server_.options.changes != nullptr) [[unlikely]] {
    divert_to_changes(*spec, args);
  } else {
    queue_or_execute(*spec, args);
  }
}

void Dispatcher::queue_or_execute(const CommandSpec& spec, Arguments args) {
  if (client_.transaction.active && !is_immediate(spec.id)) {
    multi_.queue(spec, args);
  } else if (client_.tracking == nullptr) [[likely]] {
    execute(spec, args);
  } else {
    execute_tracked(spec, args);
  }
}

// Only a read can tell whether the key is an ordinary one. No request is parsed meanwhile, so this
// request can become the current one again.
void Dispatcher::divert_to_changes(const CommandSpec& spec, Arguments args) {
  if (!client_.transaction.active && server_.monitors.any() && !feed_monitors(spec, args)) {
    return;
  }
  blocking_.execute_on_changes(spec, args, [this, &spec, bytes = std::string(request_.bytes)] {
    static_cast<void>(request_.parser.parse(bytes));  // parsed successfully before
    request_.bytes = bytes;
    request_.has_more_input = false;
    client_.last_active = server_.executor.now();
    is_replaying_ = true;
    queue_or_execute(spec, request_.parser.arguments());
    is_replaying_ = false;
    request_.parser.next();
  });
}  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the blocked command owns the closure

// The handle's own connection applies the checks and limits of the transaction's database.
void Dispatcher::divert_to_handle(const CommandSpec& spec, Arguments args) {
  if (!arity_matches(spec, args.size())) {
    pipeline_.reject(&spec, wrong_arity(spec.name));
  } else if (const std::string error = handle_command_error(client_, spec); !error.empty()) {
    pipeline_.reject(&spec, error);
  } else if (is_authorised(spec, args) && (!server_.monitors.any() || feed_monitors(spec, args))) {
    client_.last_command = spec.id;
    pipeline_.note_accepted(spec.id);
    jobs_.start_in_turn(spec, run_on_handle, args);
  }
}

// Returns null after rejecting the request.
const CommandSpec* Dispatcher::look_up(Arguments args) {
  const CommandSpec* spec = request_.is_prepared() ? request_.prepared.spec : find_command(args[0]);
  if (spec == nullptr || is_subcommand(*spec)) {
    ++server_.statistics.unknown_commands;
    if (is_http(args[0])) {
      ++server_.statistics.connections_dropped;
      host_.disconnect();
      return nullptr;
    }
    pipeline_.reject(nullptr, unknown_command(args));
    return nullptr;
  }
  if (is_container(*spec) && args.size() > 1) {
    const CommandSpec* subcommand = find_subcommand(*spec, args[1]);
    if (subcommand == nullptr) {
      ++server_.statistics.unknown_commands;
      pipeline_.reject(nullptr, unknown_subcommand(*spec, args[1]));
    }
    return subcommand;
  }
  return spec;
}

// Returns false after rejecting a command that the interactive transaction does not allow.
bool Dispatcher::interactive_txn_allows(const CommandSpec& spec) {
  client_.open->fail_if_overdue(server_.executor.now());
  const std::string refusal = interactive_txn_error(client_, spec);
  if (!refusal.empty()) {
    pipeline_.reject(&spec, refusal);
  }
  return refusal.empty();
}

// Returns false after rejecting the command.
bool Dispatcher::is_authorised(const CommandSpec& spec, Arguments args) {
  if (is_loading_users(server_) && needs_current_users(spec, args)) [[unlikely]] {
    // The connection has already waited.
    pipeline_.reject(&spec, temporary_refusal(args, kUsersAreLoading));
    return false;
  }
  if (!client_.authenticated && !is_allowed_unauthenticated(spec.id)) {
    audit_event(server_, client_,
                {.kind = auth::AuditKind::denial,
                 .protocol = {},
                 .action = spec.name,
                 .outcome = "unauthenticated"});
    pipeline_.reject(&spec, text::kNoAuth);
    return false;
  }
  // A user without permission to begin a transaction must still be able to leave the failed one.
  if (!client_.user->may_run_all() && (client_.open == nullptr || !client_.open->has_failed())) {
    if (const std::string refusal = permission_error(server_, client_, spec, args);
        !refusal.empty()) {
      pipeline_.reject(&spec, refusal);
      return false;
    }
  }
  return true;
}

// Returns false after rejecting the command.
bool Dispatcher::is_within_limits(const CommandSpec& spec) {
  if (!pipeline_.charge_request()) [[unlikely]] {
    client_.close_after_reply = true;
    pipeline_.reject(&spec, "ERR max number of clients reached for this keyspace");
    return false;
  }
  if (pipeline_.selected_account().is_full() && has_flag(spec, "denyoom")) [[unlikely]] {
    pipeline_.reject(&spec, text::kKeyspaceFull);
    return false;
  }
  return true;
}

// Returns false if the command has been rejected, or has been started in an etcd keyspace.
bool Dispatcher::accepts(const CommandSpec& spec, Arguments args) {
  if (!arity_matches(spec, args.size())) {
    pipeline_.reject(&spec, wrong_arity(spec.name));
    return false;
  }
  if (!is_authorised(spec, args) || (is_keyspace_work(spec) && !is_within_limits(spec))) {
    return false;
  }
  if (client_.subscriptions.any() && client_.protocol == codec::RespProtocol::resp2 &&
      !is_for_subscribers(spec.id)) {
    pipeline_.reject(
        &spec, "ERR Can't execute '" + std::string(spec.name) +
                   "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed "
                   "in this context");
    return false;
  }
  if (requires_collections_version(spec.id) && !has_collections(server_)) {
    pipeline_.reject(&spec, version_error(server_, text::kNoCollections));
    return false;
  }
  const KeyPositions keys = key_positions(spec, args);
  if (keys.first != 0) {
    for (std::size_t i = keys.first; i <= keys.last; i = keys.next(i)) {
      if (args[i].size() <= kShortNameBytes) [[likely]] {
        continue;
      }
      if (const std::string error = key_error(server_, spec, args[i], args); !error.empty()) {
        pipeline_.reject(&spec, error);
        return false;
      }
    }
  }
  if (client_.database.is_suspended && needs_database(client_, spec)) [[unlikely]] {
    pipeline_.reject(&spec, suspension_error(server_));
    return false;
  }
  const bool asking = std::exchange(client_.asking, false) || spec.id == CommandId::restore_asking;
  if (server_.options.cluster != nullptr) {
    client_.database = current_database(server_, client_.database);
  }
  if (uses_closed_database(server_, client_, spec, args)) [[unlikely]] {
    pipeline_.reject(&spec, kRestoreIsLoading);
    return false;
  }
  if (client_.database.is_sharded()) {
    if (client_.database.is_etcd) [[unlikely]] {
      return !divert_to_etcd(spec, args);
    }
    const std::string refusal = routing_error(spec, args, asking);
    if (!refusal.empty()) {
      pipeline_.reject(&spec, refusal);
    }
    return refusal.empty();
  }
  return true;
}

// Rejects the command or starts its translation. Returns false if it needs no keyspace.
bool Dispatcher::divert_to_etcd(const CommandSpec& spec, Arguments args) {
  if (runs_beside_etcd(spec)) {
    return false;
  }
  if (const std::string refusal = etcd_refusal(server_, client_, spec); !refusal.empty()) {
    pipeline_.reject(&spec, refusal);
    return true;
  }
  client_.last_command = spec.id;
  pipeline_.note_accepted(spec.id);
  if (!server_.monitors.any() || feed_monitors(spec, args)) {
    jobs_.start(spec, etcd_job_of(spec.id), args);
  }
  return true;
}

// Returns the error if the sharded or leaderless database is gone or this node cannot run the
// command in it; otherwise an empty string.
std::string Dispatcher::routing_error(const CommandSpec& spec, Arguments args, bool asking) {
  if (client_.database.is_leaderless()) [[unlikely]] {
    return leaderless_error(server_, client_, spec, args);
  }
  if (spec.scope == Scope::local) {
    return {};
  }
  std::string refusal = missing_database(server_, client_.database);
  // EXEC checks queued commands together, but Redis Cluster clients expect the error at once.
  if (refusal.empty() && !spans_shards(server_) &&
      (!client_.transaction.active || server_.options.cluster != nullptr)) {
    refusal = refusal_of(client_.database, spec, args);
  }
  return refusal.empty() ? moved_redirect(server_, client_, spec, args, asking) : refusal;
}

// Returns false if the command must not run.
bool Dispatcher::feed_monitors(const CommandSpec& spec, Arguments args) {
  if (client_.is_monitor && (has_effects(spec.id) || has_flag(spec, "readonly"))) {
    pipeline_.reject(&spec, "ERR Replica can't interact with the keyspace");
    return false;
  }
  if (spec.id == CommandId::reset) {
    server_.monitors.remove(client_);  // the client expects the reply, not a MONITOR line
  }
  const base::WallTime now = server_.executor.wall_now();
  std::uint32_t database = shown_database(server_, client_);
  if (spec.id == CommandId::exec && !client_.transaction.dirty) {
    for (const QueuedCommand& queued : client_.transaction.queue) {
      const std::vector<base::ByteView> queued_arguments(queued.args.begin(), queued.args.end());
      if (!has_flag(spec_of(queued.id), "admin")) {
        server_.monitors.show(now, client_, database, queued_arguments);
      }
      if (queued.id == CommandId::select) {
        const auto number = codec::parse_resp_integer(queued_arguments[1]);
        database = number ? static_cast<std::uint32_t>(*number) : database;
      }
    }
  }
  if (!has_flag(spec, "admin")) {
    server_.monitors.show(now, client_, database, args);
  }
  return socket_.is_open();  // closed if this client is itself a slow monitor
}

void Dispatcher::execute(const CommandSpec& spec, Arguments args) {
  if (server_.monitors.any() && !is_replaying_ && !feed_monitors(spec, args)) {
    return;
  }
  const Handler& handler = handler_of(spec.id);
  if (spec.id == CommandId::multi) {
    multi_.multi(spec);
  } else if (spec.id == CommandId::exec) {
    multi_.exec(spec);
  } else if (spec.id == CommandId::discard) {
    multi_.discard(spec);
  } else if (spec.id == CommandId::wait && client_.writes != nullptr &&
             client_.writes->has_to_ask(codec::parse_resp_integer(args[1]).value_or(0))) {
    pipeline_.postpone(spec, args);
    pipeline_.take_finished();
  } else if (handler.in_turn && !pipeline_.slots().empty()) {
    pipeline_.postpone(spec, args);
  } else if (handler.local != nullptr &&
             (handler.job == nullptr ||
              (handler.needs_no_job != nullptr && handler.needs_no_job(server_, args)))) {
    execute_local(spec, handler.local, args);
  } else if (handler.needs_atomic_steps != nullptr && handler.needs_atomic_steps(args, false)) {
    execute_plan(spec, encode_at_leader, args);
  } else if (handler.job != nullptr &&
             (handler.needs_no_job == nullptr || !handler.needs_no_job(server_, args))) {
    jobs_.start(spec, handler.job, args);
  } else if (handler.encode != nullptr && (!may_block(handler, args) || client_.open != nullptr)) {
    execute_plan(spec, handler.encode, args);
  } else if (handler.encode != nullptr) {
    blocking_.execute(spec, handler.encode, args);
  } else {
    OSTRAKA_UNREACHABLE("every command has a handler");
  }
}

void Dispatcher::execute_tracked(const CommandSpec& spec, Arguments args) {
  std::unique_ptr<TrackedReads> reads = tracker_.before_command(spec, args);
  const Slot* const last_before = pipeline_.slots().last();
  execute(spec, args);
  tracker_.after_command(std::move(reads), last_before);
}

void Dispatcher::execute_local(const CommandSpec& spec, LocalFunction function, Arguments args) {
  const base::Instant started = server_.executor.now();
  LocalContext context{.server = server_, .client = client_};
  if (pipeline_.slots().empty() && !client_.is_silent()) {
    const std::size_t start = pipeline_.output().size();
    codec::RespWriter reply(pipeline_.output(), client_.protocol);
    function(context, args, reply);
    pipeline_.account(spec.id, started, std::string_view(pipeline_.output()).substr(start),
                      nullptr);
  } else {
    Slot& slot = pipeline_.begin_slot(spec.id);
    codec::RespWriter reply(slot.reply, client_.protocol);
    function(context, args, reply);
    pipeline_.account(spec.id, started, slot.reply, nullptr);
    slot.is_silent = client_.is_silent() && !is_subscription(spec.id);  // REPLY ON is answered
    slot.done = true;
    pipeline_.take_finished();
  }
  request_.parser.set_unauthenticated(!client_.authenticated);
}

// The scanner learns of a SELECT late, and knows nothing of the writer id of a tracking client.
bool Dispatcher::is_encoded(const CommandSpec& spec, EncodeFunction encode) const {
  const PreparedRequest& prepared = request_.prepared;
  return !prepared.command.empty() && prepared.keyspace == client_.database.keyspace &&
         client_.tracking == nullptr && encode == handler_of(spec.id).encode;
}

void Dispatcher::execute_plan(const CommandSpec& spec, EncodeFunction encode, Arguments args) {
  // This asks about the meta shard. Other shards refuse a write when it is submitted.
  if (may_write(spec.id) && !client_.database.is_sharded() && server_.router.refuse_write()) {
    pipeline_.refuse_busy(spec);
    return;
  }
  const base::Instant started = client_.last_active;  // when it was read
  if (is_encoded(spec, encode)) {
    if (!request_.prepared.groups.empty() && host_.start_grouped(spec.id)) {
      return;
    }
    Slot& slot = pipeline_.begin_slot(spec.id);
    slot.render = Render::value;
    slot.operations = 1;
    slot.started = started;
    pipeline_.submit(slot, std::exchange(request_.prepared.command, {}), !may_write(spec.id));
    return;
  }
  Plan plan(pipeline_.builder());
  if (!encode(make_encode_context(server_, client_, spec.id), args, plan)) {
    pipeline_.answer_error(spec, plan.error());
    return;
  }
  Slot& slot = pipeline_.begin_slot(spec.id);
  slot.render = plan.render();
  slot.operations = plan.operations();
  slot.started = started;
  const bool read_only = pipeline_.builder().is_read_only();
  // A command that runs on the leader must be the only operation, and carries its own writer id.
  if (client_.tracking != nullptr && plan.render() != Render::reply) {
    add_writer_id(client_, pipeline_.builder());
  }
  pipeline_.submit(slot, pipeline_.builder().take(), read_only);
}

}  // namespace ostraka::gateway::resp
