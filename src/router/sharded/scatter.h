// A command that several shards have a part in: what each is asked, and one answer made of theirs.
//
// Rounds: next_requests() says what is still to be asked by the present map, take() is given what
// was answered; what was not answered comes again in the next round. Threads: none.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "router/shard_map.h"
#include "router/sharded/command_route.h"

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::router {

struct ShardSubrequest {
  model::ShardId shard;
  std::string command;
  std::vector<std::size_t> operations;  // of the whole command
  std::string begin;                    // of what is flushed: a position
};

class Scatter {
 public:
  Scatter() = default;
  Scatter(const Scatter&) = delete;
  Scatter& operator=(const Scatter&) = delete;
  virtual ~Scatter() = default;

  // One for each shard; empty when there is an answer to everything. Errors: those of RouteFinder.
  [[nodiscard]] virtual base::Result<std::vector<ShardSubrequest>> next_requests(
      const ShardMap& map, RouteFinder& finder) = 0;
  // What the shard answered. Errors: malformed.
  [[nodiscard]] virtual base::Status take(const ShardSubrequest& piece, base::ByteView results) = 0;
  // Of the whole command. Requires that there is an answer to everything.
  [[nodiscard]] virtual std::string results() const = 0;
  // A command of the operations that have no answer.
  [[nodiscard]] virtual std::string rest() const = 0;
  // Shards have changed something, so that an error of the whole would not tell the truth.
  [[nodiscard]] virtual bool is_partly_done() const = 0;
};

// `command` outlives it. Errors: malformed, format_unknown; invalid_argument: a write that is not
// atomic over shards.
[[nodiscard]] base::Result<std::unique_ptr<Scatter>> make_scatter(base::ByteView command,
                                                                  bool read_only);

}  // namespace ostraka::router
