#include "cluster/multi_leader/progress.h"

#include "base/planted_bug.h"
#include "base/wire.h"

#include <algorithm>

namespace ostraka::multi_leader {
namespace {

constexpr std::uint8_t kLinkProgressFormat = 1;
// Leaves room for sums of timestamps.
constexpr Timestamp kSiteTimestampMax = Timestamp{1} << 61;

Timestamp acknowledged_by(const Acknowledgements& all, const std::string& site,
                          const std::string& of) {
  const auto row = all.find(site);
  if (row == all.end()) {
    return 0;
  }
  const auto timestamp = row->second.find(of);
  return timestamp == row->second.end() ? 0 : timestamp->second;
}

void raise_to(Timestamp& timestamp, Timestamp other) { timestamp = std::max(timestamp, other); }

void link_progress_layout(wire::Io& io, LinkProgress& m) {
  io.format(kLinkProgressFormat);
  position_layout(io, m.position);
  site_timestamp_layout(io, m.local_intact_since);
  site_timestamp_layout(io, m.merged_until);
  site_timestamp_layout(io, m.merged_at);
  acknowledgements_layout(io, m.heard);
  io.varint(m.conflicts);
}

}  // namespace

Timestamp Position::complete_until() const {
  if (is_copying || is_before_copy()) {
    return 0;
  }
  return row == codec::ChangeRowId::end_of(row.timestamp) ? row.timestamp : row.timestamp - 1;
}

// A neighbour relays what it merges, so a site that has the neighbour's changes also has everything
// that the neighbour had acknowledged.
Knowledge knowledge_of(const std::string& site, const LinksProgress& links) {
  Knowledge knowledge;
  for (const auto& [neighbour, link] : links) {
    raise_to(knowledge.valid_from, link.merged_at);
    raise_to(knowledge.acknowledged[site][neighbour], link.merged_until);
    for (const auto& [other, row] : link.heard) {
      for (const auto& [of, timestamp] : row) {
        if (other != site) {
          raise_to(knowledge.acknowledged[other][of], timestamp);
        }
        if (other == neighbour && of != site) {
          raise_to(knowledge.acknowledged[site][of], timestamp);
        }
      }
    }
  }
  return knowledge;
}

Timestamp tombstone_horizon(const model::Sites& sites, const LinksProgress& links) {
  Timestamp horizon = kSiteTimestampMax;
  if (planted(base::PlantedBug::sites_collects_early)) {
    return horizon;
  }
  const std::string& local = sites.local.name;
  const Knowledge knowledge = knowledge_of(local, links);
  for (const std::string& site : sites.names) {
    if (site != local) {
      horizon = std::min(horizon, acknowledged_by(knowledge.acknowledged, site, local));
    }
  }
  // Hearing of a neighbour through a third site says nothing about what is still in its own log.
  for (const std::string& neighbour : sites.neighbours()) {
    const auto link = links.find(neighbour);
    horizon = std::min(
        horizon, link == links.end() ? 0 : acknowledged_by(link->second.heard, neighbour, local));
  }
  return horizon;
}

std::string progress_key(model::KeyspaceId keyspace, const std::string& neighbour) {
  return "site/" + std::to_string(keyspace.value()) + "/" + neighbour;
}

std::string rollback_key(model::KeyspaceId keyspace) { return progress_key(keyspace, ""); }

void site_timestamp_layout(wire::Io& io, Timestamp& m) {
  io.i64(m);
  io.check(m >= 0 && m <= kSiteTimestampMax);
}

void position_layout(wire::Io& io, Position& m) {
  site_timestamp_layout(io, m.intact_since);
  io.u8(m.is_copying);
  io.bytes(m.next_key);
  site_timestamp_layout(io, m.row.timestamp);
  io.u64(m.row.epoch);
  io.bytes(m.row.anchor);
  io.varint(m.row.sequence);
}

void acknowledgements_layout(wire::Io& io, Acknowledgements& m) {
  io.list(m, wire::kBytes,
          [&io](wire::Io&, auto& row) { io.list(row, wire::kBytes, site_timestamp_layout); });
}

std::string encode(const LinkProgress& progress) {
  return wire::encode(progress, link_progress_layout);
}

base::Result<LinkProgress> decode_link_progress(base::ByteView bytes) {
  if (bytes.empty()) {
    return LinkProgress();
  }
  return wire::decode(bytes, link_progress_layout, "progress of a site");
}

}  // namespace ostraka::multi_leader
