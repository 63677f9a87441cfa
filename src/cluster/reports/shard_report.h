// What a node says about the shards that it leads: the body of the frame shard_report.
// Format: docs/formats/shard_report.md.
//
// Threads: values. Errors of decoding: malformed, format_unknown.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "model/membership.h"
#include "protocol/core/protocol.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::cluster {

// A copy of a shard as its leader sees it.
struct ReportedReplica {
  model::NodeId node;
  bool votes = false;
  bool is_current = false;  // has nearly all of the log
  bool answers = false;     // lately
  bool unfit = false;       // to lead; not said in clusters of version 2
  friend bool operator==(const ReportedReplica&, const ReportedReplica&) = default;
};

struct ShardReport {
  model::ShardId shard;
  model::Term term;
  std::uint64_t configuration = 0;  // fingerprint_of() the newest one
  std::uint64_t operations = 0;     // reads and writes a second
  model::Epoch epoch = {};          // of its bounds
  std::uint64_t bytes = 0;          // on disk, about
  std::string split_at = {};        // a position that halves its load; empty: none is known
  std::vector<ReportedReplica> replicas = {};
  // Where it ends; none: not said, as in clusters of version 2.
  std::optional<std::string> upper = {};
  friend bool operator==(const ShardReport&, const ShardReport&) = default;
};

// Behind by no more than what goes on all the time under load.
[[nodiscard]] bool is_current(const protocol::PeerStatus& peer,
                              const protocol::ProtocolStatus& leader);

// Says whether a configuration is still the one that somebody judged by.
[[nodiscard]] std::uint64_t fingerprint_of(const model::Configuration& configuration);

// Older members than of cluster version 3 do not know `upper`.
[[nodiscard]] std::string encode(const std::vector<ShardReport>& reports,
                                 model::ClusterVersion version = model::kClusterVersionNewest);
[[nodiscard]] base::Result<std::vector<ShardReport>> decode_shard_reports(base::ByteView body);

}  // namespace ostraka::cluster
