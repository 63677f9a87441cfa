#include "storage/tables/format/block.h"

#include "base/hash.h"
#include "base/prng.h"
#include "storage/tables/format/table_builder.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>

namespace ostraka::tables {
namespace {

constexpr TableId kBuiltTable{.shard = model::ShardId(7), .sequence = 3, .random = 0xabc};
constexpr int kBuiltRows = 500;

std::string key_number(int i) { return fmt::format("key{:04}", i); }

// Every tenth row is a tombstone.
BuiltTable build_table(bool is_compressible) {
  base::Prng prng(1);
  TableBuilder builder(kBuiltTable, 512);
  for (int i = 0; i < kBuiltRows; ++i) {
    std::string value(40, 'v');
    for (char& c : value) {
      c = is_compressible ? c : static_cast<char>(prng.next());
    }
    const std::size_t before = builder.bytes();
    builder.add({.key = key_number(i), .value = value, .is_tombstone = i % 10 == 0});
    EXPECT_GT(builder.bytes(), before);
  }
  return builder.finish();
}

auto parse_block(const BuiltTable& table, const BlockHandle& block) {
  return Block::parse({.table = table.id, .offset = block.offset},
                      block == table.blocks.back() ? BlockKind::index : BlockKind::rows,
                      base::ByteView(table.bytes).substr(block.offset, block.bytes));
}

TEST(TableFormat, TheIndexLeadsToEachRow) {
  for (const bool is_compressible : {false, true}) {
    const BuiltTable table = build_table(is_compressible);
    const auto index = parse_block(table, table.blocks.back()).value();
    ASSERT_EQ(index->size(), table.blocks.size() - 1);
    for (int i = 0; i < kBuiltRows; ++i) {
      const std::string key = key_number(i);
      ASSERT_TRUE(index->may_contain(base::hash64(key)));
      const auto block = parse_block(table, index->handle(index->block_of(key))).value();
      const Row row = block->row(block->lower_bound(key));
      ASSERT_EQ(row.key, key);
      ASSERT_EQ(row.is_tombstone, i % 10 == 0);
      ASSERT_EQ(row.value.size(), row.is_tombstone ? 0U : 40U);
    }
  }
}

TEST(TableFormat, RowsAreCompressed) {
  EXPECT_LT(2 * build_table(true).bytes.size(), build_table(false).bytes.size());
}

TEST(TableFormat, TheFilterRejectsAlmostAllOtherKeys) {
  const BuiltTable table = build_table(false);
  const auto index = parse_block(table, table.blocks.back()).value();
  int accepted = 0;
  for (int i = kBuiltRows; i < kBuiltRows + 10'000; ++i) {
    accepted += index->may_contain(base::hash64(key_number(i))) ? 1 : 0;
  }
  EXPECT_LT(accepted, 30);
}

TEST(TableFormat, EveryDamagedByteIsAnError) {
  BuiltTable table = build_table(true);
  for (const BlockHandle& block : table.blocks) {
    for (std::uint64_t i = block.offset; i < block.offset + block.bytes; ++i) {
      table.bytes[i] ^= 1;
      ASSERT_EQ(parse_block(table, block).error().code, base::ErrorCode::object_damaged) << i;
      table.bytes[i] ^= 1;
    }
  }
}

TEST(TableFormat, TheBlockOfAnotherTableIsAnError) {
  BuiltTable table = build_table(true);
  ++table.id.random;
  EXPECT_FALSE(parse_block(table, table.blocks.front()).has_value());
}

TEST(TableFormat, OnlyTheNamesOfTablesAreParsed) {
  const std::string name = name_of(kBuiltTable);
  EXPECT_EQ(parse_table_name(name), kBuiltTable);
  for (const std::string& other :
       {name + ".bak", "copy/" + name, "0" + name, std::string("README")}) {
    EXPECT_EQ(parse_table_name(other), std::nullopt) << other;
  }
}

}  // namespace
}  // namespace ostraka::tables
