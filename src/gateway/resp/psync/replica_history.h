// Maps the replication offsets of one connection to timestamps, for partial resynchronisation.
//
// An offset counts the bytes that the replica has applied. Redis advances it only at the end of a
// command outside MULTI, so the offsets at which the replica has whole timestamps can be listed.
// Any other offset needs a new copy. Every connection has a new replication ID, so an ID and an
// offset always denote the same data.
//
// Threads: the server's reactor.
#pragma once

#include "codec/txn/mvcc.h"
#include "gateway/resp/psync/followed_databases.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::gateway::resp {

class ReplicaHistory {
 public:
  struct Point {
    std::uint64_t offset = 0;
    codec::Timestamp timestamp = 0;  // the replica has exactly the changes up to it
  };
  // 4 MiB. Beyond it, a replica that is far behind and loses its connection needs a new copy.
  static constexpr std::size_t kPointsMax = std::size_t{1} << 18;

  ReplicaHistory(std::string id, FollowedDatabases databases)
      : id_(std::move(id)), databases_(std::move(databases)) {}

  [[nodiscard]] const std::string& id() const { return id_; }
  [[nodiscard]] const FollowedDatabases& databases() const { return databases_; }

  [[nodiscard]] bool is_empty() const { return points_.empty(); }

  // Offsets must not decrease.
  void add(Point point) {
    if (!points_.empty() && points_.back().offset == point.offset) {
      points_.pop_back();
    } else if (points_.size() == kPointsMax) {
      points_.pop_front();
    }
    points_.push_back(point);
  }
  void clear() { points_.clear(); }
  void forget_before(std::uint64_t offset) {
    while (!points_.empty() && points_.front().offset < offset) {
      points_.pop_front();
    }
  }
  [[nodiscard]] std::optional<Point> find(std::uint64_t offset) const {
    const auto at = std::ranges::lower_bound(points_, offset, {}, &Point::offset);
    return at != points_.end() && at->offset == offset ? std::optional(*at) : std::nullopt;
  }

 private:
  const std::string id_;
  const FollowedDatabases databases_;
  std::deque<Point> points_;
};

}  // namespace ostraka::gateway::resp
