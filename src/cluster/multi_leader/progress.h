// How far a site has merged the changes of the others, and which tombstones it may collect.
//
// Each link has one record in the meta shard, which commits together with the merged cells. Format:
// docs/formats/multi_leader.md. Threads: values.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/wire.h"
#include "codec/changes/change_log.h"
#include "model/ids.h"
#include "model/sites.h"

#include <cstdint>
#include <map>
#include <string>

namespace ostraka::multi_leader {

using codec::Timestamp;

// A place in the cells that a site sends: first a copy of all of them, then its change log.
struct Position {
  // The source's CellPage::intact_since. Any other value, such as 0, starts a new copy.
  Timestamp intact_since = 0;
  bool is_copying = false;
  std::string next_key = {};    // of the copy
  codec::ChangeRowId row = {};  // the log continues after this row
  friend bool operator==(const Position&, const Position&) = default;

  [[nodiscard]] bool is_before_copy() const { return intact_since == 0; }
  // Everything that the source had at this timestamp of its own has been sent.
  [[nodiscard]] Timestamp complete_until() const;
};

// [a][b]: site a has merged everything that site b had at this timestamp of b.
using Acknowledgements = std::map<std::string, std::map<std::string, Timestamp>>;

// What a site tells its neighbours about itself and about the sites that it has heard of.
struct Knowledge {
  Acknowledgements acknowledged = {};
  // A neighbour may rely on it once it has merged the site's changes up to this timestamp. Earlier
  // changes may still contain a value whose tombstone the site has acknowledged.
  Timestamp valid_from = 0;
  friend bool operator==(const Knowledge&, const Knowledge&) = default;
};

struct LinkProgress {
  Position position = {};
  // The local CellPage::intact_since for which `position` holds. After an unsafe recovery the site
  // may lack cells that it had merged.
  Timestamp local_intact_since = 0;
  // The rest describes the previous commit, because a commit does not know its own timestamp.
  Timestamp merged_until = 0;   // of the source
  Timestamp merged_at = 0;      // a local timestamp at or after those merges
  Acknowledgements heard = {};  // from the source, and valid here
  std::uint64_t conflicts = 0;
  friend bool operator==(const LinkProgress&, const LinkProgress&) = default;
};
// By the name of the neighbour.
using LinksProgress = std::map<std::string, LinkProgress>;

[[nodiscard]] Knowledge knowledge_of(const std::string& site, const LinksProgress& links);
// Every site has the tombstones that were last changed here at or before this timestamp, and no
// neighbour will send what they removed. Requires another site.
[[nodiscard]] Timestamp tombstone_horizon(const model::Sites& sites, const LinksProgress& links);

// The record's key in model::kStandbyKeyspace.
[[nodiscard]] std::string progress_key(model::KeyspaceId keyspace, const std::string& neighbour);
// Likewise, of the record that says why the site sends no changes.
[[nodiscard]] std::string rollback_key(model::KeyspaceId keyspace);
[[nodiscard]] std::string encode(const LinkProgress& progress);
// No bytes mean a new link. Errors: malformed, format_unknown.
[[nodiscard]] base::Result<LinkProgress> decode_link_progress(base::ByteView bytes);

// The readers mark invalid input as bad.
void site_timestamp_layout(wire::Io& io, Timestamp& m);
void position_layout(wire::Io& io, Position& m);
void acknowledgements_layout(wire::Io& io, Acknowledgements& m);

}  // namespace ostraka::multi_leader
