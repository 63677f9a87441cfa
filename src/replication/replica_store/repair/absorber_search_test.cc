// Tests of the search for the neighbour that absorbed a shard whose snapshot is missing.
#include "replication/replica_store/repair/absorber_search.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <set>

namespace ostraka::store {
namespace {

using Shards = std::set<model::ShardId>;

const Shards kNeighbours{model::ShardId(2), model::ShardId(3), model::ShardId(6), model::ShardId(9),
                         model::ShardId(11)};

// The receiver takes the first two snapshots of each round. Returns how many arrived.
std::size_t run_rounds(AbsorberSearch& search, int rounds, Shards& arrived) {
  std::size_t count = 0;
  for (int round = 0; round < rounds; ++round) {
    const Shards requested = search.next_round(kNeighbours);
    auto shard = requested.begin();
    for (int taken = 0; taken < 2 && shard != requested.end(); ++taken, ++shard, ++count) {
      search.on_snapshot(*shard);
      arrived.insert(*shard);
    }
  }
  return count;
}

TEST(AbsorberSearch, ReachesTheNeighboursThatTheReceiverRefusedAtFirst) {
  AbsorberSearch search;
  Shards arrived;
  run_rounds(search, 5, arrived);
  EXPECT_EQ(arrived, kNeighbours);
}

TEST(AbsorberSearch, FetchesNeighboursRarelyWhenTheShardIsLostForGood) {
  AbsorberSearch search;
  Shards arrived;
  run_rounds(search, 1000, arrived);
  EXPECT_LE(run_rounds(search, 300, arrived), 2 * kNeighbours.size());
}

}  // namespace
}  // namespace ostraka::store
