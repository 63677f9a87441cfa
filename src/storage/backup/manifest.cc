#include "storage/backup/manifest.h"

#include "base/hash.h"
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

void write_part(const Part& part, base::Writer& out) {
  const bool is_meta_shard = part.keyspace.id == kMetaShardPart;
  out.bytes(is_meta_shard ? std::string() : codec::encode(part.keyspace));
  if (is_meta_shard) {
    out.varint(part.keyspace.history_ms);
  }
  if (is_leaderless(part.keyspace)) {
    out.varint(part.absent.size());
    for (const std::string& name : part.absent) {
      out.bytes(name);
    }
  }
  out.i64(part.since);
  out.varint(part.rows);
  out.varint(part.files.size());
  for (const RowsFile& file : part.files) {
    out.u32(file.number);
    out.u8(static_cast<std::uint8_t>(file.kind));
    out.varint(file.bytes);
    out.varint(file.index_at);
    out.u64(file.checksum);
    out.bytes(file.last_key);
  }
}

base::Result<Part> read_part(base::Reader& in) {
  Part part;
  if (const base::ByteView definition = in.bytes(); definition.empty()) {
    part.keyspace.id = kMetaShardPart;
    part.keyspace.history_ms = in.varint();
  } else {
    OSTRAKA_ASSIGN(part.keyspace, decode_keyspace(definition));
    if (!model::is_partitioned(part.keyspace.id)) {
      in.mark_bad();
    }
  }
  for (std::uint64_t left = is_leaderless(part.keyspace) ? in.varint() : 0; left > 0 && in.ok();
       --left) {
    part.absent.emplace_back(in.bytes());
  }
  part.since = in.i64();
  part.rows = in.varint();
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    RowsFile& file = part.files.emplace_back();
    file.number = in.u32();
    const std::uint8_t kind = in.u8();
    file.bytes = in.varint();
    file.index_at = in.varint();
    file.checksum = in.u64();
    file.last_key = in.bytes();
    if (kind >= kRowKinds || file.index_at >= file.bytes) {
      in.mark_bad();
    } else {
      file.kind = static_cast<codec::RowKind>(kind);
    }
  }
  return part;
}

Checkpoint read_place(base::Reader& in) {
  Checkpoint place;
  place.part = in.varint();
  place.position = in.bytes();
  place.cursor = in.bytes();
  for (std::string& key : place.last_keys) {
    key = in.bytes();
  }
  place.saved_ms = in.i64();
  place.streamed = in.remaining() > 0 ? in.u32() : 0;
  return place;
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
             : fmt::format("keyspace '{}' (database {})", keyspace.name, keyspace.database);
}

std::string partial_read_warning(const Part& part) {
  return fmt::format("{} was read without {}: writes stored only on those nodes are missing",
                     name_of(part.keyspace), fmt::join(part.absent, ", "));
}

std::string encode(const Manifest& manifest) {
  std::string encoded(kManifestMagic);
  base::Writer out(encoded);
  if (!manifest.omitted.empty()) {
    out.u16(kIncompleteManifestFormat);
    out.varint(manifest.omitted.size());
    for (const Omission& omission : manifest.omitted) {
      out.u32(omission.keyspace.value());
      out.bytes(omission.problem);
    }
  }
  out.u16(manifest.selected.empty() ? kManifestFormat : kSelectiveManifestFormat);
  if (!manifest.selected.empty()) {
    out.varint(manifest.selected.size());
    for (const std::string& name : manifest.selected) {
      out.bytes(name);
    }
  }
  out.bytes(manifest.cluster);
  out.u32(manifest.number);
  out.i64(manifest.timestamp);
  out.u32(manifest.base);
  out.i64(manifest.base_timestamp);
  out.varint(manifest.parts.size());
  for (const Part& part : manifest.parts) {
    write_part(part, out);
  }
  if (const std::optional<Checkpoint>& place = manifest.unfinished; place.has_value()) {
    out.varint(place->part);
    out.bytes(place->position);
    out.bytes(place->cursor);
    for (const std::string& key : place->last_keys) {
      out.bytes(key);
    }
    out.i64(place->saved_ms);
    // Earlier releases reject this field and start again. If they resumed, they would take the
    // rows that were skipped for deleted.
    if (place->streamed != 0) {
      out.u32(place->streamed);
    }
  }
  out.u64(base::hash64(encoded));
  return encoded;
}

base::Result<Manifest> decode_manifest(base::ByteView encoded) {
  base::Reader whole(encoded);
  const base::ByteView body =
      whole.raw(encoded.size() - std::min(encoded.size(), sizeof(std::uint64_t)));
  if (whole.u64() != base::hash64(body) || !body.starts_with(kManifestMagic)) {
    return base::fail(base::ErrorCode::corruption, "is damaged: checksum mismatch");
  }
  base::Reader in(body.substr(kManifestMagic.size()));
  Manifest manifest;
  std::uint16_t format = in.u16();
  if (format == kIncompleteManifestFormat) {
    for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
      manifest.omitted.push_back({model::KeyspaceId(in.u32()), std::string(in.bytes())});
    }
    format = in.u16();
  }
  if (format != kManifestFormat && format != kSelectiveManifestFormat) {
    return base::fail(base::ErrorCode::format_unknown,
                      fmt::format("has format {}, which requires a newer release", format));
  }
  if (format == kSelectiveManifestFormat) {
    for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
      manifest.selected.emplace_back(in.bytes());
    }
    if (manifest.selected.empty()) {
      in.mark_bad();
    }
  }
  manifest.cluster = in.bytes();
  manifest.number = in.u32();
  manifest.timestamp = in.i64();
  manifest.base = in.u32();
  manifest.base_timestamp = in.i64();
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    base::Result<Part> part = read_part(in);
    if (!part.has_value()) {
      return base::fail(base::ErrorCode::format_unknown,
                        "has a keyspace that requires a newer release");
    }
    manifest.parts.push_back(*std::move(part));
  }
  if (in.remaining() > 0) {
    manifest.unfinished = read_place(in);
  }
  if (!in.finished() || !is_consistent(manifest)) {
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
