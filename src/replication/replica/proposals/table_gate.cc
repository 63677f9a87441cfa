#include "replication/replica/proposals/table_gate.h"

#include "codec/command/operation.h"
#include "codec/command/store_failure.h"

#include <algorithm>
#include <cstdint>

namespace ostraka::replica {

// Deletes and the steps that end a transaction pass the limit, as they pass a full disk.
std::optional<base::Error> TableGate::error_for(base::ByteView command) {
  if (codec::is_only(command, codec::OpCode::store_failure)) {
    return std::nullopt;
  }
  if (backlog_error_.has_value() && codec::is_store_error(backlog_error_->code) &&
      !codec::only_removes(command)) [[unlikely]] {
    return backlog_error_;
  }
  const base::Status status =
      env_.driver.can_prefetch() ? env_.state_machine.prefetch(command) : base::Status();
  return status.has_value() ? std::nullopt : std::optional(status.error());
}

// Saves the usual batch a copy.
bool TableGate::is_ready(std::span<const base::ByteView> commands) {
  port::EngineMisses misses;
  const port::EngineCache::Mode memory_only(&misses);
  return std::ranges::all_of(commands, [&](base::ByteView command) {
    return !error_for(command).has_value() && misses.empty();
  });
}

base::Status TableGate::add_commands(model::SessionId session, model::Serial first_serial,
                                     model::Serial acknowledged,
                                     std::span<const base::ByteView> commands) {
  if (backlog_error_.has_value() && !codec::is_store_error(backlog_error_->code) &&
      !std::ranges::all_of(commands, codec::only_removes)) [[unlikely]] {
    return std::unexpected(*backlog_error_);
  }
  const bool is_first = !waiting_.contains(session);
  if (is_first && is_ready(commands)) [[likely]] {
    return env_.queue.add_commands(session, first_serial, acknowledged, commands);
  }
  if (env_.driver.is_catching_up()) {
    return base::fail(base::ErrorCode::no_leader);  // transient
  }
  std::size_t bytes = sizeof(Batch);
  for (const base::ByteView command : commands) {
    bytes += command.size();
  }
  if (waiting_bytes_ > 0 && waiting_bytes_ + bytes > env_.options.proposal_bytes_max) {
    return base::fail(base::ErrorCode::busy, "commands that wait for the object store");
  }
  std::list<Batch> added;
  Batch& batch =
      added.emplace_back(session, first_serial, acknowledged,
                         std::vector<std::string>(commands.begin(), commands.end()), bytes);
  if (fetch(batch) && is_first) {
    const std::vector<base::ByteView> views(batch.commands.begin(), batch.commands.end());
    return env_.queue.add_commands(session, first_serial, acknowledged, views);
  }
  waiting_bytes_ += bytes;
  std::list<Batch>& batches = waiting_[session];
  batches.splice(batches.end(), added);
  return {};
}

bool TableGate::fetch(Batch& batch) {
  std::vector<std::optional<base::Error>> errors(batch.commands.size());
  // A long command takes many attempts, during which the shard serves no other. So the commands
  // before it must not be tried again.
  const auto read = [&] {
    const port::EngineMisses* const misses = port::EngineCache::table_misses();
    for (std::size_t i = batch.fetched; i < errors.size(); ++i) {
      errors[i] = error_for(batch.commands[i]);
      if (i != batch.fetched || (misses == nullptr ? errors[i].has_value() : !misses->empty())) {
        continue;
      }
      if (const auto error = std::exchange(errors[i], std::nullopt); error.has_value()) {
        batch.commands[i] = codec::store_failure_command(*error);
      }
      ++batch.fetched;
    }
  };
  const auto retry = [this, &batch] {
    if (fetch(batch)) {
      release(batch.session);
    }
  };
  // A failed fetch ends the attempt for all commands. The others start again, because one that
  // entered the log without its data could need a lost table too.
  for (bool has_failed = true; has_failed;) {
    if (!batch.cold.attempt(env_.engine_cache, read, retry)) {
      return false;
    }
    has_failed = false;
    for (std::size_t i = 0; i < errors.size(); ++i) {
      if (errors[i].has_value()) {
        batch.commands[i] = codec::store_failure_command(*errors[i]);
        has_failed = true;
      }
    }
  }
  return true;
}

// A refusal may make the session's owner submit commands, so the list is looked up each time.
void TableGate::release(model::SessionId session) {
  for (auto batches = waiting_.find(session);
       batches != waiting_.end() && !batches->second.front().cold.is_waiting();
       batches = waiting_.find(session)) {
    const Batch batch = std::move(batches->second.front());
    batches->second.pop_front();
    if (batches->second.empty()) {
      waiting_.erase(batches);
    }
    waiting_bytes_ -= batch.bytes;
    const std::vector<base::ByteView> views(batch.commands.begin(), batch.commands.end());
    if (const base::Status added =
            env_.queue.add_commands(session, batch.first_serial, batch.acknowledged, views);
        !added.has_value()) {
      refuse(batch, added.error().code);
    }
  }
}

void TableGate::end_leadership(base::ErrorCode code) {
  waiting_bytes_ = 0;
  for (const auto& [session, batches] : std::exchange(waiting_, {})) {
    for (const Batch& batch : batches) {
      refuse(batch, code);
    }
  }
}

void TableGate::refuse(const Batch& batch, base::ErrorCode code) {
  if (sessions_ != nullptr) {
    sessions_->on_refused(env_.shard, batch.session, batch.first_serial,
                          static_cast<std::uint32_t>(batch.commands.size()), code);
  }
}

}  // namespace ostraka::replica
