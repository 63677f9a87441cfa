// What a standby reports about following its primary. Threads: values.
#pragma once

#include "cluster/standby/progress.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::standby {

enum class FollowerState : std::uint8_t {
  copying,    // the standby has never been consistent
  following,  // a keyspace that was created later may still be hidden
  stopped,    // it needs a new copy; FollowerStatus::error says why
};

[[nodiscard]] constexpr const char* name_of(FollowerState state) {
  if (state == FollowerState::copying) {
    return "copying";
  }
  return state == FollowerState::following ? "following" : "stopped";
}

struct PartStatus {
  std::string name;  // of the keyspace; empty for kMetaPart
  PartState state = PartState::created;
  std::uint64_t copied_bytes = 0;
};

struct FollowerStatus {
  FollowerState state = FollowerState::copying;
  codec::Timestamp applied = 0;
  // The standby has every write that the primary acknowledged at least this long ago. It does not
  // depend on the difference between the clusters' clocks. Unknown until a pull has been applied.
  std::optional<std::int64_t> lag_ms = {};
  bool is_connected = false;  // the last pull was answered
  bool is_stalled = false;    // it has work, but has not advanced for some seconds
  // All parts are visible and record their changes, and no staged timestamp is being applied.
  bool is_ready_for_switchover = false;
  std::vector<PartStatus> parts = {};
  std::vector<std::string> unfollowed = {};  // keyspaces of the primary that have no stream
  std::string error = {};                    // what prevents progress now; empty: nothing
  std::uint64_t applied_changes = 0;         // since the follower started
  std::uint64_t received_bytes = 0;
};

}  // namespace ostraka::standby
