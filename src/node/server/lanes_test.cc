// Tests the assignment of blocking jobs to lanes, which determines which jobs can delay each other.
#include "node/node.h"
#include "platform/engine_rocksdb/engine_rocksdb.h"

#include <gtest/gtest.h>

#include <set>

namespace ostraka::server {
namespace {

// A snapshot export takes minutes. Without checkpoints the log would grow until writes are
// rejected.
TEST(Lanes, ACheckpointWaitsForNoSnapshot) {
  const node::Options node;
  const engine_rocksdb::Options engine;
  const std::set<unsigned> lanes = {
      node.store.blocking_lane, node.store.scrub_lane, engine.lane,
      engine.write_lane,        node.wal.first_lane,   node.store.export_lane};
  EXPECT_EQ(lanes.size(), 6U);
}

}  // namespace
}  // namespace ostraka::server
