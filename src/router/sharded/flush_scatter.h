// The removal of all keys of keyspaces that are cut into shards.
//
// The map may be old: a shard that was cut in two removes its own part only, and says nothing of
// the other. So each is asked where it ends as well, and the whole is done when the parts cover
// every position. Not atomic: a shard may take writes while the next one is emptied.
#pragma once

#include "codec/command/operation.h"
#include "router/sharded/scatter.h"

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
    // What is removed: from a position to another one, which is empty at the end.
    std::map<std::string, std::string, std::less<>> removed;
  };

  // The first position from `begin` on that is not removed; false when there is none.
  static bool skip_removed(const Part& part, std::string& begin);
  void add_requests(const Part& part, std::size_t number, const ShardMap& map,
                    std::vector<ShardSubrequest>& pieces) const;

  std::vector<Part> parts_;
};

}  // namespace ostraka::router
