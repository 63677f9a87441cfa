#include "gateway/resp/connection/long_gets.h"

#include "codec/standby/export_changes.h"
#include "codec/txn/read_steps.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/database/database_migrations.h"
#include "port/task/combine.h"
#include "routing/router/shard_client.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

// Also the unread output above which no further part is read.
constexpr std::size_t kLongGetPartBytes = std::size_t{1} << 20;
constexpr base::Duration kLongGetTick = base::Duration::milliseconds(1);
constexpr base::Duration kLongGetRetryPause = base::Duration::milliseconds(100);
constexpr base::Duration kLongGetRetryMax = base::Duration::seconds(15);
// The lease outlasts a renewal that is lost in an election.
constexpr std::int64_t kLongGetLeaseMs = 30'000;
constexpr base::Duration kLongGetRenewal = base::Duration::seconds(8);

constexpr std::string_view kLongStringChanged =
    "TRYAGAIN a string above 64 MB changed before it could be sent: do not pipeline commands after "
    "this GET";

// The result of the read that follows as_of, or the failure of both.
base::ByteView after_as_of(base::ByteView results) {
  base::ByteView rest = results;
  return codec::take_value(rest).has_value() && !rest.empty() ? rest : results;
}

std::string results_refusing(std::string_view error) {
  std::string results;
  codec::ResultWriter(results).failure(codec::Failure::refused, error);
  return results;
}

}  // namespace

LongGets::LongGets(const ConnectionContext& context, CommandPipeline& pipeline)
    : server_(context.server),
      client_(context.client),
      socket_(context.socket),
      host_(context.host),
      pipeline_(pipeline) {}

// An interactive transaction reads its own writes, which no timestamp shows.
bool LongGets::take(Slot& slot, base::ByteView results) {
  std::optional<codec::LongString> string = codec::read_long_string(results);
  if (!string.has_value() || slot.id != CommandId::get || slot.is_silent ||
      client_.open != nullptr) {
    return false;
  }
  waiting_.push_back({.slot = &slot, .string = *std::move(string)});
  if (serving_.empty()) {
    serving_.spawn(serve_waiting());
  }
  return true;
}

port::Task<> LongGets::serve_waiting() {
  co_await port::yield();  // take() runs within the completion of a call
  while (socket_.is_open() && !waiting_.empty()) {
    const auto first = std::ranges::find(waiting_, pipeline_.slots().first(), &Get::slot);
    if (first != waiting_.end()) {
      Get get = std::move(*first);
      waiting_.erase(first);
      co_await serve(std::move(get));
    }
    co_await port::delay(kLongGetTick);
  }
}

port::Task<> LongGets::serve(Get get) {
  OSTRAKA_ASSERT(!transfer_.has_value(), "one reply is streamed at a time");
  Transfer& transfer = transfer_.emplace(Transfer{
      .slot = get.slot, .read = {}, .lease_owner = "get " + std::to_string(server_.prng.next())});
  static_cast<void>(codec::CommandReader(get.slot->command.view()).next(transfer.read));
  // An earlier write of this client may have been repeated in the database's new keyspace.
  if (has_moved(server_, transfer.read.keyspace)) {
    answer(base::fail(base::ErrorCode::database_moves));
    co_return;
  }
  if (!co_await choose_timestamp()) {
    co_return;
  }
  renewal_.spawn(renew_lease());
  const Results results = co_await ask_as_of(transfer.read);
  if (!socket_.is_open()) {
    co_return;
  }
  if (!results.has_value()) {
    answer(std::unexpected(results.error()));
    co_return;
  }
  const std::optional<codec::LongString> string = codec::read_long_string(after_as_of(*results));
  if (codec::sole_failure(*results).has_value()) {
    answer(*results);
  } else if (string != get.string && !pipeline_.slots().is_last(*get.slot)) {
    answer(results_refusing(kLongStringChanged));
  } else if (!string.has_value()) {
    // Only an ordinary read notices that the key is gone because its database has moved.
    Slot& slot = end_transfer();
    slot.consistency.is_progress_updated = false;
    pipeline_.session().submit(slot);
  } else {
    co_await send_string(string->length);
  }
}

port::Task<bool> LongGets::choose_timestamp() {
  const Results results = co_await ask_lease(kLongGetLeaseMs);
  if (!socket_.is_open()) {
    co_return false;
  }
  if (!results.has_value()) {
    answer(std::unexpected(results.error()));
    co_return false;
  }
  base::ByteView rest = *results;
  const auto chosen = codec::read_snapshot_timestamp(codec::take_value(rest).value_or(""));
  if (!chosen.has_value() || chosen->timestamp <= 0) {
    answer(codec::sole_failure(*results) ? *results : results_refusing(text::kBadResults));
    co_return false;
  }
  transfer_->timestamp = chosen->timestamp;
  // A timestamp that is ahead of the clocks must not expire the key early.
  transfer_->expiry_time_ms = std::min(chosen->timestamp / codec::kTimestampsPerMs,
                                       server_.router.log_time_now().as_milliseconds());
  co_return true;
}

port::Task<> LongGets::send_string(std::uint64_t length) {
  pipeline_.output().append("$" + std::to_string(length) + "\r\n");
  pipeline_.set_reply_partial(true);
  for (std::uint64_t sent = 0; sent < length;) {
    while (socket_.is_open() && socket_.pending_bytes() > kLongGetPartBytes) {
      co_await port::delay(kLongGetTick);
    }
    if (!socket_.is_open()) {
      co_return;
    }
    const Results results = co_await read_part(sent);
    if (!socket_.is_open()) {
      co_return;
    }
    codec::ResultValue part;
    if (!results.has_value() || !codec::ResultReader(after_as_of(*results)).take(part) ||
        part.kind != codec::ValueKind::bytes ||
        part.bytes.size() != std::min<std::uint64_t>(length - sent, kLongGetPartBytes)) {
      ++server_.statistics.connections_dropped;
      host_.disconnect();
      co_return;
    }
    sent += part.bytes.size();
    pipeline_.output().append(part.bytes);
    if (sent < length) {
      host_.flush();
    }
  }
  pipeline_.output().append("\r\n");
  pipeline_.set_reply_partial(false);
  Slot& slot = end_transfer();
  if (client_.has_session()) {
    slot.consistency.is_progress_updated = false;  // the reply may be newer than the slot's read
    follow_session(server_, client_, slot, base::ByteView());
  }
  pipeline_.count_hits(slot, {.hits = 1});
  pipeline_.account(slot.id, slot.started, {}, &slot);
  host_.end_slot(slot);
}

port::Task<LongGets::Results> LongGets::read_part(std::uint64_t offset) {
  codec::Operation read = transfer_->read;
  read.code = codec::OpCode::get_range;
  read.number = static_cast<std::int64_t>(offset);
  read.number2 = static_cast<std::int64_t>(offset + kLongGetPartBytes - 1);
  Results results = co_await ask_as_of(read);
  if (results.has_value()) {
    co_return results;
  }
  // The time limit counts from the first failure.
  const port::RetryPolicy policy{.on = port::RetryOn::any_error,
                                 .pause = kLongGetRetryPause,
                                 .deadline = server_.executor.now() + kLongGetRetryMax};
  co_await port::delay(policy.pause);
  co_return co_await port::retry(policy, [&] { return ask_as_of(read); });
}

// If a failed renewal matters, a later part fails.
port::Task<> LongGets::renew_lease() {
  while (true) {
    co_await port::delay(kLongGetRenewal);
    lease_calls_.spawn(ask_lease(kLongGetLeaseMs), [](const Results&) {});
  }
}

port::Task<LongGets::Results> LongGets::ask_as_of(const codec::Operation& read) {
  const codec::AsOfStep as_of{.keyspace = read.keyspace,
                              .timestamp = transfer_->timestamp,
                              .log_time_ms = transfer_->expiry_time_ms};
  codec::CommandBuilder command;
  command.add(as_of.encode());
  command.add(read);
  const base::Instant deadline = server_.executor.now() + server_.options.call_deadline;
  return router::ShardClient(server_.router).call(std::move(command), deadline);
}

port::Task<LongGets::Results> LongGets::ask_lease(std::int64_t duration_ms) {
  const codec::Operation lease = codec::export_lease(
      transfer_->read.keyspace, transfer_->lease_owner, transfer_->timestamp, duration_ms);
  const base::Instant deadline = server_.executor.now() + server_.options.call_deadline;
  return router::ShardClient(server_.router).call(lease, deadline);
}

Slot& LongGets::end_transfer() {
  if (transfer_->timestamp != 0) {
    renewal_.cancel();
    lease_calls_.spawn(ask_lease(0), [](const Results&) {});
  }
  Slot& slot = *transfer_->slot;
  transfer_.reset();
  return slot;
}

void LongGets::answer(const base::Result<base::ByteView>& results) {
  Slot& slot = end_transfer();
  pipeline_.write_reply(slot, results);
  host_.end_slot(slot);
}

}  // namespace ostraka::gateway::resp
