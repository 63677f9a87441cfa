// Generates writes that suit the keys of a shard.
#pragma once

#include "base/prng.h"
#include "storage/kv/change_log/random_writes_test.h"
#include "storage/kv/mvcc/mvcc_world_test.h"

#include <string>

namespace ostraka::kv::testing::changes {

// A write to one of eight keys, which suits the type that the key has in `shard`.
inline std::string random_write(base::Prng& prng, Replica& shard) {
  const auto some_key = [&prng] { return std::to_string(prng.below(8)); };
  const auto value_of = [&shard](const std::string& key) {
    const std::string results = mvcc::results_of(
        shard, {{.code = OpCode::value_of, .keyspace = mvcc::kInPieces, .key = key}});
    codec::ResultValue value;
    EXPECT_TRUE(codec::ResultReader(results).take(value));
    return std::string(value.kind == codec::ValueKind::bytes ? value.bytes : base::ByteView());
  };
  RandomWrites::Target target{.keyspace = mvcc::kInPieces,
                              .key = some_key(),
                              .other_key = some_key(),
                              .other_keyspace = mvcc::kInPieces,
                              .other_value = value_of(some_key()),
                              .type = static_cast<codec::DataType>(prng.below(6))};
  if (const std::string value = value_of(target.key); !value.empty()) {
    target.type = static_cast<codec::DataType>(value.at(1));
  }
  return RandomWrites(prng).next(target);
}

}  // namespace ostraka::kv::testing::changes
