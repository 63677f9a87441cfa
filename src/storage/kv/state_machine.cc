#include "storage/kv/state_machine.h"

#include "base/assert.h"
#include "codec/command/operation.h"
#include "codec/command/prefetch.h"
#include "codec/command/result_value.h"
#include "codec/command/store_failure.h"
#include "model/shard_id_ranges.h"
#include "storage/kv/apply/applier.h"
#include "storage/kv/apply/cluster_records.h"
#include "storage/kv/apply/dry_run_layer.h"
#include "storage/kv/apply/operations.h"
#include "storage/kv/apply/prefetcher.h"
#include "storage/kv/apply/sessions.h"
#include "storage/kv/change_log/change_log_operations.h"
#include "storage/kv/etcd/etcd_shard.h"
#include "storage/kv/evictor.h"
#include "storage/kv/keys/snapshot_scans.h"
#include "storage/kv/mvcc/mvcc_reads.h"
#include "storage/kv/reshard/split.h"
#include "storage/kv/shared_storage.h"
#include "storage/kv/standby/fence.h"
#include "storage/kv/state/maintenance.h"
#include "storage/kv/state/meta_record.h"
#include "storage/kv/state/shard_part.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/state/state_hash.h"
#include "storage/kv/state/stored_keys.h"
#include "storage/kv/txn/participant.h"
#include "storage/kv/types/list/list_segments.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <tuple>
#include <utility>

namespace ostraka::kv {

namespace {

// The limit on the reply to one read command. A client is never sent more
// (gateway::resp::ConnectionLimits::output_bytes_max).
constexpr std::size_t kReadBytesMax = std::size_t{256} << 20;

}  // namespace

class StateMachine::Impl {
 public:
  Impl(model::ShardId shard, port::Engine& engine, SessionLimits limits,
       StateMachineOptions options)
      : shared(model::has_shared_storage(shard)
                   ? std::make_unique<SharedStorage>(shard, engine, options.tables)
                   : nullptr),
        state(shard, shared != nullptr ? shared->engine() : engine, limits, std::move(options)),
        operations(state),
        steps(state, operations),
        sessions(state),
        applier(state, steps, sessions),
        prefetcher(state, operations, sessions),
        maintenance(state),
        mvcc_reads(state) {
    if (shared != nullptr) {
      state.shared = shared.get();
      shared->attach(state);
    }
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;
  ~Impl() { state.work.stop(); }

  // Returns the first error of an object store that `read` meets.
  template <typename Read>
  base::Status read_ahead(Read read) {
    if (shared != nullptr) {
      std::ignore = shared->engine().take_read_error();
    }
    if (!failure.has_value() && !state.meta.is_log_only()) {
      read();
    }
    base::Status status = shared != nullptr ? shared->engine().take_read_error() : base::Status();
    return !status.has_value() && codec::is_store_error(status.error().code) ? status
                                                                             : base::Status();
  }

  base::Status answer_prefetch(base::ByteView write, std::string& results) {
    // A script may never read these keys, so their errors do not count.
    std::ignore = read_ahead([&] { prefetcher.read_declared_keys(write); });
    OSTRAKA_TRY(read_ahead([&] { prefetcher.read_for_proposal(write); }));
    // Each node that writes has a session.
    const std::uint64_t nodes = std::max<std::size_t>(sessions.all().size(), 1);
    const auto rate = static_cast<std::int64_t>((shared->write_rate() + nodes - 1) / nodes);
    codec::ResultWriter out(results);
    codec::write_advice(
        {.reads_old_values = prefetcher.reads_old_values(), .bytes_per_second = rate}, out);
    return {};
  }

  base::Status load() {
    state.work.stop();
    ++loads;
    version_before_load = std::max(version_before_load, state.meta.applied.cluster_version);
    applier.reset();
    maintenance.reset();
    snapshot_scans.clear();
    base::Status loaded = state.load(&sessions);
    if (!loaded.has_value()) {
      // A partially loaded state must neither overwrite the engine's state nor serve reads.
      state.buffer.invalidate();
    }
    return loaded;
  }

  base::Status apply(std::span<const port::LogEntry> entries, ApplyListener& listener) {
    if (failure.has_value()) {
      return std::unexpected(*failure);
    }
    if (state.work.is_blocking_entry()) {
      return base::fail(base::ErrorCode::busy, "the shard is executing a long read");
    }
    if (!state.work.has_entry()) {
      snapshot_scans.preserve();
      state.changes.begin();
    }
    base::Status status = applier.apply(entries, listener);
    if (!state.work.has_entry()) {
      state.changes.end();
    }
    if (!status.has_value() && shared != nullptr &&
        (status.error().code == base::ErrorCode::not_in_memory ||
         codec::is_store_error(status.error().code))) {
      if (const base::Status undone = applier.is_inside_entry() ? load() : base::Status();
          !undone.has_value()) {
        failure = undone.error();
        return undone;
      }
    } else if (!status.has_value() && status.error().code != base::ErrorCode::busy) {
      // An entry may be partially applied. Reset memory to the engine's state, from which the
      // entries can be replayed.
      const base::Status loaded = load();
      failure = loaded.has_value() ? status.error() : loaded.error();
    }
    return status;
  }

  base::Status read(base::ByteView encoded_command, std::string& results, ReadClock* clock,
                    IntentCheck locked) {
    const auto run = [this, locked](base::ByteView command, std::string& out) {
      return read(command, out, locked);
    };
    const bool is_resumed = state.work.is_owned_by(encoded_command.data());
    state.begin_read(clock);
    const base::Status status = state.work.read(encoded_command, results, run, [&] { return run; });
    const bool saw_expired_key = state.end_read() || (is_resumed && long_read_saw_expired_key);
    if (state.work.is_owned_by(encoded_command.data())) [[unlikely]] {
      long_read_saw_expired_key = saw_expired_key;
    } else if (is_resumed && clock != nullptr) [[unlikely]] {
      std::ignore = clock->log_time();  // the caller must know that an earlier slice may have asked
    }
    return status.has_value() && saw_expired_key
               ? base::fail(base::ErrorCode::too_stale, "a key whose time is just over")
               : status;
  }

  base::Status read(base::ByteView encoded_command, std::string& results, IntentCheck locked) {
    OSTRAKA_TRY(state.buffer.check_epoch());
    const std::size_t size = results.size();
    codec::CommandReader reader(encoded_command);
    codec::ResultWriter out(results);
    codec::Operation operation;
    TxnParticipant::Reading reading{.checks_intents = locked == IntentCheck::enforced};
    for (;;) {
      OSTRAKA_ASSIGN(const bool more, reader.next(operation));
      if (!more) {
        return {};
      }
      if (!codec::is_read(operation.code)) {
        return base::fail(base::ErrorCode::invalid_argument, "a write in a read command");
      }
      if (!state.meta.extent.holds(operation)) {
        results.resize(size);  // the failure replaces all results of the command
        out.failure(state.meta.extent.rejection_of({&operation, 1}));
        return {};
      }
      const bool is_snapshot_scan = codec::is_snapshot_scan(operation);
      if (!is_snapshot_scan && !steps.concerns(operation)) [[likely]] {
        OSTRAKA_TRY(operations.read(operation, out));
      } else if (MvccReads::begins(operation.code) && results.size() == size) {
        return mvcc_reads.read(operation, reader, results);
      } else {
        OSTRAKA_TRY(is_snapshot_scan ? scan_snapshot(operation, reading, out)
                                     : steps.read(operation, reading, out));
        if (reading.refusal.has_value()) {
          results.resize(size);
          codec::write_lock_conflict(*reading.refusal, out);
          return {};
        }
      }
      // A command that names one large key many times would exhaust memory.
      if (results.size() > kReadBytesMax) {
        return base::fail(base::ErrorCode::too_large, "the answer to one command");
      }
    }
  }

  // Before the state is deleted or handed over, which must not happen inside an entry.
  base::Status stop_readers() {
    if (!state.work.has_entry()) {
      state.work.stop();
    }
    return state.check_usable();
  }

  // Later steps read an earlier state, so only the first step waits for locks.
  base::Status scan_snapshot(const codec::Operation& scan, TxnParticipant::Reading& reading,
                             codec::ResultWriter& out) {
    return codec::begins_snapshot_scan(scan) && steps.refuses(scan, reading)
               ? base::Status()
               : snapshot_scans.read(scan, out);
  }

  const std::unique_ptr<SharedStorage> shared;
  ShardState state;
  ListSegments list_segments{state};
  Operations operations;
  TxnParticipant steps;
  Sessions sessions;
  Applier applier;
  Prefetcher prefetcher;
  Maintenance maintenance;
  MvccReads mvcc_reads;
  SnapshotScans snapshot_scans{state};
  Evictor evictor{state};
  std::optional<base::Error> failure;
  std::uint64_t loads = 0;
  bool long_read_saw_expired_key = false;
  // The engine may reopen at a state older than the raise, but a committed raise stays in force.
  model::ClusterVersion version_before_load;
};

StateMachine::StateMachine(model::ShardId shard, port::Engine& engine, SessionLimits limits,
                           StateMachineOptions options)
    : impl_(std::make_unique<Impl>(shard, engine, limits, std::move(options))) {}

StateMachine::~StateMachine() = default;

base::Result<AppliedState> StateMachine::load() {
  OSTRAKA_TRY(impl_->load());
  impl_->failure.reset();
  return impl_->state.meta.applied;
}

base::Status StateMachine::apply(std::span<const port::LogEntry> entries, ApplyListener& listener) {
  return impl_->apply(entries, listener);
}

base::Status StateMachine::prefetch(std::span<const port::LogEntry> entries) {
  Impl& impl = *impl_;
  LongWork& work = impl.state.work;
  const auto first = std::ranges::find(entries, protocol::EntryKind::data,
                                       [](const auto& entry) { return entry.meta.kind; });
  if (first == entries.end() || work.has_entry() ||
      (!work.is_owned_by(first->payload.view().data()) && work.is_blocking_entry())) {
    return {};
  }
  const auto reading = [&impl](auto batch) {
    return [&impl, batch = std::move(batch)](base::ByteView, std::string&) {
      return impl.read_ahead([&] { impl.prefetcher.read_for(batch); });
    };
  };
  std::string none;
  return work.read(first->payload.view(), none, reading(entries),
                   [&] { return reading(std::vector(entries.begin(), entries.end())); });
}

base::Status StateMachine::prefetch(base::ByteView command) {
  const auto run = [&impl = *impl_](base::ByteView write, std::string&) {
    return impl.read_ahead([&] { impl.prefetcher.read_for_proposal(write); });
  };
  std::string none;
  return impl_->state.work.read(command, none, run, [&] { return run; });
}

base::Status StateMachine::read(base::ByteView encoded_command, std::string& results,
                                ReadClock* clock, IntentCheck locked) {
  if (impl_->shared != nullptr) [[unlikely]] {
    if (const auto write = codec::prefetched_write(encoded_command); write.has_value()) {
      const auto run = std::bind_front(&Impl::answer_prefetch, impl_.get());
      return impl_->state.work.read(*write, results, run, [&] { return run; });
    }
  }
  if (impl_->state.work.is_open() && !bounds().has_value() &&
      reads_cluster_records(encoded_command)) [[unlikely]] {
    return read_beside_work(impl_->state, encoded_command, results);
  }
  const std::size_t size = results.size();
  const std::uint64_t segment_uses = impl_->list_segments.uses();
  base::Status status = impl_->read(encoded_command, results, clock, locked);
  if (!status.has_value()) {
    results.resize(size);
    if (impl_->state.work.is_open()) {
      return status;
    }
    if (status.error().code == base::ErrorCode::not_in_memory) {
      impl_->prefetcher.read_named(encoded_command);
    }
  }
  if (impl_->state.is_memory_released) [[unlikely]] {
    impl_->state.buffer.elements.cache().clear();
    // Only the read that filled them may drop the segments, because it continues from them.
    if (status.has_value() && impl_->list_segments.uses() != segment_uses) {
      impl_->list_segments.forget_rows();
    }
  }
  return status;
}

base::Result<std::unique_ptr<DryRun>> StateMachine::begin_dry_run(base::WallTime log_time) {
  if (impl_->failure.has_value()) {
    return std::unexpected(*impl_->failure);
  }
  OSTRAKA_TRY(impl_->state.check_usable());
  if (!impl_->state.buffer.is_writing()) {
    OSTRAKA_TRY(impl_->state.buffer.wait_for_write());  // fails if the engine refuses writes
  }
  return std::make_unique<DryRunLayer>(impl_->state, impl_->steps, impl_->sessions, impl_->loads,
                                       log_time);
}

base::Result<std::size_t> StateMachine::count_keys(model::KeyspaceId keyspace, std::string& next,
                                                   std::size_t keys_max, KeyCount& count,
                                                   base::ByteView end) {
  OSTRAKA_TRY(impl_->state.check_usable());
  if (!impl_->state.meta.extent.overlaps_keyspace(keyspace)) {
    next.clear();
    return std::size_t{0};
  }
  return impl_->operations.count_keys(
      keyspace, next, {.keys = keys_max, .bytes = kScanBytesMax, .end = end}, count);
}

base::Status StateMachine::write_out() {
  OSTRAKA_TRY(impl_->state.check_usable());
  return impl_->state.write();
}

void StateMachine::wait_for_write() {
  impl_->state.work.settle();
  std::ignore = impl_->state.buffer.wait_for_write();  // refused writes stay buffered
}

model::LogIndex StateMachine::stored() const {
  return std::min(impl_->state.buffer.stored_index, applied());
}

port::Engine& StateMachine::engine() const { return impl_->state.engine; }

SharedStorage* StateMachine::shared_storage() const { return impl_->shared.get(); }

void StateMachine::note_interrupted_events() {
  const ShardState& state = impl_->state;
  if (state.options.watcher != nullptr && state.shard != model::kMetaShard) {
    state.options.watcher->on_events_missed(state.shard);
  }
}

bool StateMachine::is_executing_long_command() const { return impl_->state.work.is_progressing(); }

model::LogIndex StateMachine::applied() const { return impl_->state.work.position().index; }

model::Term StateMachine::applied_term() const { return impl_->state.work.position().term; }

base::WallTime StateMachine::log_time() const { return impl_->state.work.position().log_time; }

std::shared_ptr<const model::Configuration> StateMachine::configuration() const {
  return impl_->state.meta.applied.configuration;
}

model::LogIndex StateMachine::configuration_index() const {
  return impl_->state.meta.applied.configuration_index;
}

model::ClusterVersion StateMachine::cluster_version() const {
  return std::max(impl_->version_before_load, impl_->state.meta.applied.cluster_version);
}

const std::optional<model::ShardBounds>& StateMachine::bounds() const {
  return impl_->state.meta.extent.bounds();
}

bool StateMachine::is_log_only() const { return impl_->state.meta.is_log_only(); }

const std::optional<model::ShardFreeze>& StateMachine::freeze() const {
  return impl_->state.meta.merge.freeze;
}

void StateMachine::relinquish_keys() {
  impl_->state.work.settle();
  impl_->state.relinquish_keys();
}

std::optional<std::uint64_t> StateMachine::fenced_by(model::KeyspaceId keyspace) const {
  const MigrationFence* const fence = impl_->state.fences.find(keyspace);
  return fence != nullptr && (fence->marks() || fence->state == codec::FenceState::filling)
             ? std::optional(fence->epoch)
             : std::nullopt;
}

void StateMachine::put_absorbed(port::WriteBatch& batch) const {
  std::string record;
  encode_merge_record(impl_->state.meta.merge, record);
  batch.put(port::Family::meta, meta_key(impl_->state.shard, MetaKind::merge), record);
}

std::int64_t StateMachine::history_ms() const { return impl_->state.mvcc.retention_ms(); }

bool StateMachine::has_mvcc_history() const { return impl_->state.mvcc.is_retained(); }

std::int64_t StateMachine::changes_ms(model::KeyspaceId keyspace) const {
  return impl_->state.change_log.setting_of(keyspace);
}

std::uint64_t StateMachine::newest_version() const {
  return impl_->state.meta.applied.index.value() + impl_->state.meta.merge.version_offset;
}

std::uint64_t StateMachine::expired_keys() const { return impl_->state.expired_keys; }
Evictor& StateMachine::evictor() const { return impl_->evictor; }
const CacheStatus& StateMachine::cache() const { return impl_->state.buffer.cache.status(); }

std::uint64_t StateMachine::await(model::KeyspaceId keyspace, base::ByteView key) {
  std::string position;
  impl_->state.meta.extent.append_position(position, key);
  return impl_->state.awaited.add(keyspace, position);
}

void StateMachine::forget(std::uint64_t awaited) { impl_->state.awaited.remove(awaited); }

// An engine error is dropped here: the next apply reports it, and expiry can wait until then.
std::string StateMachine::expired_command(base::WallTime now, std::size_t max) {
  if (impl_->state.work.is_blocking()) {
    return {};
  }
  std::string command = (impl_->state.is_etcd ? due_etcd_tick(impl_->state, now)
                                              : impl_->maintenance.expired_command(now, max))
                            .value_or(std::string());
  return command.empty() ? due_change_log_command(impl_->state, now) : std::move(command);
}

UnresolvedTxns StateMachine::unresolved_txns(base::WallTime now, std::size_t max) const {
  return impl_->steps.unresolved_txns(now, max);
}

bool StateMachine::has_expired_sessions(base::WallTime now) const {
  return impl_->sessions.has_expired(now.as_milliseconds());
}

base::WallTime StateMachine::idle_until() const {
  if (impl_->state.work.is_open()) {
    return {};
  }
  std::int64_t due = impl_->state.expiry_min;
  if (bounds().has_value() && !removes_expired_data(impl_->state, bounds()->keyspace)) {
    due = std::numeric_limits<std::int64_t>::max();
  } else if (impl_->state.is_etcd) {  // no row has an expiry
    constexpr auto kNever =
        base::WallTime::from_milliseconds(std::numeric_limits<std::int64_t>::max());
    // After an engine error, the shard is not idle.
    due =
        next_etcd_tick(impl_->state).value_or(base::WallTime()).value_or(kNever).as_milliseconds();
  }
  const std::int64_t first =
      std::min({due, impl_->sessions.first_expiry(), impl_->state.change_log.due_ms()});
  return base::WallTime::from_milliseconds(std::max<std::int64_t>(first, 0));
}

void StateMachine::release_memory() {
  if (!impl_->state.work.is_blocking()) {
    impl_->state.release_memory();
    impl_->state.is_memory_released = true;
  }
}

void StateMachine::use_memory() { impl_->state.is_memory_released = false; }

std::size_t StateMachine::waiting_bytes() const { return impl_->state.buffer.waiting_bytes(); }

void StateMachine::trim_to_budget() {
  if (impl_->state.work.is_blocking()) {
    return;
  }
  impl_->state.buffer.cache.shrink_to_budget();
  impl_->state.buffer.elements.cache().shrink_to_budget();
  impl_->list_segments.trim();
}

// With shared storage, the leader's deletions reach the other replicas in its tables.
bool StateMachine::collect_garbage(std::size_t max_keys, bool leads) {
  if (impl_->state.work.is_blocking()) {
    return true;
  }
  // A quiescent shard would never release the engine snapshot of an abandoned scan.
  const bool has_scans = impl_->snapshot_scans.expire();
  if (impl_->shared != nullptr) {
    const base::Result<bool> is_dropping = impl_->shared->drop_flushed_rows();
    if (is_dropping != false || !leads) {
      return is_dropping.value_or(false) || has_scans;
    }
  }
  const bool is_measuring = impl_->evictor.measure().value_or(false);
  return impl_->maintenance.collect_garbage(max_keys).value_or(false) || is_measuring || has_scans;
}

std::uint64_t StateMachine::state_hash() {
  impl_->state.work.settle();
  const base::Status written = impl_->state.write();
  OSTRAKA_ASSERT(written.has_value(), "the engine takes writes");
  const tables::AllowStoreWaits waits;
  const auto hash = hash_state(impl_->state, impl_->sessions);
  OSTRAKA_ASSERT(hash.has_value(), "the state can be read");
  return *hash;
}

std::uint64_t StateMachine::approximate_bytes(model::KeyspaceId keyspace) {
  port::FamilyRange keys{.family = port::Family::data, .lower = {}, .upper = {}};
  versioned::append_prefix(keys.lower, impl_->state.prefix(keyspace));
  versioned::append_prefix_end(keys.upper, impl_->state.prefix(keyspace));
  return engine().approximate_bytes(keys) +
         engine().approximate_bytes({kElementFamily, keys.lower, keys.upper});
}

std::vector<port::FamilyRange> StateMachine::ranges() const {
  const Extent& extent = impl_->state.meta.extent;
  if (extent.bounds().has_value() && !extent.stored().empty()) {
    return ranges_of(impl_->state.shard, *extent.bounds());
  }
  return snapshot_ranges(
      {.shard = impl_->state.shard, .keys = extent.stored(), .elements = extent.element_ranges()});
}

base::Status StateMachine::erase(bool leaves_tombstone) {
  OSTRAKA_TRY(impl_->stop_readers());
  OSTRAKA_TRY(impl_->state.write());
  const auto batch = impl_->state.engine.new_batch();
  for (const port::FamilyRange& range : ranges()) {
    batch->remove_range(range.family, range.lower, range.upper);
  }
  OSTRAKA_ASSIGN(const bool tombstoned,
                 has_replica_tombstone(impl_->state.engine, impl_->state.shard));
  if (tombstoned || (freeze().has_value() && freeze()->absorbed)) {
    put_replica_tombstone(*batch, impl_->state.shard);
  }
  // An interrupted deletion is repeated by a caller that does not know its reason, so an existing
  // marker is kept.
  OSTRAKA_ASSIGN(const bool left_tombstone, had_replica(impl_->state.engine, impl_->state.shard));
  if (leaves_tombstone || left_tombstone) {
    batch->put(port::Family::meta, meta_key(impl_->state.shard, MetaKind::had_replica),
               std::string(1, static_cast<char>(kMetaFormatVersion)));
  }
  OSTRAKA_TRY(impl_->state.engine.write(*batch));
  OSTRAKA_TRY(load());
  return {};
}

base::Status StateMachine::become_log_only() {
  OSTRAKA_TRY(impl_->stop_readers());
  OSTRAKA_TRY(impl_->state.write());
  const ShardState& state = impl_->state;
  if (state.meta.applied.cluster_version < model::kClusterVersionLogReplicas) {
    return base::fail(base::ErrorCode::busy, "the shard is not at the cluster's version yet");
  }
  const auto batch = state.engine.new_batch();
  for (const port::FamilyRange& range : ranges()) {
    batch->remove_range(range.family, range.lower, range.upper);
  }
  std::string value;
  for (const port::FamilyRange& kept : log_only_ranges(state.shard)) {
    OSTRAKA_ASSIGN(const bool is_present, state.engine.get(kept.family, kept.lower, value));
    OSTRAKA_ASSERT(is_present, "a replica with keys has applied a configuration");
    batch->put(kept.family, kept.lower, value);
  }
  return state.engine.write(*batch);
}

base::Status StateMachine::recover_as(model::ShardId successor,
                                      const std::shared_ptr<const model::Configuration>& members) {
  ShardState& state = impl_->state;
  if (!state.meta.extent.bounds().has_value()) {
    return base::fail(base::ErrorCode::not_found, "what the shard holds");
  }
  OSTRAKA_TRY(impl_->stop_readers());
  OSTRAKA_TRY(state.buffer.wait_for_write());
  if (state.is_etcd) {
    OSTRAKA_TRY(note_etcd_recovery(state));
  }
  put_recovered_shard(state, successor, members);
  return state.engine.write(*state.buffer.batch);
}

}  // namespace ostraka::kv
