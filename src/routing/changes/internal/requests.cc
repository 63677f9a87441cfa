#include "routing/changes/internal/requests.h"

#include "codec/changes/change_log.h"
#include "port/task/wait.h"

#include <algorithm>
#include <utility>

namespace ostraka::changes {
namespace {

constexpr base::Duration kRepeatPauseMin = base::Duration::milliseconds(20);
constexpr base::Duration kRepeatPauseMax = base::Duration::milliseconds(250);
constexpr base::Duration kOverdueAfter = base::Duration::milliseconds(250);

// The cluster may have been replaced, which a consumer must not take for a quiet stream.
bool is_cluster_closed(base::ErrorCode code) {
  return code == base::ErrorCode::loading || code == base::ErrorCode::lock_not_held;
}

// The first operation of a command can fail while the others succeed.
std::optional<base::Error> error_of_first(base::ByteView results) {
  const base::Result<base::ByteView> first = codec::take_value(results);
  return first.has_value() ? codec::change_log_error_of(*first) : first.error();
}

port::Task<base::Result<std::string>> await_reply(
    port::Completion<base::Result<std::string>> reply) {
  co_return co_await reply;
}

}  // namespace

void Requests::send(std::span<const codec::Operation> operations, Shards::OnResults done) {
  Pending pending{.command = {},
                  .keyspace = operations.front().keyspace,
                  .position = std::string(operations.front().key),
                  .sent_at = executor_.now(),
                  .passes_fence = codec::passes_migration_fence(operations.front())};
  for (const codec::Operation& operation : operations) {
    pending.command.add(operation);
  }
  tasks_.spawn(repeat_until_answered(std::move(pending)), std::move(done));
}

port::Task<base::Result<std::string>> Requests::call(const codec::Operation& operation) {
  port::Completion<base::Result<std::string>> reply;
  send(operation, reply.callback());
  return await_reply(std::move(reply));
}

port::Task<base::Result<std::string>> Requests::repeat_until_answered(Pending request) {
  const auto pending =
      pending_.insert(pending_.end(), std::move(request));  // only this task erases it
  for (;;) {
    base::Result<std::string> results = co_await port::completion<base::Result<std::string>>(
        [&](auto done) { shards_.ask(pending->command, std::move(done)); });
    std::optional<base::Error> error =
        results.has_value() ? error_of_first(*results) : results.error();
    if (!error.has_value()) {
      pending_.erase(pending);
      co_return results;
    }
    // The source of a migration would refuse the request forever.
    const bool is_final = !pending->passes_fence || error->code == base::ErrorCode::not_found ||
                          error->code == base::ErrorCode::database_moves;
    const base::Result<Keyspace> holder = shards_.keyspace(pending->keyspace);
    if (!holder.has_value() || (holder->id != pending->keyspace && is_final)) {
      pending_.erase(pending);
      co_return holder.has_value() ? base::fail(base::ErrorCode::database_moves)
                                   : std::unexpected(holder.error());
    }
    if (!base::is_retryable_if_idempotent(error->code) || is_cluster_closed(error->code)) {
      pending_.erase(pending);
      co_return std::unexpected(*error);
    }
    pending->last_error = std::move(error);
    const base::Duration waited = executor_.now() - pending->sent_at;
    co_await port::delay(std::clamp(waited / 4, kRepeatPauseMin, kRepeatPauseMax));
  }
}

std::optional<Holdup> Requests::holdup() const {
  if (pending_.empty() || executor_.now() - pending_.front().sent_at < kOverdueAfter) {
    return std::nullopt;
  }
  const Pending& oldest = pending_.front();
  return Holdup{.shard = shards_.shard_at(oldest.keyspace, oldest.position),
                .reason = oldest.last_error.has_value()
                              ? "does not answer (" + oldest.last_error->to_string() + ")"
                              : "does not answer"};
}

}  // namespace ostraka::changes
