#include "replication/peer/lineage.h"

#include "base/hash.h"
#include "codec/cluster/lineage.h"

namespace ostraka::peer {
namespace {

constexpr std::uint16_t kLineageFileVersion = 1;

}  // namespace

std::string encode(const DirectoryLineage& lineage) {
  std::string contents;
  base::Writer out(contents);
  out.u16(kLineageFileVersion);
  out.u64(lineage.incarnation.value());
  codec::write_lineage(out, lineage.own);
  out.varint(lineage.seen.size());
  for (const auto& [member, sighting] : lineage.seen) {
    out.u32(member.value());
    out.u64(sighting.incarnation.value());
    codec::write_lineage_point(out, sighting.point);
  }
  out.u64(base::hash64(contents));
  return contents;
}

base::Result<DirectoryLineage> decode_directory_lineage(base::ByteView contents) {
  base::Reader in(contents);
  if (in.u16() > kLineageFileVersion) {
    return base::fail(base::ErrorCode::format_unknown, "file 'LINEAGE'");
  }
  DirectoryLineage lineage{.incarnation = model::Incarnation(in.u64()),
                           .own = codec::read_lineage(in).value_or(model::Lineage())};
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const model::NodeId member(in.u32());
    lineage.seen[member] = {.incarnation = model::Incarnation(in.u64()),
                            .point = codec::read_lineage_point(in)};
  }
  if (contents != encode(lineage)) {
    return base::fail(base::ErrorCode::corruption, "file 'LINEAGE': the checksum is wrong");
  }
  return lineage;
}

std::string encode(const LineageOffer& offer) {
  std::string body;
  base::Writer out(body);
  codec::write_lineage(out, offer.own);
  codec::write_lineage_point(out, offer.seen);
  return body;
}

base::Result<LineageOffer> decode_lineage_offer(base::ByteView body) {
  base::Reader in(body);
  LineageOffer offer{.own = codec::read_lineage(in).value_or(model::Lineage()),
                     .seen = codec::read_lineage_point(in)};
  if (!in.finished() || offer.own.present().timeline.is_none()) {
    return base::fail(base::ErrorCode::malformed, "a peer's lineage");
  }
  return offer;
}

}  // namespace ostraka::peer
