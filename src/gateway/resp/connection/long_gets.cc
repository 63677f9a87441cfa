#include "gateway/resp/connection/long_gets.h"

#include "codec/standby/export_changes.h"
#include "codec/txn/read_steps.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/database/database_migrations.h"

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
      pipeline_(pipeline),
      calls_(server_.executor, server_.router) {}

// An interactive transaction reads its own writes, which no timestamp shows.
bool LongGets::take(Slot& slot, base::ByteView results) {
  std::optional<codec::LongString> string = codec::read_long_string(results);
  if (!string.has_value() || slot.id != CommandId::get || slot.is_silent ||
      client_.open != nullptr) {
    return false;
  }
  waiting_.push_back({.slot = &slot, .string = *std::move(string)});
  if (timer_ == nullptr) {
    timer_ = server_.executor.make_timer([this] { tick(); });
  }
  timer_->arm(server_.executor.now());
  return true;
}

void LongGets::tick() {
  if (!socket_.is_open() || !is_busy()) {
    return;
  }
  const std::shared_ptr<ConnectionHost> kept = host_.shared_from_this();
  const base::Instant now = server_.executor.now();
  timer_->arm(now + kLongGetTick);
  if (!transfer_.has_value()) {
    begin_first();
    return;
  }
  if (now >= transfer_->renew_at) {
    transfer_->renew_at = now + kLongGetRenewal;
    ask_lease(kLongGetLeaseMs, nullptr);  // if a failed renewal matters, a later part fails
  }
  ask_part_if_taken();
}

void LongGets::begin_first() {
  const auto first = std::ranges::find(waiting_, pipeline_.slots().first(), &Get::slot);
  if (first == waiting_.end()) {
    return;
  }
  Transfer& transfer = transfer_.emplace(Transfer{
      .get = *first, .read = {}, .lease_owner = "get " + std::to_string(server_.prng.next())});
  waiting_.erase(first);
  static_cast<void>(codec::CommandReader(transfer.get.slot->command.view()).next(transfer.read));
  // An earlier write of this client may have been repeated in the database's new keyspace.
  if (has_moved(server_, transfer.read.keyspace)) {
    answer(base::fail(base::ErrorCode::database_moves));
  } else {
    ask_lease(kLongGetLeaseMs, &LongGets::on_timestamp);
  }
}

void LongGets::ask(codec::CommandBuilder command, Step then) {
  calls_.ask(std::move(command), server_.executor.now() + server_.options.call_deadline,
             [this, then](const Results& results) {
               if (then != nullptr && socket_.is_open()) {
                 const std::shared_ptr<ConnectionHost> kept = host_.shared_from_this();
                 (this->*then)(results);
               }
             });
}

void LongGets::ask_as_of(const codec::Operation& read, Step then) {
  const codec::AsOfStep as_of{.keyspace = read.keyspace,
                              .timestamp = transfer_->timestamp,
                              .log_time_ms = transfer_->expiry_time_ms};
  codec::CommandBuilder command;
  command.add(as_of.encode());
  command.add(read);
  ask(std::move(command), then);
}

void LongGets::ask_lease(std::int64_t duration_ms, Step then) {
  codec::CommandBuilder command;
  command.add(codec::export_lease(transfer_->read.keyspace, transfer_->lease_owner,
                                  transfer_->timestamp, duration_ms));
  ask(std::move(command), then);
}

void LongGets::on_timestamp(const Results& results) {
  if (!results.has_value()) {
    answer(std::unexpected(results.error()));
    return;
  }
  base::ByteView rest = *results;
  const auto chosen = codec::read_snapshot_timestamp(codec::take_value(rest).value_or(""));
  if (!chosen.has_value() || chosen->timestamp <= 0) {
    answer(codec::sole_failure(*results) ? *results : results_refusing(text::kBadResults));
    return;
  }
  transfer_->timestamp = chosen->timestamp;
  transfer_->renew_at = server_.executor.now() + kLongGetRenewal;
  // A timestamp that is ahead of the clocks must not expire the key early.
  transfer_->expiry_time_ms = std::min(chosen->timestamp / codec::kTimestampsPerMs,
                                       server_.router.log_time_now().as_milliseconds());
  ask_as_of(transfer_->read, &LongGets::on_string);
}

void LongGets::on_string(const Results& results) {
  if (!results.has_value()) {
    answer(std::unexpected(results.error()));
    return;
  }
  Get& get = transfer_->get;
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
    get.string = *string;
    transfer_->needs_part = true;
    pipeline_.output().append("$" + std::to_string(string->length) + "\r\n");
    pipeline_.set_reply_partial(true);
    ask_part_if_taken();
  }
}

void LongGets::ask_part_if_taken() {
  if (!transfer_->needs_part || socket_.pending_bytes() > kLongGetPartBytes) {
    return;
  }
  transfer_->needs_part = false;
  codec::Operation read = transfer_->read;
  read.code = codec::OpCode::get_range;
  read.number = static_cast<std::int64_t>(transfer_->sent);
  read.number2 = static_cast<std::int64_t>(transfer_->sent + kLongGetPartBytes - 1);
  ask_as_of(read, &LongGets::on_part);
}

void LongGets::on_part(const Results& results) {
  Transfer& transfer = *transfer_;
  const base::Instant now = server_.executor.now();
  transfer.needs_part = true;
  transfer.retry_until = std::min(transfer.retry_until, now + kLongGetRetryMax);
  if (!results.has_value() && now < transfer.retry_until) {
    timer_->arm(now + kLongGetRetryPause);
    return;
  }
  const std::uint64_t left = transfer.get.string.length - transfer.sent;
  codec::ResultValue part;
  if (!results.has_value() || !codec::ResultReader(after_as_of(*results)).take(part) ||
      part.kind != codec::ValueKind::bytes ||
      part.bytes.size() != std::min<std::uint64_t>(left, kLongGetPartBytes)) {
    ++server_.statistics.connections_dropped;
    host_.disconnect();
    return;
  }
  transfer.retry_until = base::Instant::never();
  transfer.sent += part.bytes.size();
  pipeline_.output().append(part.bytes);
  if (part.bytes.size() < left) {
    host_.flush();
    if (socket_.is_open()) {
      ask_part_if_taken();
    }
    return;
  }
  pipeline_.output().append("\r\n");
  pipeline_.set_reply_partial(false);
  Slot& slot = end_transfer();
  if (client_.has_session()) {
    slot.consistency.is_progress_updated = false;  // the reply may be newer than the slot's read
    follow_session(server_, client_, slot, base::ByteView());
  }
  ++server_.statistics.keyspace_hits;
  pipeline_.account(slot.id, slot.started, {}, &slot);
  host_.end_slot(slot);
}

Slot& LongGets::end_transfer() {
  if (transfer_->timestamp != 0) {
    ask_lease(0, nullptr);
  }
  Slot& slot = *transfer_->get.slot;
  transfer_.reset();
  return slot;
}

void LongGets::answer(const base::Result<base::ByteView>& results) {
  Slot& slot = end_transfer();
  pipeline_.write_reply(slot, results);
  host_.end_slot(slot);
}

}  // namespace ostraka::gateway::resp
