// Shared helpers of the change log tests.
#pragma once

#include "codec/changes/change_log.h"
#include "codec/txn/steps.h"
#include "storage/kv/change_log/row_key.h"
#include "storage/kv/mvcc/mvcc_world_test.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::kv::testing::changes {

using codec::ChangeRowId;
using codec::Timestamp;
using mvcc::about;
using mvcc::kInPieces;
using mvcc::results_of;

// The change log of one keyspace in one shard.
struct Log {
  Replica& shard;
  model::KeyspaceId keyspace = about(shard, OpCode::touch).keyspace;
  std::string position{about(shard, OpCode::touch).key};

  std::string retain(std::int64_t ms) const {
    return shard.run(codec::RetainChangesStep{keyspace, position, ms}.encode());
  }
  std::string close(Timestamp timestamp) const {
    return shard.run(codec::CloseTimestampStep{keyspace, position, timestamp}.encode());
  }
  [[nodiscard]] codec::ChangeLogStatus status() const {
    const codec::ChangeLogStatusStep step{keyspace, position};
    return codec::read_change_log_status(results_of(shard, {step.encode()})).value();
  }
  // The encoded result.
  [[nodiscard]] std::string read(const ChangeRowId& after, Timestamp until,
                                 std::size_t page_bytes = codec::kChangePageBytesMax) const {
    std::string storage;
    const codec::ReadChangesStep step{.keyspace = keyspace,
                                      .position = position,
                                      .after = after,
                                      .until = until,
                                      .page_bytes = page_bytes};
    return results_of(shard, {step.encode(storage)});
  }
};

inline std::string txn_id(std::uint64_t number) {
  std::string id = std::to_string(number);
  id.resize(codec::kTransactionIdBytes);
  return id;
}

inline std::string txn_name(std::uint64_t number) {
  return codec::encode_txn_meta({.id = txn_id(number), .primary_key = {kSpace, {}}});
}

inline bool prepare(Replica& shard, std::uint64_t number, base::ByteView writes) {
  const std::string name = txn_name(number);
  const codec::PrepareStep step{.keyspace = kInPieces, .name = name};
  return shard.apply({}, {codec::with_first(step.encode(), writes)}).at(0).starts_with("ok");
}

inline void resolve(Replica& shard, std::uint64_t number, base::ByteView key,
                    const codec::Resolution& resolution) {
  const std::string id = txn_id(number);
  EXPECT_EQ(shard.run(codec::ResolveStep{kInPieces, key, id, resolution}.encode()), "ok");
}

// Requires that the shards have written everything out.
inline std::size_t stored_change_rows(World& world) {
  std::size_t rows = 0;
  const auto it = world.engine().iterate({.family = kChangeFamily, .lower = {}, .upper = {}});
  for (it->seek_first(); it->valid(); it->next()) {
    rows += is_change_row(it->key()) ? 1 : 0;
  }
  return rows;
}

}  // namespace ostraka::kv::testing::changes
