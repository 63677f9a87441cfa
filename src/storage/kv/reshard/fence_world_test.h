// Helpers for fence tests: a migration's requests to one replica, and the replies.
#pragma once

#include "codec/cluster/migration_fence.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv::testing {

using codec::FenceState;

// A keyspace in one shard.
struct FencedPlace {
  Replica* replica = nullptr;
  model::KeyspaceId keyspace;
  std::string position = {};

  [[nodiscard]] std::string set(const codec::FenceRequest& order) const {
    return replica->apply({}, {codec::set_fence_command(keyspace, position, order)}).at(0);
  }
  void expect_set(const codec::FenceRequest& order) const {
    EXPECT_TRUE(set(order).starts_with('['));
  }
  [[nodiscard]] std::string run(Operation operation) const {
    operation.keyspace = keyspace;
    return replica->run(operation);
  }
  [[nodiscard]] std::string read(Operation operation) const {
    operation.keyspace = keyspace;
    return replica->read(operation);
  }
};

struct CopiedPage {
  std::string cursor;
  std::vector<std::pair<std::string, std::string>> pieces;
};

// None if the fence refuses.
inline std::optional<CopiedPage> read_page(const FencedPlace& from,
                                           const codec::MigrationPageRequest& page_request) {
  std::string results;
  EXPECT_TRUE(
      from.replica->machine()
          .read(codec::export_chunks_command(from.keyspace, from.position, page_request), results)
          .has_value());
  const std::optional<codec::MigrationPage> page = codec::read_migration_page(results);
  if (!page.has_value()) {
    return std::nullopt;
  }
  CopiedPage copied{.cursor = std::string(page->cursor), .pieces = {}};
  for (const codec::MigrationChunk& piece : page->pieces) {
    copied.pieces.emplace_back(piece.key, piece.content);
  }
  return copied;
}

inline std::string put_one(const FencedPlace& to, std::uint64_t epoch,
                           const std::pair<std::string, std::string>& piece) {
  return to.run(codec::import_chunk_operation(to.keyspace, epoch, {piece.first, piece.second}));
}

}  // namespace ostraka::kv::testing
