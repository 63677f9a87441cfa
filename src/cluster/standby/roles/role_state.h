// What a cluster stores about the role changes that are under way or have ended: the content of
// Pairing::role_state. It changes together with the role, so any leader can continue from it.
//
// Format: docs/formats/standby.md. Threads: values.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/wire.h"
#include "cluster/standby/pairing.h"
#include "cluster/standby/parts.h"
#include "codec/txn/mvcc.h"
#include "model/cluster_version.h"
#include "model/directory.h"
#include "model/ids.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::standby {

// On a standby. The values are stored; never reuse one.
enum class SwitchoverStep : std::uint8_t {
  none = 0,
  running = 1,     // the primary may be demoting
  cancelling = 2,  // likewise, and the standby will not take over in this attempt
};

// The state from which a new primary has continued.
struct Takeover {
  // After a switchover a timestamp of the new primary, and after a promotion one of the old.
  codec::Timestamp timestamp = 0;
  std::vector<model::KeyspaceId> old_parts = {};  // the parts that it has, by the old primary's IDs
  std::vector<model::KeyspaceId> new_parts = {};  // after a switchover: their IDs in the new one
  codec::Timestamp applied = 0;  // after a switchover: the old primary's timestamp that it has
  bool is_damaged = false;       // after a forced promotion: it may lack earlier changes too
  friend bool operator==(const Takeover&, const Takeover&) = default;
};

struct Promotion {
  PairId pair = {};  // as before the promotion
  Takeover takeover = {};
  std::vector<std::string> dropped = {};  // the keyspaces that had no consistent copy
  // The old primary's addresses, for as long as it must be called.
  std::vector<std::string> old_primary = {};
  bool is_old_primary_fenced = false;
  bool is_forced = false;  // a damaged copy may be promoted
  // The keyspaces whose drop the standby had not reached, each with the timestamp of its state.
  std::map<std::string, codec::Timestamp> retained = {};
  friend bool operator==(const Promotion&, const Promotion&) = default;
};

struct LostWrites {
  model::NodeId node = {};  // which has the file
  std::string file = {};    // in its data directory; empty: nothing was lost
  std::uint64_t changes = 0;
  std::string incomplete_because = {};  // empty: the file is complete
  std::vector<std::string> missing_keyspaces = {};
  friend bool operator==(const LostWrites&, const LostWrites&) = default;
};

// What decides whether a standby can follow a new keyspace.
struct Inventory {
  std::vector<std::string> stores = {};
  std::map<std::string, std::uint32_t> own_keyspaces = {};  // with their database numbers
  std::vector<std::string> excluded = {};                   // as in Progress

  friend bool operator==(const Inventory&, const Inventory&) = default;
};

// A keyspace in protection mode that this cluster was too small to copy as it was.
struct WeakenedKeyspace {
  std::uint8_t wanted_synchronous = 0;
  std::uint8_t wanted_replicas = 0;
  // What it got instead. `synchronous` is 0 if it became a consensus keyspace.
  std::uint8_t synchronous = 0;
  std::uint8_t replicas = 0;
  friend bool operator==(const WeakenedKeyspace&, const WeakenedKeyspace&) = default;
};

inline constexpr model::ClusterVersion kClusterVersionWeakenedKeyspaces{7};

struct RoleState {
  // The latest switchover attempt of this term that the cluster knows of. Attempts count from 1.
  std::uint64_t attempt = 0;
  SwitchoverStep step = SwitchoverStep::none;
  bool is_opening = false;  // on a primary: some fences may still be closed
  // On a primary: a switchover that the old primary has not acknowledged. On a fenced cluster: the
  // promotion that has fenced it.
  std::optional<Takeover> takeover = {};
  std::optional<Promotion> promotion = {};  // this cluster's latest
  std::optional<LostWrites> lost = {};      // on a fenced cluster, once they are saved
  // These two and Promotion::retained need cluster version 6.
  std::optional<Inventory> inventory = {};  // on a primary: as its standby has last reported it
  // Ascending digests of the users and size limits that this cluster has copied from a primary
  // (follow/settings_plan.h). They are kept in every role.
  std::vector<std::uint64_t> copied = {};
  // By local ID, and also kept in every role. Needs kClusterVersionWeakenedKeyspaces.
  std::map<model::KeyspaceId, WeakenedKeyspace> weakened = {};
  friend bool operator==(const RoleState&, const RoleState&) = default;
};

// A decoded model::StandbyRecord.
struct RoleRecord {
  model::ClusterRole role = model::ClusterRole::primary;
  Pairing pairing = {};  // its `role_state` is empty
  RoleState state = {};
  friend bool operator==(const RoleRecord&, const RoleRecord&) = default;

  [[nodiscard]] bool is_paired() const { return pairing.pair.id != 0; }
  // Whether a standby serves reads of the unsharded databases.
  [[nodiscard]] bool has_consistent_copy() const {
    return role == model::ClusterRole::standby &&
           (pairing.loading.empty() || pairing.loading.front() != kMetaPart);
  }
  [[nodiscard]] bool must_fence_old_primary() const {
    return role != model::ClusterRole::promoting && state.promotion.has_value() &&
           !state.promotion->old_primary.empty();
  }
};

[[nodiscard]] model::StandbyRecord encode(const RoleRecord& record);
// Errors: malformed, format_unknown.
[[nodiscard]] base::Result<RoleRecord> decode_role_record(const model::StandbyRecord& stored);

void inventory_layout(wire::Io& io, Inventory& m);
void takeover_layout(wire::Io& io, Takeover& m);

// The spelling that operators see.
[[nodiscard]] const char* name_of(model::ClusterRole role);

}  // namespace ostraka::standby
