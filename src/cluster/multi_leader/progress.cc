#include "cluster/multi_leader/progress.h"

#include "base/planted_bug.h"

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

Timestamp read_site_timestamp(base::Reader& in) {
  const Timestamp timestamp = in.i64();
  if (timestamp < 0 || timestamp > kSiteTimestampMax) {
    in.mark_bad();
    return 0;
  }
  return timestamp;
}

void write_position(const Position& position, base::Writer& out) {
  out.i64(position.intact_since);
  out.u8(position.is_copying ? 1 : 0);
  out.bytes(position.next_key);
  out.i64(position.row.timestamp);
  out.u64(position.row.epoch);
  out.bytes(position.row.anchor);
  out.varint(position.row.sequence);
}

Position read_position(base::Reader& in) {
  return {.intact_since = read_site_timestamp(in),
          .is_copying = in.u8() != 0,
          .next_key = std::string(in.bytes()),
          .row = {.timestamp = read_site_timestamp(in),
                  .epoch = in.u64(),
                  .anchor = std::string(in.bytes()),
                  .sequence = in.varint()}};
}

void write_acknowledgements(const Acknowledgements& all, base::Writer& out) {
  out.varint(all.size());
  for (const auto& [site, row] : all) {
    out.bytes(site);
    out.varint(row.size());
    for (const auto& [of, timestamp] : row) {
      out.bytes(of);
      out.i64(timestamp);
    }
  }
}

Acknowledgements read_acknowledgements(base::Reader& in) {
  Acknowledgements all;
  for (std::uint64_t rows = in.varint(); rows > 0 && in.ok(); --rows) {
    std::map<std::string, Timestamp>& row = all[std::string(in.bytes())];
    for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
      const std::string of(in.bytes());
      row[of] = read_site_timestamp(in);
    }
  }
  return all;
}

std::string encode(const LinkProgress& progress) {
  std::string bytes;
  base::Writer out(bytes);
  out.u8(kLinkProgressFormat);
  write_position(progress.position, out);
  out.i64(progress.local_intact_since);
  out.i64(progress.merged_until);
  out.i64(progress.merged_at);
  write_acknowledgements(progress.heard, out);
  out.varint(progress.conflicts);
  return bytes;
}

base::Result<LinkProgress> decode_link_progress(base::ByteView bytes) {
  if (bytes.empty()) {
    return LinkProgress();
  }
  base::Reader in(bytes);
  if (in.u8() != kLinkProgressFormat) {
    return base::fail(base::ErrorCode::format_unknown, "progress of a site");
  }
  LinkProgress progress{.position = read_position(in),
                        .local_intact_since = read_site_timestamp(in),
                        .merged_until = read_site_timestamp(in),
                        .merged_at = read_site_timestamp(in),
                        .heard = read_acknowledgements(in),
                        .conflicts = in.varint()};
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "progress of a site");
  }
  return progress;
}

}  // namespace ostraka::multi_leader
