// Scatter-gather reads of keys in several shards, with the results assembled in operation order.
// Atomic only within each shard. random_key tries one shard after another.
#pragma once

#include "codec/command/operation.h"
#include "routing/router/sharded/scatter.h"

#include <cstddef>
#include <string>
#include <vector>

namespace ostraka::router {

class ReadScatter final : public Scatter {
 public:
  explicit ReadScatter(const std::vector<codec::Operation>& operations);

  [[nodiscard]] base::Result<std::vector<ShardSubrequest>> next_requests(
      const ShardMap& map, RouteFinder& finder) override;
  [[nodiscard]] base::Status take(const ShardSubrequest& piece, base::ByteView results) override;
  [[nodiscard]] std::string results() const override;
  [[nodiscard]] std::string rest() const override;
  [[nodiscard]] bool is_partly_done() const override { return false; }

 private:
  struct Item {
    codec::Operation operation;
    bool answered = false;
    // The location of the result in answers_.
    std::size_t offset = 0;
    std::size_t size = 0;
    // For random_key: the number of shards that had no key.
    std::size_t empty_shards = 0;
    std::size_t shards = 0;
  };

  [[nodiscard]] base::Result<model::ShardId> shard_of(Item& item, const ShardMap& map,
                                                      RouteFinder& finder);

  std::vector<Item> items_;
  std::string answers_;
};

}  // namespace ostraka::router
