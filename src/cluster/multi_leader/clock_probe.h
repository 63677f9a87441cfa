// Compares the clock of a neighbour with the local clock, for the status and a warning.
//
// It compares log times, which expire the keys and stay ahead long after a wall clock was set back.
// It has a request and a connection of its own, because pull requests wait at the neighbour.
// Threads: one reactor. The host outlives it. Destruction runs no callbacks.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "cluster/multi_leader/host.h"
#include "cluster/multi_leader/progress.h"
#include "port/task/task.h"
#include "port/task/task_group.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::multi_leader {

inline constexpr base::ByteView kClockRequest = "\x80";
[[nodiscard]] std::string encode_clock_reply(base::WallTime log_time);
// nullopt if the reply is malformed.
[[nodiscard]] std::optional<Timestamp> decode_clock_reply(base::ByteView bytes);

class ClockProbe {
 public:
  ClockProbe(const Host& host, std::string neighbour, std::vector<std::string> addresses);

  // The latest timestamps of the keyspace at both sites. A shard may be ahead of its meta shard,
  // and a neighbour with an older release reveals its clock in no other way.
  void note_timestamps(Timestamp local, Timestamp neighbour);
  // How far the neighbour is at least ahead, or behind if negative; nothing if it is unknown.
  [[nodiscard]] std::optional<std::int64_t> offset_ms() const { return offset_ms_; }

 private:
  port::Task<> run();
  void compare(std::optional<Timestamp> reply, base::Duration round_trip);

  const Host& host_;
  const std::string neighbour_;
  const std::unique_ptr<link::Link> link_;
  Timestamp local_latest_ = 0;
  Timestamp neighbour_latest_ = 0;
  std::optional<std::int64_t> offset_ms_;
  bool has_warned_ = false;
  port::TaskGroup tasks_{host_.executor};
};

}  // namespace ostraka::multi_leader
