// The progress record: the state of the standby agent, which it keeps in the meta shard.
//
// Format: docs/formats/standby.md. Threads: values.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "cluster/standby/pairing.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::standby {

// A part (parts.h) in both clusters.
struct PartMapping {
  model::KeyspaceId source;  // in the primary
  model::KeyspaceId local;   // in the standby
  friend bool operator==(const PartMapping&, const PartMapping&) = default;
};

// The values are stored; never reuse one.
enum class PartState : std::uint8_t {
  created = 0,  // it must be fenced and cleared
  copying = 1,
  copied = 2,   // its changes after `copied_at` are applied; it is still hidden from clients
  visible = 3,  // it has the primary's state at Progress::applied
};

struct PartProgress {
  model::KeyspaceId source;
  model::KeyspaceId local;
  PartState state = PartState::created;
  codec::Timestamp copied_at = 0;  // the primary's timestamp of the copy
  std::string copy_cursor = {};
  std::uint64_t copied_bytes = 0;
  friend bool operator==(const PartProgress&, const PartProgress&) = default;
};

// A keyspace that the primary has dropped, with its change log. The standby keeps its copy until it
// has everything that the primary had at the drop, because the data may have moved elsewhere.
struct RetiredPart {
  model::KeyspaceId local;
  codec::Timestamp applied = 0;  // it has the primary's state at this timestamp

  friend bool operator==(const RetiredPart&, const RetiredPart&) = default;
};

// The stored changes of one local keyspace, as numbered pieces.
struct StagedChanges {
  model::KeyspaceId keyspace;
  std::uint64_t pieces = 0;
  std::uint64_t applied = 0;
  bool has_flush = false;  // only in a sharded keyspace
  friend bool operator==(const StagedChanges&, const StagedChanges&) = default;
};

// A timestamp that is applied in several transactions.
struct StagedTimestamp {
  codec::Timestamp timestamp = 0;  // 0: there is none
  bool is_complete = false;        // all pieces are stored, so it must be applied to its end
  std::vector<StagedChanges> keyspaces = {};
  friend bool operator==(const StagedTimestamp&, const StagedTimestamp&) = default;
};

struct Progress {
  std::uint64_t fence_epoch = 0;  // of the latest fence round; kept in every role
  std::string role_state = {};    // belongs to the code that changes roles

  // The other members describe the copy that a standby has.
  PairId pair = {};
  codec::Timestamp applied = 0;          // the primary's timestamp that the visible parts show
  bool is_consistent = false;            // all parts were visible at some time
  std::vector<PartProgress> parts = {};  // ascending by source
  // The primary's next keyspace ID when `parts` was last compared with its keyspaces.
  model::KeyspaceId source_next_keyspace = {};
  std::vector<model::KeyspaceId> discarded = {};  // local keyspaces that the follower must drop
  StagedTimestamp staged = {};
  std::string stop_reason = {};  // why following needs a new copy; empty: it does not
  bool is_damaged = false;       // the copy is no state of the primary, so it must not be promoted
  // These need cluster version 6.
  std::vector<RetiredPart> retired = {};
  std::vector<std::string> excluded = {};  // names of keyspaces that are not followed
  friend bool operator==(const Progress&, const Progress&) = default;

  // These three keep `fence_epoch` and `role_state`.
  // For `standby follow`: the follower erases the unsharded databases and the functions, drops the
  // keyspaces `to_drop`, and copies everything. It leaves other local keyspaces alone, and reports
  // an error while one of them has the name or number of a keyspace of the primary.
  void begin_copy(PairId new_pair, std::vector<model::KeyspaceId> to_drop);
  // For a switchover: the local parts equal those of the new primary at its timestamp `at`.
  void begin_without_copy(PairId new_pair, codec::Timestamp at,
                          const std::vector<PartMapping>& mapping);
  // For a cluster that has become a primary.
  void end_following();

  // The parts that are visible, or the others.
  [[nodiscard]] std::vector<PartMapping> visible_parts() const;
  [[nodiscard]] std::vector<PartMapping> hidden_parts() const;
  // The local IDs of the visible and the retired parts.
  [[nodiscard]] std::vector<model::KeyspaceId> consistent_parts() const;
  // Null if there is none.
  [[nodiscard]] const PartProgress* find_part(model::KeyspaceId source) const;
  [[nodiscard]] PartProgress* find_part(model::KeyspaceId source);
};

[[nodiscard]] std::string encode(const Progress& progress);
// Empty input gives the default values. Errors: malformed, format_unknown.
[[nodiscard]] base::Result<Progress> decode_progress(base::ByteView encoded);

}  // namespace ostraka::standby
