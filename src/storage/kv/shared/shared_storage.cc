#include "storage/kv/shared_storage.h"

#include "storage/kv/reshard/merge.h"
#include "storage/kv/shared/flushed_rows.h"
#include "storage/kv/state/shard_part.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/state/stored_keys.h"

#include <algorithm>
#include <limits>

namespace ostraka::kv {
namespace {

port::FamilyRange expiry_index_of(model::ShardId shard) {
  return {.family = port::Family::expiry, .lower = shard_begin(shard), .upper = shard_end(shard)};
}

// The higher sequence ends the open job, whose tables were written for other bounds.
tables::ManifestRecord record_within(tables::Manifest manifest, model::ShardId shard,
                                     const model::ShardBounds& bounds) {
  tables::keep_ranges(manifest, tables::key_ranges_of(ranges_of(shard, bounds)));
  std::erase_if(manifest.runs, [](const tables::Run& run) { return run.empty(); });
  ++manifest.sequence;
  return {.manifest = std::move(manifest)};
}

}  // namespace

SharedStorage::SharedStorage(model::ShardId shard, port::Engine& local,
                             tables::TableFetcher* fetcher)
    : shard_(shard),
      fetcher_(fetcher),
      engine_(local, fetcher, meta_key(shard, MetaKind::manifest), [this] {
        return state_->meta.applied.index.next().value() + state_->meta.merge.version_offset;
      }) {}

std::unique_ptr<port::Engine> SharedStorage::make_snapshot_reader() const {
  return std::make_unique<tables::LayeredEngine>(engine_.local(), fetcher_, "", nullptr);
}

std::vector<tables::KeyRange> SharedStorage::own_ranges() const {
  return tables::key_ranges_of(ranges_of(shard_, *state_->meta.extent.bounds()));
}

base::Status SharedStorage::load() {
  begin_dropping();
  return engine_.load();
}

bool SharedStorage::is_manifest_written() const {
  return state_->check_usable().has_value() && state_->buffer.batch->empty();
}

void SharedStorage::expect_job(std::uint64_t token) {
  expected_token_ = token;
  job_.reset();
}

void SharedStorage::apply(const ManifestStep& step, model::LogIndex index) {
  // The neighbour of a frozen shard reads the manifest from its own node, at any time.
  if (!state_->meta.extent.bounds().has_value() || state_->meta.extent.frozen()) {
    return;
  }
  if (const auto* const begin_job = std::get_if<BeginJob>(&step)) {
    begin(*begin_job, index);
  } else {
    commit(std::get<CommitJob>(step));
  }
}

void SharedStorage::begin(const BeginJob& step, model::LogIndex index) {
  tables::ManifestRecord record{.manifest = manifest(), .is_job_open = true};
  ++record.manifest.sequence;
  engine_.set_record(*state_->buffer.batch, std::move(record));
  if (expected_token_ == 0 || step.token != expected_token_) {
    return;
  }
  expected_token_ = 0;
  job_.emplace(
      tables::JobStart{.shard = shard_,
                       .manifest = engine_.manifest(),
                       .local_rows = engine_.local().snapshot(),
                       .version = index.value() + state_->meta.merge.version_offset,
                       .ranges = own_ranges()},
      CommitJob{.epoch = state_->meta.extent.bounds()->epoch, .unindexed = state_->meta.unindexed});
}

void SharedStorage::commit(const CommitJob& step) {
  const tables::ManifestRecord before = engine_.record();
  if (!before.is_job_open || step.manifest.sequence != before.manifest.sequence ||
      step.epoch != state_->meta.extent.bounds()->epoch) {
    return;
  }
  tables::ManifestRecord record{.manifest = step.manifest};
  ++record.manifest.sequence;
  for (const tables::KeyRange& range : before.deleted) {
    tables::remove_range(record.manifest, range);
  }
  engine_.set_record(*state_->buffer.batch, std::move(record));
  if (step.manifest.flushed_version != before.manifest.flushed_version) {
    begin_dropping();
    adopt_index_position(step.unindexed);
  }
  if (!before.deleted.empty()) {
    note_change();  // the other replicas lack the deletions of garbage
  }
}

// Only leaders build the expiry index. The entries of a former leader are dropped with its other
// rows, and those in the tables may be earlier than any that this replica has seen.
void SharedStorage::adopt_index_position(const std::optional<std::string>& unindexed) {
  if (!unindexed.has_value() && !state_->meta.unindexed.has_value()) {
    return;
  }
  if (unindexed.has_value()) {
    build_index_from(*state_, *unindexed);
  } else {
    state_->buffer.batch->remove(port::Family::meta, meta_key(shard_, MetaKind::unindexed));
    state_->meta.unindexed.reset();
  }
  state_->expiry_min = std::numeric_limits<std::int64_t>::min();
  state_->buffer.note_indexed(state_->expiry_min);
}

void SharedStorage::hand_over(const NewShard& heir) {
  state_->buffer.batch->put(port::Family::meta, meta_key(heir.id, MetaKind::manifest),
                            tables::encode(record_within(manifest(), heir.id, heir.bounds)));
}

void SharedStorage::keep_own_tables() {
  engine_.set_record(*state_->buffer.batch,
                     record_within(manifest(), shard_, *state_->meta.extent.bounds()));
  begin_dropping();
}

base::Status SharedStorage::absorb(model::ShardId right) {
  OSTRAKA_ASSIGN(
      const tables::ManifestRecord other,
      tables::load_manifest_record(engine_.local(), meta_key(right, MetaKind::manifest)));
  tables::Manifest both = manifest();
  tables::absorb(both, other.manifest);
  engine_.set_record(*state_->buffer.batch,
                     record_within(std::move(both), shard_, *state_->meta.extent.bounds()));
  begin_dropping();
  return {};
}

bool SharedStorage::has_empty_expiry_index() const {
  const port::FamilyRange index = expiry_index_of(shard_);
  const auto local = engine_.local().iterate(index);
  local->seek_first();
  const tables::KeyRange keys = tables::key_range_of(index);
  return !state_->meta.unindexed.has_value() && !local->valid() && local->status().has_value() &&
         std::ranges::all_of(manifest().runs, [&keys](const tables::Run& run) {
           return tables::first_ending_after(run, keys.lower) == run.end();
         });
}

void SharedStorage::begin_dropping() {
  drop_from_.emplace();
  counted_bytes_ = 0;
  counted_at_ = engine_.written_bytes();
}

base::Result<bool> SharedStorage::drop_flushed_rows() {
  // A frozen shard's rows may already belong to its neighbour.
  if (!drop_from_.has_value() || !state_->meta.extent.bounds().has_value() ||
      state_->meta.extent.frozen()) {
    return false;
  }
  // A crash must not leave the old manifest without the rows.
  OSTRAKA_TRY(state_->write());
  OSTRAKA_ASSIGN(DropStep step, drop_rows_up_to(manifest().flushed_version, engine_.local(),
                                                own_ranges(), *drop_from_));
  counted_bytes_ += step.kept_bytes;
  drop_from_ = std::move(step.next);
  return drop_from_.has_value();
}

}  // namespace ostraka::kv
