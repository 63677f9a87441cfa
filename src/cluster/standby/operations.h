// The operator's requests about standby replication, and their results (docs/guides/standby.md).
// Threads: values.
#pragma once

#include "base/result.h"
#include "cluster/standby/follow/follower_status.h"
#include "cluster/standby/roles/role_state.h"
#include "cluster/standby/sync/mode.h"
#include "codec/txn/mvcc.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::standby {

inline constexpr std::int64_t kDefaultRetentionMs = std::int64_t{6} * 3600 * 1000;

template <typename Value>
using Callback = std::move_only_function<void(base::Result<Value>)>;

struct FollowOrder {
  std::vector<std::string> primary = {};  // its Redis addresses
  std::vector<std::string> advertise =
      {};                         // this cluster's; empty: unchanged, or those of its nodes
  std::int64_t retention_ms = 0;  // 0: unchanged, or the default
  bool discards = false;
  bool skips_unsupported = false;
};

struct SwitchoverResult {
  std::uint64_t term = 0;
  std::int64_t pause_ms = 0;                 // an upper bound
  std::vector<std::string> unfollowed = {};  // keyspaces that only the old primary has
};

struct Status {
  RoleRecord record = {};
  bool is_stopped = false;  // a standby that needs a new copy
  bool is_stalled = false;  // the standby cannot apply what the primary sends
  std::string error = {};
  std::optional<codec::Timestamp> applied = {};
  std::optional<std::int64_t> lag_ms = {};
  std::vector<PartStatus> copying = {};      // the parts that are hidden
  std::vector<std::string> unfollowed = {};  // names of keyspaces
  bool is_ready_for_switchover = false;
  SyncStatus sync = {};
  std::string lost_writes_node = {};  // the name of LostWrites::node; empty: it is no member
  // On a standby, since its follower started.
  std::uint64_t applied_changes = 0;
  std::uint64_t received_bytes = 0;
};

}  // namespace ostraka::standby
