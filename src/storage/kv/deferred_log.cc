#include "storage/kv/deferred_log.h"

#include "codec/log/configuration.h"
#include "storage/kv/state/meta_record.h"
#include "storage/kv/state/stored_keys.h"

#include <string>
#include <utility>

namespace ostraka::kv {
namespace {

constexpr std::uint8_t kDeferredEntryFormat = 1;

port::FamilyRange deferred_rows_of(model::ShardId shard) {
  const std::string prefix = meta_key(shard, MetaKind::deferred_log);
  return {.family = port::Family::meta, .lower = prefix, .upper = prefix + '\xff'};
}

}  // namespace

base::Status defer_log(port::Engine& engine, model::ShardId shard,
                       model::LogIndex configuration_index,
                       std::span<const port::LogEntry> entries) {
  std::string no_members;
  codec::encode_configuration({}, no_members);
  std::string row;
  encode_configuration_record(configuration_index, no_members, row);
  const auto batch = engine.new_batch();
  batch->put(port::Family::meta, meta_key(shard, MetaKind::configuration), row);
  for (const port::LogEntry& entry : entries) {
    std::string key = meta_key(shard, MetaKind::deferred_log);
    append_u64(key, entry.meta.index.value());
    row.clear();
    base::Writer out(row);
    out.u8(kDeferredEntryFormat);
    out.varint(entry.meta.index.value());
    out.varint(entry.meta.term.value());
    out.u8(std::to_underlying(entry.meta.kind));
    out.bytes(entry.meta.kind == protocol::EntryKind::configuration ? no_members
                                                                    : entry.payload.view());
    batch->put(port::Family::meta, key, row);
  }
  return engine.write(*batch);
}

base::Result<port::LogEntry> decode_deferred_entry(base::ByteView row) {
  base::Reader in(row);
  if (in.u8() != kDeferredEntryFormat && in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "deferred log entry");
  }
  port::LogEntry entry;
  entry.meta.index = model::LogIndex(in.varint());
  entry.meta.term = model::Term(in.varint());
  entry.meta.kind = static_cast<protocol::EntryKind>(in.u8());
  entry.payload = base::Buffer::take(std::string(in.bytes()));
  entry.meta.payload_bytes = static_cast<std::uint32_t>(entry.payload.size());
  if (!in.finished() || entry.meta.kind > protocol::EntryKind::configuration) {
    return base::fail(base::ErrorCode::corruption, "deferred log entry");
  }
  return entry;
}

base::Result<bool> has_deferred_log(port::Engine& engine, model::ShardId shard) {
  const auto rows = engine.iterate(deferred_rows_of(shard));
  rows->seek_first();
  OSTRAKA_TRY(rows->status());
  return rows->valid();
}

base::Result<std::vector<port::LogEntry>> read_deferred_log(port::Engine& engine,
                                                            model::ShardId shard) {
  std::vector<port::LogEntry> entries;
  const auto rows = engine.iterate(deferred_rows_of(shard));
  for (rows->seek_first(); rows->valid(); rows->next()) {
    OSTRAKA_ASSIGN(entries.emplace_back(), decode_deferred_entry(rows->value()));
  }
  OSTRAKA_TRY(rows->status());
  return entries;
}

base::Status remove_deferred_log(port::Engine& engine, model::ShardId shard) {
  const port::FamilyRange rows = deferred_rows_of(shard);
  const auto batch = engine.new_batch();
  batch->remove_range(rows.family, rows.lower, rows.upper);
  return engine.write(*batch);
}

}  // namespace ostraka::kv
