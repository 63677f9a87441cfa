#include "gateway/resp/connection/migration_retry.h"

#include "gateway/resp/command/handlers.h"
#include "gateway/resp/database/databases.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

// Retry interval while no migration is known; the replica that rejected the call may have lagged.
constexpr base::Duration kParkedRetryInterval = base::Duration::milliseconds(50);

bool may_use_other_databases(CommandId id) {
  return id == CommandId::exec || id == CommandId::flushall || id == CommandId::swapdb ||
         id == CommandId::move || id == CommandId::copy || id == CommandId::ostraka_once ||
         runs_script(id);
}

// Conservative: may return true for a command that no shard executed.
bool was_done_by_shard(const Slot& slot) {
  return slot.done && (!slot.command.empty() || slot.id == CommandId::exec ||
                       (handler_of(slot.id).job != nullptr && slot.id != CommandId::select));
}

// Whether the command may overtake a read. An earlier WATCH is only stricter, and reads in other
// shards are unordered.
bool may_pass_a_read(const ServerContext& server, const Slot& slot) {
  if (slot.id == CommandId::watch) {
    return true;
  }
  if (slot.command.empty() || !slot.read_only || may_use_other_databases(slot.id)) {
    return false;
  }
  const model::KeyspaceId keyspace = codec::first_keyspace(slot.command.view());
  return model::is_partitioned(keyspace) && !has_moved(server, keyspace);
}

// A finished read whose reply has not been sent, and that has no effect besides that reply.
bool is_repeatable_read(const Slot& slot) {
  return slot.done && slot.read_only && !slot.command.empty() && slot.transaction == nullptr &&
         slot.render != Render::reply;
}

// The shards of a database stop serving one by one, so reads after a parked command may have been
// answered. Repeating them after that command restores the order; otherwise it would have to fail.
// Returns the number of reads that were parked.
std::uint32_t park_overtaking_reads(const ServerContext& server, const Pipeline& pipeline) {
  std::vector<Slot*> reads;
  bool is_after_parked = false;
  for (Slot* slot = pipeline.first(); slot != nullptr; slot = slot->next) {
    if (slot->is_parked) {
      is_after_parked = true;
    } else if (is_repeatable_read(*slot) && relocate(server, slot->command.view()).has_value()) {
      if (is_after_parked) {
        reads.push_back(slot);
      }
    } else if (was_done_by_shard(*slot) && !may_pass_a_read(server, *slot)) {
      // Reads before this command cannot be repeated.
      reads.clear();
      is_after_parked = false;
    }
  }
  for (Slot* read : reads) {
    read->done = false;
    read->is_parked = true;
    read->reply.clear();
  }
  return static_cast<std::uint32_t>(reads.size());
}

}  // namespace

MigrationRetry::MigrationRetry(const ConnectionContext& context, CommandPipeline& pipeline,
                               JobRunner& jobs)
    : server_(context.server),
      client_(context.client),
      socket_(context.socket),
      host_(context.host),
      pipeline_(pipeline),
      jobs_(jobs) {}

bool MigrationRetry::follow_database() {
  if ((migrations_seen_ != server_.moves.count() || parked_ > 0) && !pipeline_.slots().empty()) {
    return false;
  }
  migrations_seen_ = server_.moves.count();
  client_.database = current_database(server_, client_.database);
  return true;
}

bool MigrationRetry::waits_for_switch(Arguments args) const {
  const base::Instant now = client_.last_active;  // when it was read
  if (args.empty() || server_.draining || !server_.moves.holds_any(now)) {
    return false;
  }
  const CommandSpec* const spec = resolve_command(args);
  return spec != nullptr &&
         (may_use_other_databases(spec->id) ||
          (spec->scope != Scope::local && server_.moves.holds(client_.database.keyspace, now)));
}

void MigrationRetry::on_databases_changed() {
  if (!jobs_.is_running()) {  // a running job finishes in its original keyspace
    client_.database = current_database(server_, client_.database);
  }
  if (client_.open != nullptr) {
    client_.open->note_move();
  }
  if (parked_ > 0) {
    parked_timer_->arm(server_.executor.now());
  }
}

bool MigrationRetry::park(Slot& slot, const base::Error& error) {
  const base::ByteView command = slot.command.view();
  return !command.empty() &&
         explain_by_migration(server_, command, error).code == base::ErrorCode::database_moves &&
         park(slot, command, slot.deadline);
}

void MigrationRetry::park_job(base::ByteView command, const base::Error& error) {
  Slot& slot = *jobs_.slot();
  const base::Error explained = explain_by_migration(server_, command, error);
  if (explained.code != base::ErrorCode::database_moves || slot.request.raw_request().empty() ||
      !park(slot, command, jobs_.deadline())) {
    jobs_.abandon(explained);
  }
}

// An interactive transaction has read the old keyspace, so its client must start it again.
bool MigrationRetry::park(Slot& slot, base::ByteView command, base::Instant deadline) {
  const base::Instant now = server_.executor.now();
  if (client_.open != nullptr || now >= deadline) {
    return false;
  }
  if (parked_timer_ == nullptr) {
    parked_timer_ = server_.executor.make_timer([this] { resubmit_parked(); });
  }
  slot.is_parked = true;
  if (parked_++ == 0) {
    const bool is_known = has_moved(server_, codec::first_keyspace(command));
    parked_timer_->arm(is_known ? now : now + kParkedRetryInterval);
  }
  server_.pause.ask_always();
  return true;
}

// Runs once no call is in flight, because a parked command that a later command has overtaken must
// fail instead of running out of order.
void MigrationRetry::resubmit_parked() {
  const std::shared_ptr<ConnectionHost> kept = host_.shared_from_this();
  const base::Instant now = server_.executor.now();
  if (!socket_.is_open() || parked_ == 0) {
    return;
  }
  const bool is_idle =
      pipeline_.session().in_flight() == 0 && (!jobs_.is_running() || jobs_.slot()->is_parked ||
                                               jobs_.has_long_reply() || jobs_.awaits_turn());
  if (is_idle) {
    parked_ += park_overtaking_reads(server_, pipeline_.slots());
  }
  std::vector<Slot*> slots;
  std::size_t overtaken = 0;  // this many slots at the front were overtaken
  std::size_t overtaken_reads = 0;
  for (Slot* slot = pipeline_.slots().first(); is_idle && slot != nullptr; slot = slot->next) {
    if (slot->is_parked) {
      slots.push_back(slot);
    } else if (was_done_by_shard(*slot)) {
      overtaken = slots.size();
      overtaken_reads = may_pass_a_read(server_, *slot) ? overtaken_reads : slots.size();
    }
  }
  parked_timer_->arm(now + kParkedRetryInterval);
  for (std::size_t i = 0; i < slots.size() && socket_.is_open(); ++i) {
    Slot& slot = *slots[i];
    slot.is_parked = false;
    --parked_;
    if (&slot == jobs_.slot()) {  // a job is always the last slot
      jobs_.restart();
      host_.flush();
      host_.close_if_requested();
      host_.resume_reading_if_possible();
      return;
    }
    std::optional<std::string> command = relocate(server_, slot.command.view());
    if (i < (slot.read_only ? overtaken_reads : overtaken) || now >= slot.deadline ||
        !command.has_value()) {
      slot.deadline = now;  // so it is not parked again
      host_.on_complete(slot, base::fail(base::ErrorCode::database_moves));
    } else {
      slot.command = base::Buffer::take(*std::move(command));
      slot.consistency.is_progress_updated = false;  // it referred to the rejected attempt
      pipeline_.session().submit(slot);
    }
  }
}

}  // namespace ostraka::gateway::resp
