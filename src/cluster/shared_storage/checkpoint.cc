#include "cluster/shared_storage/checkpoint.h"

#include "base/hash.h"
#include "base/wire.h"
#include "codec/cluster/directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr std::uint8_t kCheckpointFormat = 1;
constexpr std::size_t kCheckpointHashBytes = 8;

void wall_time_layout(wire::Io& io, base::WallTime& m) {
  std::int64_t ms = m.as_milliseconds();
  io.i64(ms);
  if (io.is_decoding()) {
    m = base::WallTime::from_milliseconds(ms);
  }
}

void checkpoint_row_layout(wire::Io& io, kv::CheckpointRow& m) {
  io.choice(m.family, port::Family::meta);
  io.bytes(m.key);
  io.bytes(m.value);
}

base::Result<model::KeyspaceRecord> decode_keyspace(model::KeyspaceId id, base::ByteView encoded) {
  model::Directory directory;
  OSTRAKA_TRY(codec::decode_directory_record(codec::directory_key(id), encoded, directory));
  return std::move(directory.keyspaces.front());
}

base::Result<codec::StoreState> decode_state(base::ByteView encoded) {
  std::optional<codec::StoreState> state = codec::decode_store_state(encoded);
  if (!state.has_value()) {
    return base::fail(base::ErrorCode::malformed, "the state of its store");
  }
  return *std::move(state);
}

// A reader writes the rows to its engine, where no other shard's may be touched.
bool has_only_own_rows(const Checkpoint& m) {
  const std::vector<port::FamilyRange> ranges = kv::checkpoint_row_ranges(m.shard);
  const auto is_own = [&ranges](const kv::CheckpointRow& row) {
    return std::ranges::any_of(ranges, [&row](const port::FamilyRange& range) {
      return row.family == range.family && row.key.starts_with(range.lower);
    });
  };
  return std::ranges::all_of(m.rows, is_own) &&
         wire::is_ascending(m.rows, [](const kv::CheckpointRow& row) {
           return std::pair(row.family, base::ByteView(row.key));
         });
}

void checkpoint_layout(wire::Io& io, Checkpoint& m) {
  io.format(kCheckpointFormat);
  io.varint(m.shard);
  io.nested(m.bounds, codec::encode_bounds, codec::decode_bounds);
  io.varint(m.index);
  io.varint(m.term);
  wall_time_layout(io, m.log_time);
  wall_time_layout(io, m.taken);
  io.nested(
      m.keyspace, [](const auto& record, std::string& out) { out = codec::encode(record); },
      [&m](base::ByteView encoded) { return decode_keyspace(m.bounds.keyspace, encoded); });
  io.nested(
      m.store, [](const auto& state, std::string& out) { out = codec::encode_store_state(state); },
      decode_state);
  io.varint(m.sequence);
  io.list(m.tables, tables::table_id_layout);
  io.list(m.rows, checkpoint_row_layout);
  io.check(!io.is_decoding() || has_only_own_rows(m));
}

}  // namespace

std::string name_of(const CheckpointName& name) {
  return fmt::format("{}-{}-{}-{}-{:016x}", name.shard.value(), name.epoch.value(),
                     name.index.value(), name.taken_ms, name.random);
}

std::optional<CheckpointName> parse_checkpoint_name(base::ByteView text) {
  base::ByteView rest = text;
  const auto take = [&rest](int radix) {
    std::uint64_t number = 0;
    const char* const end = std::from_chars(rest.begin(), rest.end(), number, radix).ptr;
    rest.remove_prefix(std::min(rest.size(), static_cast<std::size_t>(end - rest.begin()) + 1));
    return number;
  };
  const model::ShardId shard(take(10));
  const CheckpointName name{.epoch = model::Epoch(take(10)),
                            .shard = shard,
                            .index = model::LogIndex(take(10)),
                            .taken_ms = take(10),
                            .random = take(16)};
  return name_of(name) == text ? std::optional(name) : std::nullopt;
}

std::string encode(const Checkpoint& checkpoint) {
  std::string encoded = wire::encode(checkpoint, checkpoint_layout);
  base::Writer(encoded).u64(base::hash64(encoded));
  return encoded;
}

base::Result<Checkpoint> decode_checkpoint(base::ByteView encoded) {
  const base::ByteView body =
      encoded.substr(0, std::max(encoded.size(), kCheckpointHashBytes) - kCheckpointHashBytes);
  if (body.empty() || base::Reader(encoded.substr(body.size())).u64() != base::hash64(body)) {
    return base::fail(base::ErrorCode::object_damaged, "checkpoint: wrong checksum");
  }
  base::Result<Checkpoint> checkpoint = wire::decode(body, checkpoint_layout, "checkpoint");
  if (!checkpoint.has_value() && checkpoint.error().code != base::ErrorCode::format_unknown) {
    checkpoint.error().code = base::ErrorCode::object_damaged;
  }
  return checkpoint;
}

}  // namespace ostraka::cluster
