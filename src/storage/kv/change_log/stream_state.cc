#include "storage/kv/change_log/stream_state.h"

#include "storage/kv/mvcc/mvcc_state.h"
#include "storage/kv/state/meta_record.h"
#include "storage/kv/state/stored_keys.h"

#include <algorithm>
#include <limits>

namespace ostraka::kv {
namespace {

// Rows outlive their retention by up to this part of it. Each trim is a range deletion, which slows
// reads, and in an idle shard it needs a log entry.
constexpr std::int64_t kTrimsPerRetention = 8;
constexpr std::int64_t kTrimIntervalMsMin = 1000;
constexpr unsigned kIsRecovered = 1;
constexpr unsigned kHasIntactSince = 2;

}  // namespace

std::int64_t ChangeStreamState::trim_due_ms(std::int64_t retention_ms) const {
  if (oldest_change == 0) {
    return std::numeric_limits<std::int64_t>::max();
  }
  return (oldest_change / codec::kTimestampsPerMs) + retention_ms +
         std::max(retention_ms / kTrimsPerRetention, kTrimIntervalMsMin);
}

// Stops at the latest change, so that a quiet keyspace does not invalidate an up-to-date cursor.
void ChangeStreamState::trim(codec::Timestamp log_time, std::int64_t retention_ms) {
  const codec::Timestamp cutoff = log_time - (retention_ms * codec::kTimestampsPerMs);
  complete_after = std::max(complete_after, std::min(cutoff, latest_change));
  oldest_change = latest_change <= complete_after ? 0 : complete_after + 1;
}

void ChangeStreamState::note_row(codec::Timestamp timestamp) {
  oldest_change = oldest_change == 0 ? timestamp : std::min(oldest_change, timestamp);
  latest_change = std::max(latest_change, timestamp);
}

void ChangeStreamState::note_lost_writes(codec::Timestamp now) {
  complete_after = std::max(complete_after, now);
  is_recovered = true;
}

void ChangeStreamState::absorb(const ChangeStreamState& other) {
  setting_ms = std::max(setting_ms, other.setting_ms);
  complete_after = std::max(complete_after, other.complete_after);
  if (other.oldest_change != 0) {
    note_row(other.oldest_change);
  }
  latest_change = std::max(latest_change, other.latest_change);
  intact_since = std::max(intact_since, other.intact_since);
}

std::string encode_change_streams(const ChangeStreamStates& streams) {
  std::string record;
  base::Writer out(record);
  if (!streams.empty()) {
    out.u8(kMetaFormatVersion);
  }
  for (const auto& [keyspace, stream] : streams) {
    out.u32(keyspace.value());
    out.i64(stream.setting_ms);
    out.i64(stream.complete_after);
    out.i64(stream.oldest_change);
    out.i64(stream.latest_change);
    out.u64(stream.rows_written);
    out.u8(static_cast<std::uint8_t>((stream.is_recovered ? kIsRecovered : 0U) |
                                     (stream.intact_since != 0 ? kHasIntactSince : 0U)));
    if (stream.intact_since != 0) {
      out.i64(stream.intact_since);
    }
  }
  return record;
}

void put_change_streams(port::WriteBatch& batch, model::ShardId shard,
                        const ChangeStreamStates& streams) {
  const std::string key = meta_key(shard, MetaKind::change_streams);
  streams.empty() ? batch.remove(port::Family::meta, key)
                  : batch.put(port::Family::meta, key, encode_change_streams(streams));
}

base::Result<ChangeStreamStates> load_change_streams(port::Engine& engine, model::ShardId shard) {
  ChangeStreamStates streams;
  std::string record;
  OSTRAKA_ASSIGN(const bool present,
                 engine.get(port::Family::meta, meta_key(shard, MetaKind::change_streams), record));
  if (!present) {
    return streams;
  }
  base::Reader in(record);
  if (in.u8() != kMetaFormatVersion && in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "change streams record");
  }
  while (in.ok() && in.remaining() > 0) {
    const model::KeyspaceId keyspace(in.u32());
    ChangeStreamState stream{.setting_ms = in.i64(),
                             .complete_after = MvccState::bounded(in.i64()),
                             .oldest_change = MvccState::bounded(in.i64()),
                             .latest_change = MvccState::bounded(in.i64()),
                             .rows_written = in.u64()};
    const unsigned flags = in.u8();
    stream.is_recovered = (flags & kIsRecovered) != 0;
    stream.intact_since = (flags & kHasIntactSince) != 0 ? MvccState::bounded(in.i64()) : 0;
    if (stream.setting_ms < 0 || stream.setting_ms > codec::kRetentionMsMax ||
        !streams.emplace(keyspace, stream).second) {
      in.mark_bad();
    }
  }
  if (!in.finished()) {
    return base::fail(base::ErrorCode::corruption, "change streams record");
  }
  return streams;
}

}  // namespace ostraka::kv
