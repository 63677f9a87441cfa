#include "replication/replica_store/snapshot/snapshot_frame.h"

#include "base/hash.h"
#include "base/wire.h"

namespace ostraka::store {
namespace {

constexpr std::uint8_t kVersion = 1;
// Files of one snapshot: families times a generous number of tables.
constexpr std::uint64_t kFilesMax = 65'536;

void snapshot_file_layout(wire::Io& io, SnapshotChunk::File& m) {
  io.u8(m.family);
  io.check(static_cast<std::size_t>(m.family) < port::kFamilyCount);
  io.varint(m.bytes);
}

void begin_layout(wire::Io& io, SnapshotChunk& m) {
  io.u64(m.leader_term);
  io.u64(m.index);
  io.u64(m.term);
  io.bytes(m.configuration);
  io.list(m.files, [&](wire::Io&, SnapshotChunk::File& file) {
    io.check(m.files.size() < kFilesMax);
    snapshot_file_layout(io, file);
  });
  if (io.has_more(!m.bounds.empty())) {
    io.bytes(m.bounds);
    io.check(!m.bounds.empty());
  }
}

void piece_layout(wire::Io& io, SnapshotChunk& m) {
  std::uint64_t checksum = base::hash64(m.bytes, m.transfer);
  io.varint(m.file);
  io.varint(m.offset);
  io.u64(checksum);
  io.bytes(m.bytes);
  io.check(m.file < kFilesMax && !io.has_more(false));
  if (io.is_decoding() && checksum != base::hash64(m.bytes, m.transfer)) {
    io.fail({base::ErrorCode::corruption, "a piece of a snapshot"});
  }
}

void snapshot_chunk_layout(wire::Io& io, SnapshotChunk& m) {
  io.format(kVersion);
  io.u8(m.kind);
  io.check_known(m.kind >= ChunkKind::begin && m.kind <= ChunkKind::end);
  io.u64(m.transfer);
  io.varint(m.sequence);
  if (m.kind == ChunkKind::begin) {
    begin_layout(io, m);
  } else if (m.kind == ChunkKind::piece) {
    piece_layout(io, m);
  } else {
    io.u64(m.checksum);
  }
}

void snapshot_reply_layout(wire::Io& io, SnapshotReply& m) {
  io.format(kVersion);
  io.u8(m.kind);
  io.check_known(m.kind >= ReplyKind::progress && m.kind <= ReplyKind::wanted);
  io.u64(m.transfer);
  io.varint(m.sequence);
  io.u16(m.error);
}

}  // namespace

void encode(const SnapshotChunk& chunk, std::string& out) {
  wire::append(chunk, snapshot_chunk_layout, out);
}

void encode(const SnapshotReply& reply, std::string& out) {
  wire::append(reply, snapshot_reply_layout, out);
}

base::Result<SnapshotChunk> decode_snapshot_chunk(base::ByteView body) {
  return wire::decode(body, snapshot_chunk_layout, "snapshot_chunk");
}

base::Result<SnapshotReply> decode_snapshot_reply(base::ByteView body) {
  return wire::decode(body, snapshot_reply_layout, "snapshot_reply");
}

}  // namespace ostraka::store
