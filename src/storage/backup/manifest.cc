#include "storage/backup/manifest.h"

#include "base/hash.h"
#include "base/wire.h"
#include "codec/cluster/directory.h"
#include "codec/time_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace ostraka::backup {
namespace {

constexpr base::ByteView kManifestMagic = "OSTRKBAK";
constexpr std::uint16_t kManifestFormat = 1;
// Releases without it would restore databases 0 to 15 as empty.
constexpr std::uint16_t kSelectiveManifestFormat = 2;
// Releases without it would prune the last backup of an omitted keyspace.
constexpr std::uint16_t kIncompleteManifestFormat = 3;

void rows_file_layout(wire::Io& io, RowsFile& m) {
  io.u32(m.number);
  io.u8(m.kind);
  io.varint(m.bytes);
  io.varint(m.index_at);
  io.u64(m.checksum);
  io.bytes(m.last_key);
  io.check(std::to_underlying(m.kind) < kRowKinds && m.index_at < m.bytes);
}

// The meta shard has an empty definition.
void encode_definition(const model::KeyspaceRecord& keyspace, std::string& out) {
  out = keyspace.id == kMetaShardPart ? std::string() : codec::encode(keyspace);
}

base::Result<model::KeyspaceRecord> decode_definition(base::ByteView encoded) {
  if (encoded.empty()) {
    model::KeyspaceRecord meta_shard;
    meta_shard.id = kMetaShardPart;
    return meta_shard;
  }
  base::Result<model::KeyspaceRecord> keyspace = decode_keyspace(encoded);
  if (!keyspace.has_value()) {
    return base::fail(base::ErrorCode::format_unknown,
                      "has a keyspace that requires a newer release");
  }
  return model::is_partitioned(keyspace->id) ? keyspace : base::fail(base::ErrorCode::malformed);
}

void part_layout(wire::Io& io, Part& m) {
  io.nested(m.keyspace, encode_definition, decode_definition);
  if (m.keyspace.id == kMetaShardPart) {
    io.varint(m.keyspace.history_ms);
  }
  if (is_leaderless(m.keyspace)) {
    io.list(m.absent, wire::kBytes);
  }
  io.i64(m.since);
  io.varint(m.rows);
  io.list(m.files, rows_file_layout);
}

void checkpoint_layout(wire::Io& io, Checkpoint& m) {
  io.varint(m.part);
  io.bytes(m.position);
  io.bytes(m.cursor);
  for (std::string& key : m.last_keys) {
    io.bytes(key);
  }
  io.i64(m.saved_ms);
  // Earlier releases reject this field and start again. If they resumed, they would take the
  // rows that were skipped for deleted.
  if (io.has_more(m.streamed != 0)) {
    io.u32(m.streamed);
  }
}

void omission_layout(wire::Io& io, Omission& m) {
  io.u32(m.keyspace);
  io.bytes(m.problem);
}

bool is_consistent(const Manifest& manifest) {
  const auto has_window = [&manifest](const Part& part) {
    return part.since > 0 && part.since <= manifest.timestamp;
  };
  return manifest.base < manifest.number && !manifest.parts.empty() &&
         manifest.parts.front().keyspace.id == kMetaShardPart &&
         std::ranges::all_of(manifest.parts, has_window) &&
         (!manifest.unfinished.has_value() || manifest.unfinished->part < manifest.parts.size());
}

void manifest_layout(wire::Io& io, Manifest& m) {
  const std::uint16_t body_format = m.selected.empty() ? kManifestFormat : kSelectiveManifestFormat;
  std::uint16_t format = m.omitted.empty() ? body_format : kIncompleteManifestFormat;
  io.u16(format);
  if (format == kIncompleteManifestFormat) {
    io.list(m.omitted, omission_layout);
    format = body_format;
    io.u16(format);
  }
  if (format == kSelectiveManifestFormat) {
    io.list(m.selected, wire::kBytes);
    io.check(!m.selected.empty());
  } else if (format != kManifestFormat) {
    io.fail({base::ErrorCode::format_unknown,
             fmt::format("has format {}, which requires a newer release", format)});
  }
  io.bytes(m.cluster);
  io.u32(m.number);
  io.i64(m.timestamp);
  io.u32(m.base);
  io.i64(m.base_timestamp);
  io.list(m.parts, part_layout);
  if (io.has_more(m.unfinished.has_value())) {
    checkpoint_layout(io, io.present(m.unfinished));
  }
  io.check(is_consistent(m));
}

// The keyspace id follows the version of the record.
std::uint64_t id_in_record(base::ByteView encoded) {
  base::Reader in(encoded);
  in.u8();
  return in.varint();
}

}  // namespace

const Part* Manifest::find(model::KeyspaceId keyspace) const {
  const auto at =
      std::ranges::find(parts, keyspace, [](const Part& part) { return part.keyspace.id; });
  return at == parts.end() ? nullptr : &*at;
}

std::uint64_t Manifest::bytes() const {
  std::uint64_t sum = 0;
  for (const Part& part : parts) {
    for (const RowsFile& file : part.files) {
      sum += file.bytes;
    }
  }
  return sum;
}

std::string format_timestamp(codec::Timestamp timestamp) {
  return codec::time_text(base::WallTime::from_milliseconds(timestamp / codec::kTimestampsPerMs));
}

std::string name_of(const model::KeyspaceRecord& keyspace) {
  return keyspace.id == kMetaShardPart
             ? "databases 0 to 15"
             : fmt::format("keyspace '{}' (database {})", keyspace.name, database_of(keyspace));
}

std::string partial_read_warning(const Part& part) {
  return fmt::format("{} was read without {}: writes stored only on those nodes are missing",
                     name_of(part.keyspace), fmt::join(part.absent, ", "));
}

std::string encode(const Manifest& manifest) {
  std::string encoded(kManifestMagic);
  wire::append(manifest, manifest_layout, encoded);
  base::Writer(encoded).u64(base::hash64(encoded));
  return encoded;
}

base::Result<Manifest> decode_manifest(base::ByteView encoded) {
  base::Reader whole(encoded);
  const base::ByteView body =
      whole.raw(encoded.size() - std::min(encoded.size(), sizeof(std::uint64_t)));
  if (whole.u64() != base::hash64(body) || !body.starts_with(kManifestMagic)) {
    return base::fail(base::ErrorCode::corruption, "is damaged: checksum mismatch");
  }
  base::Result<Manifest> manifest =
      wire::decode(body.substr(kManifestMagic.size()), manifest_layout, "manifest");
  if (!manifest.has_value() && manifest.error().code == base::ErrorCode::malformed) {
    return base::fail(base::ErrorCode::corruption, "is not a valid manifest");
  }
  return manifest;
}

base::Result<model::KeyspaceRecord> decode_keyspace(base::ByteView encoded) {
  const model::KeyspaceId id(static_cast<std::uint32_t>(id_in_record(encoded)));
  model::Directory directory;
  OSTRAKA_TRY(codec::decode_directory_record(codec::directory_key(id), encoded, directory));
  return std::move(directory.keyspaces.front());
}

base::Result<model::ShardRecord> decode_shard(base::ByteView encoded) {
  const model::ShardId id(id_in_record(encoded));
  model::Directory directory;
  OSTRAKA_TRY(codec::decode_directory_record(codec::directory_key(id), encoded, directory));
  return std::move(directory.shards.front());
}

}  // namespace ostraka::backup
