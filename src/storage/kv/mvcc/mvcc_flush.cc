#include "storage/kv/mvcc/mvcc_flush.h"

#include "codec/txn/steps.h"
#include "storage/kv/mvcc/version_key.h"

#include <algorithm>
#include <utility>

namespace ostraka::kv {
namespace {

// About 2 ms per step, because all shards of a node may be copying at the same time.
constexpr std::size_t kFlushCopiedBytes = std::size_t{512} << 10;

}  // namespace

codec::Timestamp MvccFlush::flush_timestamp_in(codec::EntryReader commands) const {
  const std::optional<KeyLock>& shard_lock = state_.locks.shard_lock();
  for (base::ByteView command; shard_lock.has_value() && commands.next(command).value_or(false);) {
    codec::Operation first;
    if (!codec::CommandReader(command).next(first).value_or(false) ||
        !codec::UnlockShardStep::matches(first)) {
      continue;
    }
    const auto step = codec::UnlockShardStep::decode(first);
    if (step.resolution.commits && step.name == shard_lock->name.view() &&
        !shard_lock->writes.empty()) {
      return MvccState::bounded(step.resolution.timestamp);
    }
  }
  return 0;
}

// If this entry does not flush because it is out of sequence, a later entry flushes at the same
// timestamp.
base::Result<bool> MvccFlush::step(codec::EntryReader commands, model::LogIndex index) {
  const codec::Timestamp timestamp = flush_timestamp_in(commands);
  if (timestamp <= codec::kUnorderedTimestamp || !state_.meta.extent.bounds().has_value()) {
    return true;
  }
  OSTRAKA_TRY(state_.write());
  if (std::exchange(index_, index) != index) {
    from_.clear();
  }
  const auto [lower, upper] = stored_interval(*state_.meta.extent.bounds());
  const auto it = state_.engine.iterate(
      {.family = port::Family::data, .lower = std::max(lower, from_), .upper = upper});
  const auto batch = state_.engine.new_batch();
  const std::uint64_t version = index.value() + state_.meta.merge.version_offset;
  for (it->seek_first(); it->valid() && batch->bytes() < kFlushCopiedBytes; it->next()) {
    batch->put(kOldVersionFamily,
               old_version_key(old_version_prefix(OldVersionKind::record, it->key()), timestamp,
                               version, 0),
               encode_old_version(it->value()));
  }
  OSTRAKA_TRY(it->status());
  OSTRAKA_TRY(state_.engine.write(*batch));
  if (it->valid()) {
    from_ = it->key();
    return false;
  }
  state_.flush_copied_for = index;
  return true;
}

}  // namespace ostraka::kv
