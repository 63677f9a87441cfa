#include "gateway/resp/connection/multi_exec.h"

#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/handlers.h"
#include "gateway/resp/connection/watched_keys.h"
#include "gateway/resp/database/colocation.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/pubsub/publishing.h"
#include "gateway/resp/script/script_plan.h"
#include "gateway/resp/txn/transaction_plan.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

bool runs_at_leader(const QueuedCommand& queued) {
  const Handler& handler = handler_of(queued.id);
  return runs_script(queued.id) || queued.id == CommandId::script_load ||
         (handler.needs_atomic_steps != nullptr &&
          handler.needs_atomic_steps(views_of(queued), true));
}

// These commands compute while their reply is rendered, which cannot yield. A leader yields
// between the commands of a transaction.
bool computes_for_long(const ServerContext& server, const std::vector<QueuedCommand>& queue) {
  constexpr std::ptrdiff_t kRenderedComputationsMax = 4;
  const auto computes = [](const QueuedCommand& queued) {
    return queued.id == CommandId::sort || queued.id == CommandId::sort_ro ||
           queued.id == CommandId::lcs;
  };
  return std::ranges::count_if(queue, computes) > kRenderedComputationsMax &&
         has_collections(server) && server.options.interpreter != nullptr;
}

}  // namespace

void MultiExec::multi(const CommandSpec& spec) {
  if (client_.transaction.active) {
    pipeline_.answer_error(spec, "ERR MULTI calls can not be nested");
    return;
  }
  client_.transaction.active = true;
  pipeline_.answer(spec, "+OK\r\n");
}

void MultiExec::discard(const CommandSpec& spec) {
  if (!client_.transaction.active) {
    pipeline_.answer_error(spec, "ERR DISCARD without MULTI");
    return;
  }
  client_.transaction.clear();
  client_.watched.clear();
  pipeline_.answer(spec, "+OK\r\n");
}

void MultiExec::queue(const CommandSpec& spec, Arguments args) {
  const Handler& handler = handler_of(spec.id);
  // Commands that change which messages the connection receives cannot be part of a transaction.
  const bool listens = (handler.in_turn && !publishes(spec.id)) ||
                       spec.id == CommandId::client_tracking ||
                       spec.id == CommandId::client_caching;
  if (listens || spec.id == CommandId::client_reply || spec.id == CommandId::ostraka_once ||
      (handler.local != nullptr && has_flag(spec, "no_multi")) ||
      (handler.encode == nullptr && handler.local == nullptr && !handler.is_computed &&
       spec.id != CommandId::script_load)) {
    pipeline_.reject(&spec, "ERR Command not allowed inside a transaction");
    return;
  }
  QueuedCommand queued{.id = spec.id, .args = {}};
  std::size_t bytes = 0;
  for (const base::ByteView word : args) {
    bytes += word.size() + sizeof(std::string);
    queued.args.emplace_back(word);
  }
  TransactionState& transaction = client_.transaction;
  if (transaction.bytes + bytes > server_.options.connection.transaction_bytes_max) {
    pipeline_.reject(&spec, "ERR the transaction is too large");
    return;
  }
  transaction.bytes += bytes;
  transaction.queue.push_back(std::move(queued));
  pipeline_.answer(spec, "+QUEUED\r\n");
}

void MultiExec::exec(const CommandSpec& spec) {
  TransactionState& transaction = client_.transaction;
  if (!transaction.active) {
    pipeline_.answer_error(spec, "ERR EXEC without MULTI");
    return;
  }
  if (transaction.dirty) {
    transaction.clear();
    client_.watched.clear();
    pipeline_.answer_error(spec, text::kExecAbort);
    return;
  }
  // Permissions may have been revoked since a command was queued.
  std::string refusal = queued_permission_error(server_, client_);
  if (refusal.empty()) {
    refusal = check_selects_of_transaction(server_, client_);
  }
  if (refusal.empty()) {
    refusal = transaction_error(server_, client_);
  }
  if (!refusal.empty()) {
    transaction.clear();
    client_.watched.clear();
    pipeline_.answer_error(spec, refusal);
    return;
  }
  if (abort_if_watched_key_moved(server_, client_)) {
    std::string reply;
    codec::RespWriter(reply, client_.protocol).null_array();
    pipeline_.answer(spec, reply);
    return;
  }
  transaction.active = false;
  if (std::ranges::any_of(transaction.queue, runs_at_leader) ||
      computes_for_long(server_, transaction.queue)) {
    jobs_.start(spec, run_scripted_exec, {});
    return;
  }
  // Local commands need the job too: a SELECT must have no effect if the transaction aborts.
  const bool takes_steps = std::ranges::any_of(transaction.queue, [](const QueuedCommand& queued) {
    const Handler& handler = handler_of(queued.id);
    return handler.is_computed || (handler.local != nullptr && !publishes(queued.id));
  });
  if (takes_steps) {
    jobs_.start(spec, run_computed_exec, {});
    return;
  }
  const std::vector<QueuedCommand> queue = std::exchange(transaction.queue, {});
  transaction.clear();
  submit_transaction(spec, queue);
}

void MultiExec::submit_transaction(const CommandSpec& spec,
                                   const std::vector<QueuedCommand>& queue) {
  const base::Instant started = server_.executor.now();
  auto parts = std::make_unique<TransactionParts>();
  parts->watch_checks = add_watch_checks(client_.watched, pipeline_.builder());
  client_.watched.clear();
  for (const QueuedCommand& queued : queue) {
    parts->parts.push_back(plan_part(server_, client_, queued, pipeline_.builder()));
  }
  if (pipeline_.builder().operation_count() == 0) {
    std::string reply;
    codec::RespWriter writer(reply, client_.protocol);
    static_cast<void>(render_transaction(*parts, {}, writer, server_));
    pipeline_.answer(spec, reply);
    return;
  }
  Slot& slot = pipeline_.begin_slot(spec.id);
  slot.started = started;
  slot.transaction = std::move(parts);
  const bool read_only = pipeline_.builder().is_read_only();
  add_writer_id(client_, pipeline_.builder());
  pipeline_.submit(slot, pipeline_.builder().take(), read_only);
}

}  // namespace ostraka::gateway::resp
