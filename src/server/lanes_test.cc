// Jobs that block run one after the other within a lane: which of them may wait for which.
#include "engine_rocksdb/engine_rocksdb.h"
#include "node/node.h"

#include <gtest/gtest.h>

#include <set>

namespace ostraka::server {
namespace {

// The export of a snapshot takes minutes; a log that grows meanwhile ends in refused writes.
TEST(Lanes, ACheckpointWaitsForNoSnapshot) {
  const node::Options node;
  const engine_rocksdb::Options engine;
  const std::set<unsigned> lanes = {
      node.store.blocking_lane, node.store.scrub_lane, engine.lane,
      engine.write_lane,        node.wal.first_lane,   node.store.copy_lane};
  EXPECT_EQ(lanes.size(), 6U);
}

}  // namespace
}  // namespace ostraka::server
