// Which nodes are on the ring of a keyspace, now and when the change that is under way is over.
//
// A ring depends on its history (protocol/ring/ring.h), so the history is what is kept. The home
// shard's directory has the truth; every change of it has another epoch.
// Format: docs/formats/leaderless.md. Threads: values and pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/directory.h"
#include "model/ids.h"
#include "model/replication.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

namespace ostraka::leaderless {

inline constexpr std::uint32_t kWeightMax = 16;
// The label by which a quorum is local.
inline constexpr const char* kZoneLabel = "zone";

// A node enters, changes or, with weight 0, leaves.
struct RingStep {
  model::NodeId node;
  std::uint32_t weight = 1;
  std::map<std::string, std::string> labels = {};  // those that matter
  friend bool operator==(const RingStep&, const RingStep&) = default;
};

struct RingShape {
  std::size_t steps = 0;  // so many of the history
  std::uint8_t replicas = 0;
  std::vector<std::string> spread = {};
  friend bool operator==(const RingShape&, const RingShape&) = default;
};

struct Layout {
  std::uint64_t epoch = 0;
  std::vector<RingStep> steps;
  RingShape now;
  RingShape next;
  // Whom the change does not wait for; sorted.
  std::vector<model::NodeId> declared_dead;  // members, which may still serve by the epoch before
  std::vector<model::NodeId> removed;
  friend bool operator==(const Layout&, const Layout&) = default;

  [[nodiscard]] bool is_changing() const { return now != next; }
  // Those with a weight.
  [[nodiscard]] std::map<model::NodeId, RingStep> nodes(const RingShape& shape) const;
};

// A member of the cluster.
struct Candidate {
  RingStep step;  // with all its labels
  bool is_live = true;
  bool is_draining = false;
  bool is_declared_dead = false;
};

// The change towards what the members and the keyspace ask for; `layout` itself when it is that
// already. A node enters when it is live, and leaves only when as many as there are replicas stay,
// or it is no member any more.
[[nodiscard]] Layout plan_layout(const Layout& layout, std::span<const Candidate> members,
                                 const model::KeyspaceRecord& keyspace);
// When the new owners have everything.
[[nodiscard]] Layout settled(Layout layout);

[[nodiscard]] std::string encode(const Layout& layout);
// Errors: malformed, format_unknown.
[[nodiscard]] base::Result<Layout> decode_layout(base::ByteView bytes);

// All that nodes have to know of a keyspace.
struct Definition {
  model::KeyspaceId id;
  std::uint8_t read_quorum = 0;
  std::uint8_t write_quorum = 0;
  model::ConflictRule conflicts = model::ConflictRule::siblings;
  Layout layout;
  friend bool operator==(const Definition&, const Definition&) = default;
};

[[nodiscard]] std::string encode(const Definition& definition);
// Errors of both: malformed, format_unknown.
[[nodiscard]] base::Result<Definition> decode_definition(base::ByteView bytes);
[[nodiscard]] base::Result<Definition> parse_definition(const model::KeyspaceRecord& keyspace);

}  // namespace ostraka::leaderless
