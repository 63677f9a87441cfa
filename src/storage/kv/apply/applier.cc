#include "storage/kv/apply/applier.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/cluster/directory.h"
#include "codec/command/result_value.h"
#include "codec/log/configuration.h"
#include "model/replication_descriptor.h"
#include "storage/kv/reshard/merge.h"
#include "storage/kv/reshard/split.h"
#include "storage/kv/shared_storage.h"
#include "storage/kv/state/checksum_scan.h"
#include "storage/kv/state/state_hash.h"

#include <algorithm>
#include <memory>
#include <tuple>
#include <utility>

namespace ostraka::kv {
namespace {

// Buffer capacity retained between batches.
constexpr std::size_t kArenaKept = std::size_t{4} << 20;

}  // namespace

base::Status Applier::apply(std::span<const port::LogEntry> entries, ApplyListener& listener) {
  if (state_.work.has_entry()) [[unlikely]] {
    OSTRAKA_ASSERT(
        !entries.empty() && entries.front().meta.index == state_.work.position().index.next(),
        "a suspended entry is applied again");
    OSTRAKA_TRY(resume_commands(listener));
    entries = entries.subspan(1);
  }
  if (state_.shared != nullptr && !state_.meta.is_log_only()) [[unlikely]] {
    return apply_shared(entries, listener);
  }
  OSTRAKA_TRY(state_.buffer.check_epoch());
  if (!state_.buffer.is_writing()) {
    OSTRAKA_TRY(state_.buffer.wait_for_write());
  }
  OSTRAKA_TRY(flush_if_full());  // backpressure: apply nothing while the engine refuses writes
  for (const port::LogEntry& entry : entries) {
    OSTRAKA_TRY(apply_one(entry, listener));
    if (state_.buffer.is_write_due()) {
      deliver(listener);
      OSTRAKA_TRY(flush_if_full());
    }
  }
  deliver(listener);
  return {};
}

// An entry that needs a table which is not cached cannot wait for it, and is undone by a reload.
// The engine therefore gets each entry before the next one begins.
base::Status Applier::apply_shared(std::span<const port::LogEntry> entries,
                                   ApplyListener& listener) {
  tables::LayeredEngine& engine = state_.shared->engine();
  OSTRAKA_TRY(state_.write());
  for (const port::LogEntry& entry : entries) {
    std::ignore = engine.take_read_error();
    OSTRAKA_TRY(apply_one(entry, listener));
    OSTRAKA_TRY(engine.take_read_error());  // no result may rest on a read that failed
    is_inside_entry_ = false;
    deliver(listener);
    OSTRAKA_TRY(state_.write());
  }
  return {};
}

// Without begin_entry(), whose writes would belong neither before nor after the job's snapshot.
base::Status Applier::apply_manifest_step(codec::EntryReader& reader, const port::LogEntry& entry) {
  base::ByteView body;
  OSTRAKA_ASSIGN(const bool present, reader.next(body));
  OSTRAKA_ASSIGN(const ManifestStep step, decode_manifest_step(present ? body : ""));
  if (state_.shared == nullptr) {
    return base::fail(base::ErrorCode::malformed, "log entry: a manifest for local storage");
  }
  state_.shared->apply(step, entry.meta.index);
  note_applied(entry);
  return {};
}

// Blocks on the write in flight only when twice the limit has accumulated.
base::Status Applier::flush_if_full() {
  const std::size_t limit = state_.options.write_behind_bytes;
  if (!state_.buffer.is_write_due()) {
    return {};
  }
  // With shared storage, reads need the manifest that a write stores, so no write stays in flight.
  if (limit == 0 || state_.shared != nullptr) {
    return state_.write();
  }
  if (state_.buffer.is_writing() && state_.buffer.waiting_bytes() <= 2 * limit) {
    return {};
  }
  OSTRAKA_TRY(state_.buffer.wait_for_write());
  state_.begin_write();
  return state_.buffer.is_writing() ? base::Status() : state_.buffer.wait_for_write();
}

base::Status Applier::apply_one(const port::LogEntry& entry, ApplyListener& listener) {
  OSTRAKA_ASSERT(entry.meta.index == state_.meta.applied.index.next(),
                 "entries come in index order");
  switch (entry.meta.kind) {
    case protocol::EntryKind::noop:
      break;
    case protocol::EntryKind::configuration:
      OSTRAKA_TRY(apply_configuration(entry));
      break;
    case protocol::EntryKind::data:
      if (!state_.meta.is_log_only()) [[likely]] {
        return apply_data(entry, listener);
      }
      // The log time is the clock of a log-only leader.
      if (const auto header = codec::EntryReader(entry.payload.view()).header();
          header.has_value()) {
        state_.meta.applied.log_time = std::max(state_.meta.applied.log_time, header->log_time);
      }
      break;
  }
  note_applied(entry);
  return {};
}

base::Status Applier::begin_entry(const codec::EntryHeader& header) {
  is_inside_entry_ = true;
  state_.meta.applied.log_time = std::max(state_.meta.applied.log_time, header.log_time);
  if ((header.semantics_version & codec::kContinuesTimeline) == 0) {
    state_.lineage.branch(state_.meta.applied.log_time);
  }
  state_.begin_timestamp();
  sessions_.expire();
  state_.begin_entry();
  entry_result_bytes_ = 0;
  return state_.change_log.begin_entry();
}

base::Status Applier::end_commands() {
  OSTRAKA_TRY(state_.buffer.old_versions.status());
  return state_.change_log.end_entry();
}

void Applier::note_applied(const port::LogEntry& entry) {
  state_.meta.applied.index = entry.meta.index;
  state_.meta.applied.term = entry.meta.term;
}

base::Status Applier::apply_configuration(const port::LogEntry& entry) {
  OSTRAKA_ASSIGN(auto decoded, codec::decode_configuration(entry.payload.view()));
  state_.set_configuration(std::make_shared<const model::Configuration>(std::move(decoded)),
                           entry.meta.index, entry.payload.view());
  return {};
}

base::Status Applier::apply_data(const port::LogEntry& entry, ApplyListener& listener) {
  codec::EntryReader reader(entry.payload.view());
  const base::Result<codec::EntryHeader> decoded = reader.header();
  const bool skips = planted(base::PlantedBug::kv_skip_unknown_entries) ||
                     planted(base::PlantedBug::sim_next_version);
  if (skips && !decoded.has_value() && decoded.error().code == base::ErrorCode::format_unknown) {
    note_applied(entry);
    return {};
  }
  OSTRAKA_ASSIGN(const codec::EntryHeader header, decoded);
  if (header.type == codec::EntryType::manifest_step) [[unlikely]] {
    return apply_manifest_step(reader, entry);
  }
  if (has_repeats(header, reader)) {
    // Stored replies are read from the engine.
    deliver(listener);
    OSTRAKA_TRY(state_.write());
  }
  if (header.type == codec::EntryType::merge_shards) {
    OSTRAKA_TRY(prepare_merge(reader, listener));
  }
  if (header.type == codec::EntryType::commands) [[likely]] {
    if (state_.mvcc.is_retained() && state_.locks.shard_lock().has_value()) [[unlikely]] {
      OSTRAKA_TRY(prepare_flush(reader, entry.meta.index, listener));
    }
    return begin_commands(
        entry,
        {.index = entry.meta.index, .term = entry.meta.term, .header = header, .reader = reader},
        listener);
  }
  OSTRAKA_TRY(begin_entry(header));
  switch (header.type) {
    case codec::EntryType::register_session:
      if (!header.session.is_none()) {
        sessions_.add(header.session);
        reply_.clear();
        codec::ResultWriter(reply_).ok();
        arena_.append(reply_);
        queue_result(header.session, header.first_serial);
      }
      break;
    case codec::EntryType::raise_cluster_version:
      OSTRAKA_TRY(raise_cluster_version(reader));
      break;
    case codec::EntryType::define_shard:
      OSTRAKA_TRY(define_shard(reader));
      break;
    case codec::EntryType::split_shard:
      OSTRAKA_TRY(split_shard(reader, entry.meta.index, listener));
      break;
    case codec::EntryType::merge_shards:
      OSTRAKA_TRY(merge_shards(reader, entry.meta.index, listener));
      break;
    case codec::EntryType::commands:
    case codec::EntryType::advance_time:
    case codec::EntryType::state_hash:
    case codec::EntryType::consistency_check:
    case codec::EntryType::manifest_step:
      break;
  }
  note_applied(entry);
  if (header.type == codec::EntryType::define_shard) [[unlikely]] {
    store_bounds(listener);
  }
  if (header.type == codec::EntryType::consistency_check) [[unlikely]] {
    return begin_check(reader, entry.meta.index);
  }
  return header.type == codec::EntryType::state_hash ? report_state_hash(entry.meta.index, listener)
                                                     : base::Status();
}

base::Status Applier::raise_cluster_version(codec::EntryReader& reader) {
  base::ByteView body;
  OSTRAKA_ASSIGN(const bool present, reader.next(body));
  base::Reader in(body);
  const std::uint64_t version = in.varint();
  if (!present || !in.finished()) {
    return base::fail(base::ErrorCode::malformed, "log entry: cluster version");
  }
  const base::Status known = state_.meta.check_version_known(version);
  if (!known.has_value() && planted(base::PlantedBug::kv_skip_unknown_entries)) {
    return {};
  }
  OSTRAKA_TRY(known);
  // Two leaders may have proposed a raise, so the version only goes up.
  state_.meta.applied.cluster_version =
      std::max(state_.meta.applied.cluster_version,
               model::ClusterVersion(static_cast<model::ClusterVersion::rep>(version)));
  if (state_.lineage.empty()) {
    state_.lineage.branch(state_.meta.applied.log_time);
  }
  return {};
}

base::Status Applier::define_shard(codec::EntryReader& reader) {
  base::ByteView body;
  OSTRAKA_ASSIGN(const bool present, reader.next(body));
  OSTRAKA_ASSIGN(model::ShardBounds bounds, codec::decode_bounds(present ? body : ""));
  // Unsharded keyspaces belong to the meta shard, whose keys are in the same engine.
  if (!state_.options.learns_bounds || !model::is_partitioned(bounds.keyspace) ||
      (!bounds.upper.empty() && bounds.lower >= bounds.upper)) {
    return base::fail(base::ErrorCode::malformed, "log entry: bounds that the shard cannot have");
  }
  if (const auto& members = state_.meta.applied.configuration;
      members != nullptr && members->is_log_only(state_.options.self) &&
      !state_.meta.extent.bounds().has_value()) {
    state_.meta.applied.cluster_version = model::kClusterVersionLogReplicas;
    return {};
  }
  // Only the first definition counts: other bounds would expose another shard's keys or hide ours.
  if (!state_.meta.extent.bounds().has_value()) {
    state_.set_bounds(std::move(bounds));
    if (state_.meta.extent.is_multi_leader()) {
      state_.change_log.begin_for_sites(state_.meta.extent.bounds()->keyspace);
    }
    // Shards with bounds exist only from version 2 on, and a new shard gets no raise entry.
    state_.meta.applied.cluster_version =
        std::max(state_.meta.applied.cluster_version, model::ClusterVersion(2));
  }
  return {};
}

// A failed apply reloads the state from the engine. Without its bounds there, the replica would not
// be seen by a neighbour's snapshot that covers its keys, and would replay its log over them.
void Applier::store_bounds(ApplyListener& listener) {
  deliver(listener);
  std::ignore = state_.write();  // an engine that refuses now gets the bounds with the next write
}

base::Status Applier::split_shard(codec::EntryReader& reader, model::LogIndex index,
                                  ApplyListener& listener) {
  base::ByteView body;
  OSTRAKA_ASSIGN(const bool present, reader.next(body));
  OSTRAKA_ASSIGN(const codec::ShardSplit split, codec::decode_split(present ? body : ""));
  if (kv::split_shard(state_, split, index)) {
    deliver(listener);  // notify in log order
    listener.on_split(split.child);
  }
  return {};
}

base::Status Applier::prepare_merge(codec::EntryReader reader, ApplyListener& listener) {
  base::ByteView body;
  OSTRAKA_ASSIGN(const bool present, reader.next(body));
  OSTRAKA_ASSIGN(const codec::ShardMerge merge, codec::decode_merge(present ? body : ""));
  if (merge.step != codec::MergeStep::absorb || !is_due(state_, merge)) {
    return {};
  }
  deliver(listener);  // notify in log order
  OSTRAKA_TRY(state_.write());
  return listener.prepare_absorb(merge.other, merge.frozen_at);
}

base::Status Applier::prepare_flush(const codec::EntryReader& reader, model::LogIndex index,
                                    ApplyListener& listener) {
  deliver(listener);
  for (;;) {
    OSTRAKA_ASSIGN(const bool is_done, mvcc_flush_.step(reader, index));
    if (is_done) {
      return {};
    }
    if (listener.allows_yield()) {
      return base::fail(base::ErrorCode::busy, "the keys of a flush are being kept");
    }
  }
}

base::Status Applier::merge_shards(codec::EntryReader& reader, model::LogIndex index,
                                   ApplyListener& listener) {
  base::ByteView body;
  OSTRAKA_ASSIGN(const bool present, reader.next(body));
  OSTRAKA_ASSIGN(const codec::ShardMerge merge, codec::decode_merge(present ? body : ""));
  if (!is_due(state_, merge)) {
    return {};
  }
  OSTRAKA_TRY(kv::merge_shards(state_, merge, index));
  if (merge.step == codec::MergeStep::absorb) {
    listener.on_absorbed(merge.other);
  }
  return {};
}

base::Status Applier::report_state_hash(model::LogIndex index, ApplyListener& listener) {
  const base::Status written = state_.write();
  if (!written.has_value()) {
    // A replica whose engine stalls skips this comparison.
    return written.error().code == base::ErrorCode::busy ? base::Status() : written;
  }
  // Only tests ask for this hash. It is skipped if the object store fails.
  const tables::AllowStoreWaits waits;
  const base::Result<std::uint64_t> hash = hash_state(state_, sessions_);
  if (state_.shared != nullptr && !state_.shared->engine().take_read_error().has_value()) {
    return {};
  }
  OSTRAKA_TRY(hash);
  listener.on_state_hash(index, *hash);
  return {};
}

base::Status Applier::begin_check(codec::EntryReader& reader, model::LogIndex index) {
  base::ByteView body;
  OSTRAKA_ASSIGN(const bool present, reader.next(body));
  base::Reader in(body);
  const std::uint64_t check = in.varint();
  if (!present || !in.finished()) {
    return base::fail(base::ErrorCode::malformed, "log entry: consistency check");
  }
  ChecksumListener* const listener = state_.options.checksums;
  if (listener == nullptr) {
    return {};
  }
  const base::Status written = state_.write();
  if (written.has_value()) {
    listener->on_check_entry(state_.shard, index, check, begin_checksum(state_, sessions_));
  } else if (written.error().code == base::ErrorCode::busy) {
    // A stalled engine costs this replica the check; it must not hold up the log.
    listener->on_check_entry(state_.shard, index, check, std::unexpected(written.error()));
  } else {
    return written;
  }
  return {};
}

bool Applier::has_repeats(codec::EntryHeader header, codec::EntryReader reader) const {
  do {
    const auto session = sessions_.all().find(header.session);
    if (session != sessions_.all().end() && header.first_serial.value() <= session->second.last) {
      return true;
    }
  } while (reader.next_section(header).value_or(false));
  return false;
}

base::Status Applier::apply_sections(codec::EntryHeader header, codec::EntryReader& reader,
                                     model::LogIndex index) {
  for (bool has_section = true; has_section;) {
    OSTRAKA_TRY(apply_commands(header, reader, index));
    OSTRAKA_ASSIGN(has_section, reader.next_section(header));
  }
  return {};
}

base::Status Applier::apply_commands(const codec::EntryHeader& header, codec::EntryReader& reader,
                                     model::LogIndex index) {
  if (!header.session.is_none()) {
    SessionHead* head = sessions_.find(header.session, header.first_serial.value());
    if (head == nullptr && state_.options.tolerates_log_gaps) {
      sessions_.add(header.session);
      head = sessions_.find(header.session, header.first_serial.value());
    }
    if (head == nullptr) {
      fail_all_commands(header, base::ErrorCode::session_expired);
      return {};
    }
    return apply_in_session(header, *head, reader, index);
  }
  base::ByteView command;
  for (std::uint64_t i = 0;; ++i) {
    OSTRAKA_ASSIGN(const bool more, reader.next_in_section(command));
    if (!more) {
      return {};
    }
    OSTRAKA_TRY(execute(command, index));
    arena_.append(reply_);
    queue_result(header.session, header.first_serial + i);
  }
}

base::Status Applier::apply_in_session(const codec::EntryHeader& header, SessionHead& head,
                                       codec::EntryReader& reader, model::LogIndex index) {
  // Skip over commands that were acknowledged to the session's owner but lost in a failover. They
  // are never resent.
  if (header.first_serial.value() > head.last + 1 &&
      (state_.options.tolerates_log_gaps ||
       (model::descriptor_of(state_.shard).may_acknowledge_early &&
        header.first_serial <= header.acknowledged.next()))) {
    head.last = header.first_serial.value() - 1;
    head.floor = head.last;  // the skipped commands have no stored replies
  }
  const bool gap = header.first_serial.value() > head.last + 1;
  if (gap) {
    fail_all_commands(header, base::ErrorCode::sequence_gap);
  }
  const bool forgets = planted(base::PlantedBug::kv_done_again_behind_split) &&
                       state_.meta.extent.bounds().has_value() &&
                       state_.meta.extent.bounds()->epoch > model::Epoch(1);
  // Replayed replies precede new ones in the arena, so the reply record stays contiguous.
  base::ByteView command;
  bool open = false;
  for (std::uint64_t i = 0; !gap; ++i) {
    OSTRAKA_ASSIGN(const bool more, reader.next_in_section(command));
    if (!more) {
      break;
    }
    const model::Serial serial = header.first_serial + i;
    if (serial.value() <= head.last && forgets) {
      OSTRAKA_TRY(execute(command, index));
      arena_.append(reply_);
      queue_result(header.session, serial);
      continue;
    }
    if (serial.value() <= head.last) {
      OSTRAKA_TRY(replay_result(header, head, serial));
      continue;
    }
    if (!open) {
      sessions_.open_record(arena_);
      open = true;
    }
    OSTRAKA_TRY(execute(command, index));
    sessions_.add_reply(arena_, reply_);
    head.last = serial.value();
    queue_result(header.session, serial);
  }
  if (!open) {
    sessions_.open_record(arena_);
  }
  sessions_.close_record(header.session, head, header.acknowledged.value(), arena_);
  return {};
}

base::Status Applier::execute(base::ByteView command, model::LogIndex index) {
  reply_.clear();
  OSTRAKA_ASSIGN(const bool understood, decode_command(command, decoded_));
  if (!understood) {
    return {};
  }
  codec::ResultWriter out(reply_);
  state_.meter.earlier_result_bytes = entry_result_bytes_;
  base::Status status =
      participant_.execute(decoded_, index + state_.meta.merge.version_offset, out);
  state_.meter.earlier_result_bytes = 0;
  entry_result_bytes_ += reply_.size();
  return status;
}

base::Status Applier::replay_result(const codec::EntryHeader& header, const SessionHead& head,
                                    model::Serial serial) {
  OSTRAKA_ASSIGN(const bool known,
                 sessions_.stored_reply(header.session, head, serial.value(), reply_));
  if (!known) {
    notifications_.push_back(
        {.session = header.session, .serial = serial, .error = base::ErrorCode::unknown_outcome});
    return {};
  }
  arena_.append(reply_);
  queue_result(header.session, serial);
  return {};
}

void Applier::fail_all_commands(const codec::EntryHeader& header, base::ErrorCode error) {
  for (std::uint64_t i = 0; i < header.command_count; ++i) {
    notifications_.push_back(
        {.session = header.session, .serial = header.first_serial + i, .error = error});
  }
}

void Applier::queue_result(model::SessionId session, model::Serial serial) {
  Notification told{.session = session, .serial = serial, .error = {}};
  if (reply_.empty()) {
    told.error = base::ErrorCode::malformed;
  }
  told.offset = arena_.size() - reply_.size();
  told.size = reply_.size();
  notifications_.push_back(told);
}

void Applier::deliver_results(std::size_t count, ApplyListener& listener) {
  for (const Notification& told : std::span(notifications_).first(count)) {
    if (told.error.has_value()) {
      listener.on_result(told.session, told.serial, base::fail(*told.error));
    } else {
      listener.on_result(told.session, told.serial,
                         base::ByteView(arena_).substr(told.offset, told.size));
    }
  }
  notifications_.erase(notifications_.begin(),
                       notifications_.begin() + static_cast<std::ptrdiff_t>(count));
}

void Applier::deliver(ApplyListener& listener) {
  deliver_results(notifications_.size(), listener);
  drop();
  if (state_.awaited.has_written()) {
    listener.on_awaited(state_.awaited.take_written());
  }
  if (state_.locks.take_changed()) {
    listener.on_awaited({kAwaitedByTransactions});
  }
  if (state_.changes.has_any()) {
    state_.changes.notify();
  }
}

void Applier::drop() {
  notifications_.clear();
  arena_.clear();
  if (arena_.capacity() > kArenaKept) {
    arena_.shrink_to_fit();
  }
  if (reply_.capacity() > kArenaKept) {
    reply_.clear();
    reply_.shrink_to_fit();
  }
}

}  // namespace ostraka::kv
