// The state of multi-leader replication, as the leader of the meta shard knows it. Threads: values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::multi_leader {

struct LinkStatus {
  enum class State : std::uint8_t { connecting, copying, following, failing };

  std::string site = {};
  State state = State::connecting;
  std::string error = {};
  // The age of the oldest write of that site that may be missing here; nothing if it is unknown.
  std::optional<std::int64_t> lag_ms = {};
  std::uint64_t conflicts = 0;  // that merging the site's changes has caused
  // How far that site's clock is ahead, or behind if negative; nothing if it is unknown.
  std::optional<std::int64_t> clock_offset_ms = {};
};

struct KeyspaceStatus {
  std::string name = {};
  std::vector<LinkStatus> links = {};
  // As of the last sweep; nothing before the first.
  std::optional<std::uint64_t> tombstones = {};
  std::optional<std::uint64_t> conflicted_keys = {};
};

}  // namespace ostraka::multi_leader
