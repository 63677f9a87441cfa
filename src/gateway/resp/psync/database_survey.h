// Finds the databases that a Redis replica follows, and checks that each has a change stream.
//
// A selection such as "orders:0" or "0,3" names them. Without a selection they are all databases
// that have a stream, and all others must be empty, so that no data is left out unnoticed.
//
// It does no I/O; the caller submits its requests. Threads: the server's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/operation.h"
#include "model/ids.h"
#include "routing/changes/shards.h"
#include "routing/router/router.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {

// In the user name of AUTH, it is followed by the selection.
inline constexpr std::string_view kReplicaSelectionMark = "/replicate=";
inline constexpr std::size_t kReplicaSelectionBytesMax = 1024;

struct FollowedDatabase {
  changes::Keyspace keyspace;
  std::uint32_t target = 0;  // the replica's number for it

  friend bool operator==(const FollowedDatabase& a, const FollowedDatabase& b) {
    return a.keyspace.id == b.keyspace.id && a.target == b.target;
  }
};
// One sharded keyspace, or unsharded databases, which share a clock.
using FollowedDatabases = std::vector<FollowedDatabase>;

class DatabaseSurvey {
 public:
  // `router` and `shards` must outlive this object.
  DatabaseSurvey(const router::Router& router, changes::Shards& shards, std::string selection)
      : router_(router), shards_(shards), selection_(std::move(selection)) {}

  // Each adds the next request to `call`, or nothing if the survey is complete. An error that is
  // not retryable has a context that tells the operator what to do, in at most 200 bytes.
  [[nodiscard]] base::Status start(codec::CommandBuilder& call);
  [[nodiscard]] base::Status resume(base::ByteView results, codec::CommandBuilder& call);
  // Not empty once the survey is complete.
  [[nodiscard]] const FollowedDatabases& followed() const { return followed_; }

 private:
  [[nodiscard]] base::Status add_selected(std::string_view name,
                                          std::optional<std::uint32_t> target);
  [[nodiscard]] base::Status add_all();
  [[nodiscard]] base::Status on_status(base::ByteView results, codec::CommandBuilder& call);
  [[nodiscard]] base::Status on_count(base::ByteView results, codec::CommandBuilder& call);
  void ask_count(base::ByteView from, codec::CommandBuilder& call);
  [[nodiscard]] base::Status ask_next(codec::CommandBuilder& call);
  [[nodiscard]] base::Status check_combination() const;

  const router::Router& router_;
  changes::Shards& shards_;
  const std::string selection_;
  FollowedDatabases candidates_;
  std::size_t asked_ = 0;  // the last of these candidates is being examined
  bool is_counting_ = false;
  FollowedDatabases followed_;
};

}  // namespace ostraka::gateway::resp
