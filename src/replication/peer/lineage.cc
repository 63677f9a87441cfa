#include "replication/peer/lineage.h"

#include "base/hash.h"
#include "base/wire.h"
#include "codec/cluster/lineage.h"

namespace ostraka::peer {
namespace {

constexpr std::uint16_t kLineageFileVersion = 1;

void directory_lineage_layout(wire::Io& io, DirectoryLineage& m) {
  io.u64(m.incarnation);
  codec::lineage_layout(io, m.own);
  io.list(m.seen, wire::kU32, [&io](wire::Io&, auto& sighting) {
    io.u64(sighting.incarnation);
    codec::lineage_point_layout(io, sighting.point);
  });
}

void lineage_offer_layout(wire::Io& io, LineageOffer& m) {
  codec::lineage_layout(io, m.own);
  codec::lineage_point_layout(io, m.seen);
  io.check(!m.own.present().timeline.is_none());
}

}  // namespace

std::string encode(const DirectoryLineage& lineage) {
  std::string contents;
  base::Writer out(contents);
  out.u16(kLineageFileVersion);
  wire::append(lineage, directory_lineage_layout, contents);
  out.u64(base::hash64(contents));
  return contents;
}

base::Result<DirectoryLineage> decode_directory_lineage(base::ByteView contents) {
  base::Reader in(contents);
  if (in.u16() > kLineageFileVersion) {
    return base::fail(base::ErrorCode::format_unknown, "file 'LINEAGE'");
  }
  DirectoryLineage lineage = wire::read(in, directory_lineage_layout);
  if (!in.ok() || contents != encode(lineage)) {
    return base::fail(base::ErrorCode::corruption, "file 'LINEAGE': the checksum is wrong");
  }
  return lineage;
}

std::string encode(const LineageOffer& offer) { return wire::encode(offer, lineage_offer_layout); }

base::Result<LineageOffer> decode_lineage_offer(base::ByteView body) {
  return wire::decode(body, lineage_offer_layout, "a peer's lineage");
}

}  // namespace ostraka::peer
