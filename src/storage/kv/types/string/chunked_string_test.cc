// The costs and limits of chunked strings, and their readers outside ordinary commands.
#include "codec/changes/change.h"
#include "codec/rdb/value.h"
#include "codec/scan/scan_page.h"
#include "codec/standby/export_changes.h"
#include "codec/types/bitmap.h"
#include "codec/types/long_string.h"
#include "storage/kv/change_log/change_log_world_test.h"
#include "storage/kv/dump.h"
#include "storage/kv/state/pending.h"
#include "storage/kv/types/string/string_form.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv::testing {
namespace {

constexpr std::int64_t kLastBit = (std::int64_t{1} << 32) - 1;
constexpr auto kLongStringBytes = static_cast<std::int64_t>(codec::kWholeStringBytesMax + 2);

class ChunkedStrings : public ::testing::Test {
 protected:
  using StoredRows = std::map<std::string, std::string>;

  ChunkedStrings() { shard_->raise_version(model::kClusterVersionChunkedStrings); }

  static Operation at(OpCode code, base::ByteView key, std::int64_t number,
                      base::ByteView value = {}) {
    return {.code = code, .keyspace = kSpace, .number = number, .key = key, .value = value};
  }
  static Operation setting_bit(base::ByteView key, std::int64_t bit, bool one = true) {
    Operation operation = at(OpCode::set_bit, key, bit);
    operation.flags = one ? codec::kBitOne : 0;
    return operation;
  }
  std::string run(const Operation& operation) { return shard_->run(operation); }

  // Records, chunks, old versions and changes.
  StoredRows stored_rows() {
    EXPECT_TRUE(shard_->machine().write_out().has_value());
    StoredRows rows;
    for (const port::Family family : {port::Family::data, port::Family::history}) {
      const auto row = world_.engine().iterate({.family = family, .lower = {}, .upper = {}});
      for (row->seek_first(); row->valid(); row->next()) {
        rows.emplace(row->key(), row->value());
      }
    }
    return rows;
  }
  std::size_t bytes_written_by(const Operation& operation) {
    const StoredRows before = stored_rows();
    run(operation);
    std::size_t bytes = 0;
    for (const auto& [key, value] : stored_rows()) {
      bytes += before.contains(key) && before.at(key) == value ? 0 : key.size() + value.size();
    }
    return bytes;
  }
  codec::Timestamp choose_timestamp() {
    mvcc::set_retention(*shard_, mvcc::kHourMs);
    const codec::Timestamp timestamp = mvcc::status_of(*shard_).now;
    mvcc::close(*shard_, timestamp);
    return timestamp;
  }

  World world_;
  std::unique_ptr<Replica> shard_ = mvcc::open_shard(world_, 1);
};

TEST_F(ChunkedStrings, AnEditWritesAsMuchInALongStringAsInAShortOne) {
  run(op(OpCode::set, "a", std::string(2 << 20, 'x')));
  run(op(OpCode::set, "b", std::string(12 << 20, 'x')));
  mvcc::set_retention(*shard_, mvcc::kHourMs);
  changes::Log{*shard_}.retain(mvcc::kHourMs);
  for (Operation edit : {setting_bit("a", 800'000), at(OpCode::set_range, "a", 9000, "text"),
                         op(OpCode::append, "a", "more")}) {
    const std::size_t in_short = bytes_written_by(edit);
    edit.key = "b";
    EXPECT_NEAR(static_cast<double>(bytes_written_by(edit)), static_cast<double>(in_short), 8);
    EXPECT_LT(in_short, 2 * kStringChunkBytes + 600) << "a chunk, its old version and a change";
  }
}

TEST_F(ChunkedStrings, HolesTakeNoSpace) {
  EXPECT_LT(bytes_written_by(setting_bit("k", kLastBit)), kStringChunkBytes + 200);
  EXPECT_EQ(shard_->read(op(OpCode::string_length, "k")), "536870912");
  Operation find = at(OpCode::find_bit, "k", 0);
  find.number2 = -1;
  find.flags = codec::kBitOne;
  EXPECT_EQ(shard_->read(find), std::to_string(kLastBit));
  EXPECT_EQ(run(setting_bit("k", kLastBit, false)), "1");
  EXPECT_EQ(stored_rows().size(), 1U);
  EXPECT_EQ(run(op(OpCode::append, "k", "x")), "!too_long");
  EXPECT_LT(bytes_written_by(op(OpCode::set, "zeros", std::string(2 << 20, '\0'))), 200U);
}

TEST_F(ChunkedStrings, AReplacedStringIsCollectedWithoutASweep) {
  mvcc::collect_all(*shard_);
  for (const char filler : {'a', 'b', 'c'}) {
    run(op(OpCode::set, "k", std::string(kWrittenPlainBytesMax + 1, filler)));
    ASSERT_TRUE(shard_->machine().write_out().has_value());
    static_cast<void>(shard_->machine().collect_garbage(1000));
    EXPECT_EQ(mvcc::rows_in_history(world_), kWrittenPlainBytesMax / kStringChunkBytes + 1);
  }
}

// Otherwise a transaction that sets many bits of one chunk would exceed the entry's limit.
TEST_F(ChunkedStrings, AnEntryCountsAChunkOnce) {
  Pending pending;
  pending.count_row("a", 7);
  pending.count_row("a", 7);
  pending.count_row("b", 7);
  EXPECT_EQ(pending.entry_bytes(), 14U);
  pending.begin_entry();
  pending.count_row("a", 7);
  EXPECT_EQ(pending.entry_bytes(), 7U);
}

TEST_F(ChunkedStrings, AreStringsForOperationsOfAllTypes) {
  run(setting_bit("k", 400'000));
  Operation scan = at(OpCode::scan, "", 10);
  scan.flags = codec::kScanOfType;
  EXPECT_EQ(shard_->read(scan), "[nil, [\"k\"]]");
  EXPECT_EQ(shard_->read(op(OpCode::type_of, "k")), "0");
  EXPECT_EQ(shard_->read(op(OpCode::refuse, "k")), "!refused");
  EXPECT_EQ(shard_->read(op(OpCode::hll_histogram, "k")), "!no_registers");
  EXPECT_EQ(run(op(OpCode::hll_add, "k")), "!no_registers");
  EXPECT_EQ(run(at(OpCode::increment, "k", 1)), "!not_an_integer");
  EXPECT_EQ(run(op(OpCode::list_push, "k", "\1x")), "!wrong_type");
}

TEST_F(ChunkedStrings, OperationsOnAWholeStringRefuseALongOneWithoutEffect) {
  run(at(OpCode::set_range, "k", kLongStringBytes - 1, "x"));
  const std::string first = mvcc::results_of(*shard_, {op(OpCode::get, "k")});
  EXPECT_EQ(codec::read_long_string(first).value().length, codec::kWholeStringBytesMax + 2);
  const StoredRows before = stored_rows();
  const std::string source = "\1k";
  for (const Operation& whole : std::vector<Operation>{
           op(OpCode::get_remove, "k"),
           {.code = OpCode::set, .keyspace = kSpace, .flags = codec::kSetGet, .key = "k"},
           {.code = OpCode::get_expire, .keyspace = kSpace, .flags = 1, .expiry_ms = 1, .key = "k"},
           {.code = OpCode::get_range, .keyspace = kSpace, .number2 = -1, .key = "k"},
           {.code = OpCode::combine_bits,
            .keyspace = kSpace,
            .flags = codec::kBitsNot,
            .key = "k",
            .value = source}}) {
    EXPECT_EQ(run(whole), "!string_too_large");
  }
  EXPECT_EQ(stored_rows(), before);

  EXPECT_EQ(run(op(OpCode::combine_bits, "and", source)), std::to_string(kLongStringBytes));
  EXPECT_EQ(run({.code = OpCode::copy, .keyspace = kSpace, .key = "k", .key2 = "copy"}), "1");
  run(at(OpCode::set_range, "k", kLongStringBytes - 1, "y"));
  EXPECT_NE(mvcc::results_of(*shard_, {op(OpCode::get, "k")}), first) << "the identity changes";
}

TEST_F(ChunkedStrings, ADamagedRecordIsAnError) {
  run(setting_bit("k", 400'000));
  const StoredRows rows = stored_rows();
  const auto& [key, record] =
      *std::ranges::find_if(rows, [](const auto& row) { return row.first.ends_with('k'); });
  for (std::size_t size = 14; size < 20; ++size) {  // after the record's header
    const auto batch = world_.engine().new_batch();
    batch->put(port::Family::data, key, record.substr(0, size));
    ASSERT_TRUE(world_.engine().write(*batch).has_value());
    shard_->machine().release_memory();
    std::string results;
    EXPECT_FALSE(shard_->machine().read(command({op(OpCode::get, "k")}), results).has_value());
  }
}

TEST_F(ChunkedStrings, AnExportSkipsHolesInBoundedSpans) {
  run(setting_bit("k", 9));
  run(setting_bit("k", kLastBit));
  codec::ExportChangesStep step{.keyspace = kSpace, .timestamp = choose_timestamp()};
  std::string results;
  std::uint64_t length = 0;
  std::size_t bytes = 0;
  for (bool is_last = false; !is_last;) {
    results = mvcc::results_of(*shard_, {step.encode()});
    const codec::ExportPage page = codec::read_export_page(results).value();
    const std::uint64_t before = length;
    codec::ChangeReader reader(page.changes);
    for (codec::Change change; reader.next(change).value();) {
      EXPECT_GE(change.offset, length);
      length = change.offset + change.new_value.value().size();
    }
    EXPECT_LE(length - before, codec::kExportSpanBytesMax);
    bytes += page.changes.size();
    step.position = page.position;
    step.cursor = page.cursor;
    is_last = page.is_last;
  }
  EXPECT_EQ(length, codec::kStringBytesMax);
  EXPECT_LT(bytes, 2 * kStringChunkBytes);
}

TEST_F(ChunkedStrings, AScanDividesOnlyALongStringAndSeesOneVersion) {
  run(at(OpCode::set_range, "a", 3 << 20, "a"));
  run(at(OpCode::set_range, "b", kLongStringBytes - 1, "b"));
  run(op(OpCode::set, "c", "c"));
  codec::ScanStep step{.keyspace = kSpace, .timestamp = choose_timestamp(), .limit = 10};
  std::map<std::string, std::int64_t> sizes;
  std::map<std::string, std::uint64_t> parts;
  std::string last_bytes;
  std::string results;
  for (bool is_last = false; !is_last;) {
    run(at(OpCode::set_range, "b", kLongStringBytes - 1, "later"));
    codec::CommandBuilder ask;
    codec::add_scan_step(step, ask);
    results.clear();
    ASSERT_TRUE(shard_->machine().read(ask.take(), results).has_value());
    const codec::ScanPage page = codec::read_scan_page(results).value();
    const std::vector<codec::ScanEntry> entries = codec::read_scan_entries(page.items).value();
    for (const codec::ScanEntry& entry : entries) {
      EXPECT_EQ(entry.chunk, parts[std::string(entry.key)]++);
      sizes[std::string(entry.key)] += std::ssize(entry.value);
      last_bytes += entry.has_more ? "" : entry.value.substr(entry.value.size() - 1);
    }
    step.position = page.position;
    step.resume = page.resume;
    is_last = page.is_last;
  }
  EXPECT_EQ(last_bytes, "abc");
  EXPECT_EQ(sizes.at("b"), kLongStringBytes);
  EXPECT_EQ(parts, (decltype(parts){{"a", 1}, {"b", 65}, {"c", 1}}));
}

TEST_F(ChunkedStrings, ADumpWritesTheStringInParts) {
  struct Sink final : rdb::KeySink {
    base::Status add_key(const rdb::FileItem& key) override {
      return add_to_value(static_cast<char>(key.form) + std::string(key.value));
    }
    base::Status add_to_value(base::ByteView bytes) override {
      value.append(bytes);
      return {};
    }
    std::string value;
  } sink;
  const std::string text = "a" + std::string(2 << 20, '\0') + "z";
  run(op(OpCode::set, "k", text));
  ASSERT_TRUE(shard_->machine().write_out().has_value());
  const auto dump = Dump::take(model::kMetaShard, world_.engine()).value();
  for (std::size_t before = 0; dump->write_more(kSpace, 0, sink).value();) {
    EXPECT_LT(sink.value.size() - std::exchange(before, sink.value.size()), 600'000U);
    run(at(OpCode::set_range, "k", 2 << 20, "later"));
    ASSERT_TRUE(shard_->machine().write_out().has_value());
  }
  EXPECT_TRUE(sink.value == rdb::write_value(codec::DataType::string, {text}));
}

}  // namespace
}  // namespace ostraka::kv::testing
