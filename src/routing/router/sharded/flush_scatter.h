// Flushes sharded keyspaces shard by shard, without a transaction.
//
// The map may be stale: a shard that has split deletes only its own range. So each shard is also
// asked for its upper bound, and the flush is complete when the deleted ranges cover every
// position. It is not atomic: one shard may accept writes while the next is being flushed. If it
// fails after some shards were flushed, the outcome is unknown.
#pragma once

#include "codec/command/operation.h"
#include "routing/router/sharded/scatter.h"

#include <map>
#include <string>
#include <vector>

namespace ostraka::router {

class FlushScatter final : public Scatter {
 public:
  explicit FlushScatter(const std::vector<codec::Operation>& operations);

  [[nodiscard]] base::Result<std::vector<ShardSubrequest>> next_requests(
      const ShardMap& map, RouteFinder& finder) override;
  [[nodiscard]] base::Status take(const ShardSubrequest& piece, base::ByteView results) override;
  [[nodiscard]] std::string results() const override;
  [[nodiscard]] std::string rest() const override;
  [[nodiscard]] bool is_partly_done() const override;

 private:
  struct Part {
    model::KeyspaceId keyspace;
    // The deleted ranges, from start to end position. An empty end is unbounded.
    std::map<std::string, std::string, std::less<>> removed;
  };

  // Advances `begin` to the first position that is not deleted yet. False if there is none.
  static bool skip_removed(const Part& part, std::string& begin);
  void add_requests(const Part& part, std::size_t number, const ShardMap& map,
                    std::vector<ShardSubrequest>& pieces) const;

  std::vector<Part> parts_;
};

}  // namespace ostraka::router
