// Scatter-gather without a transaction: splits a command into per-shard requests and combines their
// answers. Used for follower reads. Below cluster version 3 it also serves all other cross-shard
// reads and flushes, and other cross-shard writes are refused.
//
// It works in rounds: next_requests() returns the outstanding requests according to the current
// map, and take() receives the answers. Unanswered requests return in the next round. Threads:
// none.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "routing/router/shard_map.h"
#include "routing/router/sharded/command_route.h"

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::router {

struct ShardSubrequest {
  model::ShardId shard;
  std::string command;
  std::vector<std::size_t> operations;  // indexes into the whole command
  std::string begin;                    // for a flush: the start position
};

class Scatter {
 public:
  Scatter() = default;
  Scatter(const Scatter&) = delete;
  Scatter& operator=(const Scatter&) = delete;
  virtual ~Scatter() = default;

  // One request per shard; empty when everything is answered. Errors: those of RouteFinder.
  [[nodiscard]] virtual base::Result<std::vector<ShardSubrequest>> next_requests(
      const ShardMap& map, RouteFinder& finder) = 0;
  // Records a shard's answer. Errors: malformed.
  [[nodiscard]] virtual base::Status take(const ShardSubrequest& piece, base::ByteView results) = 0;
  // The results of the whole command. Requires that everything is answered.
  [[nodiscard]] virtual std::string results() const = 0;
  // A command with the unanswered operations.
  [[nodiscard]] virtual std::string rest() const = 0;
  // Whether some shards have applied changes, so that a definite error would be wrong.
  [[nodiscard]] virtual bool is_partly_done() const = 0;
};

// `command` must outlive the result. Errors: malformed, format_unknown; invalid_argument for a
// write that would not be atomic across shards.
[[nodiscard]] base::Result<std::unique_ptr<Scatter>> make_scatter(base::ByteView command,
                                                                  bool read_only);

}  // namespace ostraka::router
