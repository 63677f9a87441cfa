// The bodies of the snapshot_chunk and snapshot_reply frames (docs/formats/snapshot.md). Decoding
// never reads beyond the view, and the views in a decoded chunk point into the body. Errors:
// malformed, format_unknown, corruption (a chunk's checksum).
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "port/engine.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::store {

enum class ChunkKind : std::uint8_t { begin = 1, piece = 2, end = 3 };

struct SnapshotChunk {
  ChunkKind kind = ChunkKind::begin;
  std::uint64_t transfer = 0;  // chosen by the sender; unique within its process
  std::uint64_t sequence = 0;  // 0 for begin, then consecutive

  // begin
  model::Term leader_term;
  model::LogIndex index;
  model::Term term;
  base::ByteView configuration;  // encoded
  struct File {
    port::Family family = port::Family::data;
    std::uint64_t bytes = 0;
  };
  std::vector<File> files;
  base::ByteView bounds;  // encoded; empty for the meta shard

  // piece: bytes of the file `file` at `offset`
  std::uint32_t file = 0;
  std::uint64_t offset = 0;
  base::ByteView bytes;

  // end: hash over all pieces in order
  std::uint64_t checksum = 0;
};

enum class ReplyKind : std::uint8_t {
  progress = 1,
  installed = 2,
  failed = 3,
  wanted = 4,  // asks a leader for a snapshot to repair damaged data; belongs to no transfer
};

struct SnapshotReply {
  ReplyKind kind = ReplyKind::progress;
  std::uint64_t transfer = 0;
  // progress: all chunks up to this one are written; wanted: the lowest useful index
  std::uint64_t sequence = 0;
  std::uint16_t error = 0;  // failed: a number from the error table
};

void encode(const SnapshotChunk& chunk, std::string& out);
void encode(const SnapshotReply& reply, std::string& out);
[[nodiscard]] base::Result<SnapshotChunk> decode_snapshot_chunk(base::ByteView body);
[[nodiscard]] base::Result<SnapshotReply> decode_snapshot_reply(base::ByteView body);

}  // namespace ostraka::store
