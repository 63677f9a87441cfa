#include "kv/internal/shard_state.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/configuration.h"
#include "codec/directory.h"
#include "kv/internal/lifetime.h"
#include "kv/internal/meta_record.h"
#include "kv/internal/stored.h"
#include "versioned/record.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::kv {
namespace {

constexpr std::uint8_t kFormatVersion = kMetaFormatVersion;
// Of the default it holds the ranks of ten million members.
constexpr std::size_t kCachePartOfRows = 5;
// However many shards there are: a write of less would cost more than its keys.
constexpr std::size_t kWaitingBytesMin = std::size_t{8} << 10;

}  // namespace

ShardState::ShardState(model::ShardId shard_in, port::Engine& engine_in, SessionLimits limits_in,
                       StateMachineOptions options_in)
    : shard(shard_in),
      engine(engine_in),
      limits(limits_in),
      options(std::move(options_in)),
      batch(engine_in.new_batch()),
      elements(engine_in, former, options.cache_bytes / kCachePartOfRows, options.cache_budget),
      cache(options.cache_bytes, options.cache_budget),
      applied_key_(meta_key(shard_in, MetaKind::applied)),
      leaving_batch_(engine_in.new_batch()) {}

bool ShardState::is_over(std::int64_t deadline_ms) const {
  if (planted(base::PlantedBug::kv_expiry_by_local_clock) && options.local_clock) {
    return deadline_ms <= options.local_clock().as_milliseconds();
  }
  if (deadline_ms <= applied.log_time.as_milliseconds()) {
    return true;
  }
  met_overdue_ = met_overdue_ || (read_clock_ != nullptr &&
                                  deadline_ms <= read_clock_->log_time().as_milliseconds());
  return false;
}

base::Status ShardState::load() {
  writing_.reset();
  leaving.clear();
  pending.clear();
  elements.clear();
  orphans.reset();
  replies.clear();
  cache.clear();
  epoch_ = engine.epoch();
  batch = engine.new_batch();  // the old ones may be of an earlier epoch of the engine
  leaving_batch_ = engine.new_batch();
  set_void(false, false);
  applied = {};
  deadline_min = std::numeric_limits<std::int64_t>::min();
  OSTRAKA_TRY(load_applied());
  stored_index = applied.index;
  emitted_ = applied.index;
  OSTRAKA_TRY(load_configuration());
  OSTRAKA_TRY(load_bounds());
  OSTRAKA_TRY(gates.load());
  removals_.fill(applied.index.value() + merge.version_offset);
  OSTRAKA_TRY(claims.load(engine));
  former.reset();
  flush_copied_for = {};
  OSTRAKA_TRY(past.load(engine, shard, applied.log_time));
  return keyspaces.load(engine, shard);
}

base::Status ShardState::load_applied() {
  std::string value;
  OSTRAKA_ASSIGN(const bool present, engine.get(port::Family::meta, applied_key_, value));
  if (!present) {
    return {};
  }
  base::Reader in(value);
  const std::uint8_t version = in.u8();
  applied.index = model::LogIndex(in.u64());
  applied.term = model::Term(in.u64());
  applied.log_time = base::WallTime::from_milliseconds(in.i64());
  if (!value.empty() && version != kFormatVersion && version != kAppliedWithVersion) {
    return base::fail(base::ErrorCode::format_unknown, "applied record");
  }
  const std::uint64_t cluster_version =
      version == kAppliedWithVersion ? in.varint() : model::kClusterVersionFirst.value();
  if (!in.finished()) {
    return base::fail(base::ErrorCode::corruption, "applied record");
  }
  OSTRAKA_TRY(check_version_known(cluster_version));
  applied.cluster_version =
      model::ClusterVersion(static_cast<model::ClusterVersion::rep>(cluster_version));
  return {};
}

base::Status ShardState::check_version_known(std::uint64_t version) const {
  if (version > options.version_known.value()) {
    return base::fail(base::ErrorCode::format_unknown,
                      "the cluster is at version " + std::to_string(version) +
                          ", and this program knows none above " +
                          std::to_string(options.version_known.value()));
  }
  return {};
}

base::Status ShardState::load_configuration() {
  std::string value;
  OSTRAKA_ASSIGN(const bool present,
                 engine.get(port::Family::meta, meta_key(shard, MetaKind::configuration), value));
  if (!present) {
    return {};
  }
  base::Reader in(value);
  const std::uint8_t version = in.u8();
  applied.configuration_index = model::LogIndex(in.u64());
  if (in.ok() && version != kFormatVersion) {
    return base::fail(base::ErrorCode::format_unknown, "configuration record");
  }
  auto decoded = codec::decode_configuration(in.rest());
  if (!in.ok() || !decoded.has_value()) {
    return base::fail(base::ErrorCode::corruption, "configuration record");
  }
  applied.configuration = std::make_shared<const model::Configuration>(*std::move(decoded));
  return {};
}

base::Status ShardState::load_bounds() {
  extent.set_bounds({});
  extent.set_frozen(false, false);
  merge = {};
  unindexed.reset();
  if (!options.learns_bounds) {
    return {};
  }
  std::string value;
  OSTRAKA_ASSIGN(const bool present,
                 engine.get(port::Family::meta, meta_key(shard, MetaKind::bounds), value));
  if (!present) {
    return {};
  }
  auto bounds = codec::decode_bounds(value);
  if (!bounds.has_value()) {
    return base::fail(bounds.error().code == base::ErrorCode::format_unknown
                          ? base::ErrorCode::format_unknown
                          : base::ErrorCode::corruption,
                      "bounds record");
  }
  extent.set_bounds(*std::move(bounds));
  OSTRAKA_TRY(load_merge());
  return load_unindexed();
}

base::Status ShardState::load_merge() {
  std::string value;
  OSTRAKA_ASSIGN(const bool present,
                 engine.get(port::Family::meta, meta_key(shard, MetaKind::merge), value));
  if (present) {
    OSTRAKA_ASSIGN(merge, decode_merge_record(value));
    extent.set_frozen(merge.freeze.has_value(), merge.freeze.has_value() && merge.freeze->absorbed);
  }
  return {};
}

base::Status ShardState::load_unindexed() {
  std::string value;
  OSTRAKA_ASSIGN(const bool present,
                 engine.get(port::Family::meta, meta_key(shard, MetaKind::unindexed), value));
  if (!present) {
    return {};
  }
  base::Reader in(value);
  const std::uint8_t version = in.u8();
  if (!in.ok() || version != kFormatVersion) {
    return base::fail(in.ok() ? base::ErrorCode::format_unknown : base::ErrorCode::corruption,
                      "record of the expiry index");
  }
  unindexed = in.rest();
  return {};
}

ShardState::Observers ShardState::begin_trying() {
  is_trying_ = true;
  return {.clock = std::exchange(read_clock_, nullptr),
          .is_reading = std::exchange(reading_, false),
          .notes_changes = changes.exchange_on(false),
          .keeps_former = former.exchange_on(false)};
}

void ShardState::end_trying(const Observers& observers) {
  is_trying_ = false;
  read_clock_ = observers.clock;
  reading_ = observers.is_reading;
  changes.exchange_on(observers.notes_changes);
  former.exchange_on(observers.keeps_former);
}

void ShardState::keep_keyspaces() {
  if (former.is_on()) {
    former.note_keyspaces(formers_of_keyspaces(options.keyspace_first), keyspaces.encode());
  }
}

void ShardState::note_removals() {
  if (!is_trying_) {
    removals_.fill(applied.index.next().value() + merge.version_offset);
  }
}

void ShardState::set_void(bool batch_is, bool leaving_is) {
  batch_voids_ = batch_is;
  leaving_voids_ = leaving_is;
  elements.set_engine_is_void(engine_is_void());
}

void ShardState::set_bounds(model::ShardBounds bounds) {
  // Snapshot installation relies on this to tell a merged shard from a live one.
  const std::optional<model::ShardBounds>& before = extent.bounds();
  OSTRAKA_ASSERT(!before.has_value() ||
                     (bounds.keyspace == before->keyspace &&
                      bounds.partition == before->partition && bounds.lower == before->lower),
                 "split and merge move only the upper bound");
  OSTRAKA_ASSERT(!extent.frozen(), "the bounds of a frozen shard do not change");
  std::string value;
  codec::encode_bounds(bounds, value);
  batch->put(port::Family::meta, meta_key(shard, MetaKind::bounds), value);
  extent.set_bounds(std::move(bounds));
  changes.note_all();
}

void ShardState::set_merge(const MergeRecord& now) {
  if (now == merge) {
    return;
  }
  OSTRAKA_ASSERT(now.version_offset >= merge.version_offset, "key versions never go back");
  OSTRAKA_ASSERT(!merge.freeze.has_value() || !merge.freeze->absorbed,
                 "an absorbed shard never serves again");
  merge = now;
  changes.note_all();
  extent.set_frozen(merge.freeze.has_value(), merge.freeze.has_value() && merge.freeze->absorbed);
  std::string value;
  encode_merge_record(merge, value);
  batch->put(port::Family::meta, meta_key(shard, MetaKind::merge), value);
}

void ShardState::let_go() {
  OSTRAKA_ASSERT(merge.freeze.has_value(), "only a frozen shard is absorbed");
  merge.freeze->absorbed = true;
  extent.set_frozen(true, true);
  clear_caches();
  orphans.reset();  // rows there are the other shard's business
}

// The removal stands in the batch behind what the engine refused before, and in front of whatever
// is emitted later. What is leaving goes to the engine all the same, and before the batch.
void ShardState::remove_all_keys() {
  for (const auto& [lower, upper] : extent.stored()) {
    batch->remove_range(port::Family::data, lower, upper);
  }
  if (std::exchange(flush_copied_for, {}) == applied.index.next() && past.is_kept()) {
    orphans.note_rows();  // former records name them
    orphans.doubt(applied.index.next());
  } else {
    past.begin_anew();
    for (const auto& [lower, upper] : extent.stored_elements()) {
      batch->remove_range(kElementFamily, lower, upper);
    }
  }
  former.note_flush();
  batch->remove_range(port::Family::expiry, shard_begin(shard), shard_end(shard));
  pending.clear();
  leaving.clear();
  elements.clear();
  cache.clear();
  set_void(!planted(base::PlantedBug::kv_flush_seen_late), leaving_voids_);
}

void ShardState::set_configuration(std::shared_ptr<const model::Configuration> configuration,
                                   model::LogIndex index, base::ByteView encoded) {
  applied.configuration = std::move(configuration);
  applied.configuration_index = index;
  std::string value;
  encode_configuration_record(index, encoded, value);
  batch->put(port::Family::meta, meta_key(shard, MetaKind::configuration), value);
}

base::Status ShardState::check_epoch() const {
  if (engine.epoch() != epoch_) [[unlikely]] {
    return base::fail(base::ErrorCode::io_error, "the engine was opened anew");
  }
  return {};
}

bool ShardState::is_write_due() {
  const std::size_t bytes = waiting_bytes();
  waiting_share_.hold(bytes);
  return bytes > options.write_behind_bytes ||
         (bytes > kWaitingBytesMin && bytes > waiting_share_.allowance());
}

base::Status ShardState::write() {
  OSTRAKA_TRY(check_epoch());
  OSTRAKA_TRY(settle());
  if (stored_index == applied.index && batch->empty() && replies.empty()) {
    return {};
  }
  emit_pending();
  OSTRAKA_TRY(engine.write(*batch));
  batch->clear();
  pending.clear();
  elements.clear_pending();
  waiting_share_.hold(0);
  set_void(false, leaving_voids_);
  stored_index = applied.index;
  return {};
}

void ShardState::begin_write() {
  OSTRAKA_ASSERT(leaving_batch_->empty(), "one write at a time");
  emit_pending();
  std::swap(pending, leaving);
  elements.leave();
  waiting_share_.hold(0);
  std::swap(batch, leaving_batch_);
  set_void(false, batch_voids_);
  leaving_index_ = applied.index;
  writing_ = engine.begin_write(*leaving_batch_);
}

base::Status ShardState::settle() {
  if (leaving_batch_->empty()) {
    return {};
  }
  OSTRAKA_TRY(check_epoch());
  // What the engine refused before is tried again.
  const base::Status written =
      writing_ != nullptr ? writing_->finish() : engine.write(*leaving_batch_);
  writing_.reset();
  OSTRAKA_TRY(written);
  leaving_batch_->clear();
  leaving.clear();
  elements.has_left();
  set_void(batch_voids_, false);
  stored_index = leaving_index_;
  return {};
}

void ShardState::release_memory() {
  if (!write().has_value()) {
    return;  // it goes on waiting here
  }
  pending = {};
  leaving = {};
  replies.clear();
  clear_caches();
  batch = engine.new_batch();
  leaving_batch_ = engine.new_batch();
  order_ = {};
  index_changes_ = {};
}

// In key order each insert into the engine's memory begins near the one before.
void ShardState::emit_pending() {
  order_.clear();
  for (std::size_t i = 0; i < pending.size(); ++i) {
    if (pending[i].dirty && !pending[i].emitted) {
      order_.push_back(&pending[i]);
    }
  }
  std::ranges::sort(order_, {}, [](const Slot* slot) { return base::ByteView(slot->key); });
  cache.begin_writes(order_.size());
  constexpr std::size_t kAhead = 8;
  for (std::size_t i = 0; i < order_.size(); ++i) {
    if (i + kAhead < order_.size()) {
      cache.expect(order_[i + kAhead]->hash);
    }
    emit(*order_[i]);
  }
  emit_index_changes();
  elements.emit(*batch);
  replies.emit(*batch);
  claims.emit(*batch);
  past.emit(*batch, shard);
  if (emitted_ != applied.index) {
    emit_applied();
  }
}

// A blind write does not know the old deadline: its index entry stays behind, stale.
void ShardState::emit(Slot& slot) {
  const std::int64_t due = slot.present ? lifetime_of(slot).due_ms : 0;
  if (slot.present) {
    record_.clear();
    versioned::append_record(record_,
                             {.type = slot.type,
                              .tombstone = false,
                              .version = {.high = slot.version, .low = 0},
                              .deadline_ms = slot.deadline_ms},
                             slot.value);
    batch->put(port::Family::data, slot.key, record_);
    if (!planted(base::PlantedBug::kv_cache_keeps_old)) {
      cache.written(slot.key, slot.hash,
                    {.value = slot.value,
                     .deadline_ms = slot.deadline_ms,
                     .version = slot.version,
                     .type = slot.type});
    }
  } else {
    cache.remove(slot.hash);
    if (!slot.stored_known || slot.stored_present) {
      batch->remove(port::Family::data, slot.key);
    }
  }
  const std::int64_t stored = slot.stored_known ? slot.stored_due_ms : 0;
  slot.emitted = true;
  slot.stored_known = true;
  slot.stored_present = slot.present;
  slot.stored_due_ms = due;
  if (stored == due) {
    return;
  }
  if (stored != 0) {
    index_changes_.push_back({.due_ms = stored, .slot = &slot, .is_removal = true});
  }
  if (due != 0) {
    index_changes_.push_back({.due_ms = due, .slot = &slot, .is_removal = false});
    first_indexed_ = std::min(first_indexed_, due);
  }
}

// In the order of the index, too: in that of the keys each would be a search of its own, and a
// fifth of what a command costs that renews a deadline.
void ShardState::emit_index_changes() {
  std::ranges::stable_sort(index_changes_, {}, &IndexChange::due_ms);
  for (const IndexChange& change : index_changes_) {
    expiry_key(index_key_, shard, change.due_ms, change.slot->key);
    if (change.is_removal) {
      batch->remove(port::Family::expiry, index_key_);
    } else {
      batch->put(port::Family::expiry, index_key_, {});
    }
  }
  index_changes_.clear();
}

// What is on its way to the engine is told again: the caller cannot find it there yet.
std::int64_t ShardState::take_first_indexed() {
  const bool has_arrived = batch->empty() && leaving_batch_->empty();
  return has_arrived ? std::exchange(first_indexed_, std::numeric_limits<std::int64_t>::max())
                     : first_indexed_;
}

void ShardState::emit_applied() {
  encode_applied(applied, record_);
  batch->put(port::Family::meta, applied_key_, record_);
  emitted_ = applied.index;
}

}  // namespace ostraka::kv
