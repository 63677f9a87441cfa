#include "gateway/resp/txn/interactive_commands.h"

#include "codec/time_text.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/handlers.h"
#include "gateway/resp/pubsub/publishing.h"
#include "gateway/resp/txn/handle_commands.h"
#include "gateway/resp/txn/transaction_handles.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

constexpr std::string_view kNotAtClusterAddress =
    "ERR OSTRAKA.BEGIN does not work on an address for clients of Redis Cluster: use an ordinary "
    "one, and SELECT";
constexpr std::string_view kNoOpenTransactions =
    "ERR no OSTRAKA.BEGIN until every node runs this release and the cluster version is 3";
constexpr std::string_view kBareBegin =
    "ERR OSTRAKA.BEGIN needs HANDLE, which is safe with a client that pools or reconnects, or "
    "CONNECTION, which binds the transaction to this connection";
constexpr std::string_view kTooManyHandles =
    "BUSY this node has too many open transaction handles: end each with OSTRAKA.COMMIT or "
    "OSTRAKA.ROLLBACK";

bool has_begin_option(Arguments args, std::string_view option) {
  return std::ranges::any_of(
      args, [option](base::ByteView word) { return equals_ignoring_case(word, option); });
}

// Such a client sends no command that could run outside the transaction if BEGIN is rejected.
bool asks_for_handle(Arguments args) {
  return has_begin_option(args, "handle") && !has_begin_option(args, "connection");
}

void read_at(ArgumentCursor& in, base::WallTime now, InteractiveTransaction::Settings& terms) {
  terms.at = codec::parse_time(in.word(), now);
  terms.is_snapshot = true;
  terms.is_read_only = true;
  if (!terms.at.has_value()) {
    in.fail("ERR AT takes " + std::string(codec::kTimeForms));
  } else if (*terms.at > now) {
    in.fail("ERR the time " + codec::time_text(*terms.at) + " has not come yet: here it is " +
            codec::time_text(now));
  }
}

// Returns an error reply, or an empty string.
std::string read_begin(Arguments args, base::WallTime now,
                       InteractiveTransaction::Settings& terms) {
  bool is_serializable = false;
  int forms = 0;
  ArgumentCursor in(args.subspan(1));
  while (in.has_more()) {
    if (in.take("handle") || in.take("connection")) {
      ++forms;
    } else if (in.take("readonly")) {
      terms.is_read_only = true;
    } else if (in.take("snapshot")) {
      terms.is_snapshot = true;
    } else if (in.take("serializable")) {
      is_serializable = true;
    } else if (in.take("locking")) {
      terms.is_locking = true;
    } else if (!terms.at.has_value() && in.take("at", 1)) {
      read_at(in, now, terms);
    } else {
      in.fail();
    }
  }
  in.require(forms <= 1, "ERR OSTRAKA.BEGIN takes either HANDLE or CONNECTION");
  in.require(!(terms.is_locking && terms.is_snapshot),
             "ERR LOCKING goes with neither SNAPSHOT nor AT");
  in.require(!(is_serializable && terms.is_snapshot),
             "ERR SERIALIZABLE goes with neither SNAPSHOT nor AT");
  return in.error();
}

std::unique_ptr<router::Transaction> begin_at(router::Router& router, ClientState& client,
                                              const InteractiveTransaction::Settings& terms) {
  if (terms.is_snapshot) {
    return router.begin_snapshot(terms.at, terms.time_max);
  }
  if (!terms.is_locking) {
    return router.begin_transaction();
  }
  if (client.txn_priority == nullptr) {
    client.txn_priority = std::make_shared<router::TxnPriority>();
  }
  return router.begin_pessimistic(client.txn_priority);
}

// Returns an error reply, or an empty string.
std::string_view begin_error(ServerContext& server, const ClientState& client, Arguments args) {
  if (server.options.cluster != nullptr) {
    return kNotAtClusterAddress;
  }
  if (!server.router.has_transactions()) {
    return version_error(server, kNoOpenTransactions);
  }
  if (asks_for_handle(args)) {
    return server.options.handles->is_full() ? kTooManyHandles : std::string_view();
  }
  if (!has_begin_option(args, "connection")) {
    if (server.info.cluster_version() >= kClusterVersionHandles) {
      return kBareBegin;
    }
    server.options.handles->note_bare_begin(client.address);
  }
  return {};
}

// Restores the selected database, as after an aborted MULTI, so that a retry starts the same way.
void end_uncommitted(ClientState& client) {
  client.database = client.database_at_begin;
  client.open.reset();
}

// No call reports this abort to OSTRAKA.LAST, and the guarantees of earlier commands are void.
void drop_open(ClientState& client, CommandId by) {
  end_uncommitted(client);
  client.last = {.id = by, .failure = base::Certainty::definite};
}

bool ends_open(CommandId id) {
  return id == CommandId::ostraka_commit || id == CommandId::ostraka_rollback ||
         id == CommandId::reset || id == CommandId::quit;
}

bool is_allowed_in_interactive_txn(const CommandSpec& spec) {
  const CommandId id = spec.id;
  const Handler& handler = handler_of(id);
  if (id == CommandId::ostraka_begin || id == CommandId::watch ||
      id == CommandId::client_tracking || id == CommandId::client_reply ||
      (handler.in_turn && !publishes(id))) {
    return false;
  }
  // A command that reads keys without naming them could not be validated at commit.
  return handler.local != nullptr || has_keys(spec) || runs_script(id) ||
         is_outside_interactive_txn(id);
}

bool scans_keys(CommandId id) {
  return id == CommandId::keys || id == CommandId::scan || id == CommandId::dbsize ||
         id == CommandId::randomkey || id == CommandId::ostraka_range;
}

}  // namespace

void answer_begin(LocalContext& context, Arguments args, codec::RespWriter& reply) {
  ServerContext& server = context.server;
  ClientState& client = context.client;
  InteractiveTransaction::Settings terms{
      .began = server.executor.now(),
      .time_max = server.options.connection.open_transaction_max,
      .message_bytes_max = server.options.connection.transaction_bytes_max};
  std::string refusal = read_begin(args, server.router.log_time_now(), terms);
  if (refusal.empty()) {
    refusal = begin_error(server, client, args);
  }
  if (!refusal.empty()) {
    note_refused(client, &spec_of(CommandId::ostraka_begin), args, refusal);
    reply.error(refusal);
    return;
  }
  auto transaction = std::make_unique<InteractiveTransaction>(
      server, begin_at(server.router, client, terms), terms);
  if (asks_for_handle(args)) {
    const HandleId id = server.options.handles->begin(
        server, client, handle_owner_of(server, client), std::move(transaction));
    reply.bulk(id.text());
    return;
  }
  client.database_at_begin = client.database;
  client.open = std::move(transaction);
  reply.simple("OK");
}

void answer_rollback(LocalContext& context, Arguments /*words*/, codec::RespWriter& reply) {
  if (context.client.open == nullptr) {
    reply.error("ERR OSTRAKA.ROLLBACK without OSTRAKA.BEGIN");
    return;
  }
  drop_open(context.client, CommandId::ostraka_rollback);
  reply.simple("OK");
}

JobTask<> run_commit(JobContext* job, Arguments /*args*/) {
  InteractiveTransaction* const open = job->client.open.get();
  if (open == nullptr) {
    co_return reject("ERR OSTRAKA.COMMIT without OSTRAKA.BEGIN");
  }
  if (open->has_failed()) {
    const std::string refusal = open->refusal();
    drop_open(job->client, CommandId::ostraka_commit);
    co_return reject(refusal);
  }
  job->needs_latest = true;  // transactions ignore READONLY
  job->on_failure = [job] { end_uncommitted(job->client); };
  job->has_messages = open->held_bytes() > 0;
  open->commit_next();
  // A placeholder write, so that a commit without a response has an unknown outcome.
  job->call.add({.code = codec::OpCode::touch, .keyspace = job->client.database.keyspace});
  co_await job->submit();
  // Publishes before the reply is started, because the client may be a subscriber itself.
  std::exchange(job->client.open, nullptr)->publish(job->server.channels);
  job->reply.simple("OK");
  co_return {};
}

std::string interactive_txn_error(const ClientState& client, const CommandSpec& spec) {
  if (ends_open(spec.id)) {
    return {};
  }
  if (client.open->has_failed()) {
    return client.open->refusal() + "; OSTRAKA.ROLLBACK ends it";
  }
  if (scans_keys(spec.id)) {
    return client.open->is_snapshot() && client.open->is_read_only()
               ? std::string()
               : "ERR '" + std::string(spec.name) +
                     "' is not allowed after OSTRAKA.BEGIN, unless that is SNAPSHOT READONLY";
  }
  if (!is_allowed_in_interactive_txn(spec)) {
    return "ERR '" + std::string(spec.name) + "' is not allowed after OSTRAKA.BEGIN";
  }
  if (client.open->is_read_only() && has_effects(spec.id)) {
    return "ERR '" + std::string(spec.name) + "' may write, and the transaction is READONLY";
  }
  return {};
}

void note_refused(ClientState& client, const CommandSpec* spec, Arguments args,
                  std::string_view error) {
  if (client.open != nullptr) {
    client.open->fail(error);
    return;
  }
  // In these states the following commands would not run anyway.
  const bool is_harmless =
      !client.authenticated || client.transaction.active ||
      (client.subscriptions.any() && client.protocol == codec::RespProtocol::resp2);
  if (spec != nullptr && spec->id == CommandId::ostraka_begin && !is_harmless &&
      !asks_for_handle(args)) {
    client.database_at_begin = client.database;
    client.open = std::make_unique<InteractiveTransaction>(error);
  }
}

}  // namespace ostraka::gateway::resp
