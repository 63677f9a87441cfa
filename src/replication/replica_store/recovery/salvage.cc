#include "replication/replica_store/recovery/salvage.h"

#include "codec/changes/change_log.h"
#include "codec/log/entry.h"
#include "protocol/core/membership.h"
#include "replication/replica/membership_target.h"
#include "replication/replica_store/recovery/recovery.h"
#include "replication/replica_store/recovery/salvage_entries.h"
#include "replication/replica_store/store.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

namespace ostraka::store {
namespace {

// The no-op that replaces a slot which this member never received.
port::LogEntry noop_entry(model::LogIndex index, model::Term term) {
  port::LogEntry entry;
  entry.meta.index = index;
  entry.meta.term = term;
  entry.meta.kind = protocol::EntryKind::noop;
  return entry;
}

class SilentApplyListener final : public kv::ApplyListener {
 public:
  void on_result(model::SessionId /*session*/, model::Serial /*serial*/,
                 const base::Result<base::ByteView>& /*results*/) override {}
  void on_state_hash(model::LogIndex /*index*/, std::uint64_t /*hash*/) override {}
};

}  // namespace

Salvage::Salvage(port::Engine& engine, model::ShardId shard)
    : engine_(engine), shard_(shard), state_(open_state(false)) {}

std::unique_ptr<kv::StateMachine> Salvage::open_state(bool tolerates_log_gaps) const {
  kv::StateMachineOptions options;
  options.write_behind_bytes = 0;
  options.cache_bytes = 0;
  options.tolerates_log_gaps = tolerates_log_gaps;
  return std::make_unique<kv::StateMachine>(shard_, engine_, Options{}.sessions, options);
}

base::Result<std::optional<model::Member>> Salvage::done_for(model::Incarnation survivor) {
  OSTRAKA_ASSIGN(const kv::AppliedState applied, state_->load());
  if (applied.configuration == nullptr || applied.configuration->voters.size() != 1 ||
      applied.configuration->voters.front().incarnation != survivor) {
    return std::optional<model::Member>();
  }
  return std::optional(applied.configuration->voters.front());
}

base::Result<SalvageReport> Salvage::examine(port::LogStore& log, bool keeps_slots) {
  OSTRAKA_ASSIGN(const kv::AppliedState applied, state_->load());
  OSTRAKA_ASSIGN(port::RecoveredLog found, log.take_recovered(shard_));
  OSTRAKA_ASSIGN(Recovery recovery, recover(applied, std::move(found), nullptr, keeps_slots));
  std::vector<protocol::ConfigurationAt> known;
  if (applied.configuration != nullptr) {
    known.push_back({applied.index, applied.configuration});
  }
  std::ranges::copy_if(
      recovery.recovered.configurations, std::back_inserter(known),
      [&applied](const protocol::ConfigurationAt& at) { return at.index > applied.index; });
  if (known.empty()) {
    return base::fail(base::ErrorCode::not_found, "no member of a cluster wrote here yet");
  }
  report_.members = protocol::possible_members(known, applied.index);
  report_.voters = known.back().configuration->voters;
  for (const protocol::ConfigurationAt& at : known) {
    report_.next_id = std::max(report_.next_id, replica::next_node_id(*at.configuration));
  }
  entries_ = std::move(recovery.unapplied);
  next_ = 0;
  report_.committed = applied.index;
  report_.last = entries_.empty() ? applied.index : entries_.back().meta.index;
  report_.missing = (report_.last - applied.index) - entries_.size();
  OSTRAKA_ASSIGN(report_.written, newest_write(applied.log_time, entries_));
  return report_;
}

void Salvage::carry_out(const model::Member& survivor, OnDone on_done, LastCommand last_command) {
  on_done_ = std::move(on_done);
  survivor_ = survivor;
  last_command_ = std::move(last_command);
  if (report_.missing > 0) {
    state_ = open_state(true);
    if (auto loaded = state_->load(); !loaded.has_value()) {
      std::exchange(on_done_, {})(std::unexpected(std::move(loaded).error()));
      return;
    }
  }
  proceed();
}

void Salvage::erase(OnDone on_done) {
  const base::Status erased = state_->erase();
  if (!erased.has_value() && erased.error().code != base::ErrorCode::busy) {
    on_done(erased);
    return;
  }
  on_done_ = std::move(on_done);
  flush([this, is_erased = erased.has_value()] {
    OnDone done = std::exchange(on_done_, {});
    is_erased ? done({}) : erase(std::move(done));
  });
}

// The configuration comes last, because done_for() takes it as proof that all else is applied.
base::Status Salvage::add_last_entries() {
  model::Term term = state_->applied_term();
  for (const port::LogEntry& entry : entries_) {
    term = std::max(term, entry.meta.term);
  }
  std::string command;
  if (last_command_) {
    OSTRAKA_ASSIGN(command, last_command_(*state_));
  }
  model::LogIndex index = report_.last.next();
  const bool may_have_streams = state_->cluster_version() >= model::kClusterVersionChangeStreams;
  if (!command.empty() || may_have_streams) {
    std::string payload;
    codec::EntryBuilder builder(payload);
    builder.begin({.log_time = state_->log_time()});
    if (!command.empty()) {
      builder.add_command(command);
    }
    if (may_have_streams) {  // a consumer may have read writes that this member lacks
      codec::CommandBuilder lost;
      lost.add(codec::NoteLostChangesStep{.keyspace = model::KeyspaceId(1)}.encode());
      builder.add_command(lost.take());
    }
    builder.finish();
    entries_.push_back(entry_of(protocol::EntryKind::data, std::move(payload), index, term));
    index = index.next();
  }
  model::Configuration alone;
  alone.voters.push_back(*std::exchange(survivor_, std::nullopt));
  alone.next_id = report_.next_id;
  entries_.push_back(configuration_entry(alone, index, term));
  return {};
}

base::Status Salvage::apply_entries() {
  SilentApplyListener nobody;
  base::Status done;
  while (done.has_value() && next_ < entries_.size()) {
    const port::LogEntry& entry = entries_[next_];
    const model::LogIndex place = state_->applied().next();
    if (place < entry.meta.index) {
      const port::LogEntry missing = noop_entry(place, state_->applied_term());
      done = state_->apply({&missing, 1}, nobody);
      continue;
    }
    done = state_->apply({&entry, 1}, nobody);
    if (!done.has_value() && done.error().code == base::ErrorCode::corruption &&
        entry.meta.kind == protocol::EntryKind::data && survivor_.has_value()) {
      state_ = open_state(/*tolerates_log_gaps=*/true);
      OSTRAKA_TRY(state_->load());
      entries_[next_] = noop_entry(entry.meta.index, entry.meta.term);
      ++lost_entries_;
      done = {};
      continue;
    }
    // `busy` may also come after the entry was applied.
    next_ += state_->applied() >= entry.meta.index ? 1U : 0U;
  }
  return done.has_value() ? state_->write_out() : done;
}

void Salvage::proceed() {
  base::Status done = apply_entries();
  if (done.has_value() && survivor_.has_value()) {
    done = add_last_entries();
    done = done.has_value() ? apply_entries() : done;
  }
  if (done.has_value()) {
    flush([this] { std::exchange(on_done_, {})({}); });
  } else if (done.error().code == base::ErrorCode::busy) {
    flush([this] { proceed(); });  // the memtables are full
  } else {
    std::exchange(on_done_, {})(done);
  }
}

void Salvage::flush(std::move_only_function<void()> then) {
  engine_.flush(guard_.wrap([this, next = std::move(then)](const base::Status& flushed) mutable {
    if (flushed.has_value()) {
      next();
    } else {
      std::exchange(on_done_, {})(flushed);
    }
  }));
}

}  // namespace ostraka::store
