// Compares every operation on strings with std::string, on values of about the size at which they
// become chunked. The cluster version rises midway, so plain strings of all sizes are converted.
#include "base/prng.h"
#include "codec/types/bitmap.h"
#include "codec/types/collection.h"
#include "storage/kv/mvcc/mvcc_world_test.h"
#include "storage/kv/types/bitmap/bitmap.h"
#include "storage/kv/types/string/string_form.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using ModelStrings = std::map<std::string, std::string>;

constexpr std::array kModelStringKeys = {"{t}a", "{t}b", "c"};

class ChunkedStringModel : public ::testing::TestWithParam<std::uint64_t> {
 protected:
  ChunkedStringModel() {
    if (is_sharded_) {
      shard_->define(mvcc::all_keys());
    }
    mvcc::set_retention(*shard_, has_history_ ? mvcc::kHourMs : 0);
  }

  void step() {
    using Step = void (ChunkedStringModel::*)();
    constexpr std::array<Step, 10> kSteps = {
        &ChunkedStringModel::set_range, &ChunkedStringModel::set_range,
        &ChunkedStringModel::append,    &ChunkedStringModel::set_bit,
        &ChunkedStringModel::set_bit,   &ChunkedStringModel::change_fields,
        &ChunkedStringModel::combine,   &ChunkedStringModel::replace,
        &ChunkedStringModel::transfer,  &ChunkedStringModel::disturb};
    shard_->now_ms += 1;
    key_ = some_key();
    (this->*kSteps.at(prng_.below(kSteps.size())))();
    check_reads();
  }

  void check_all() {
    for (const std::string key : kModelStringKeys) {
      EXPECT_TRUE(read(at(OpCode::get, key)) == text_in(strings_, key)) << key;
      for (const auto& [timestamp, strings] : earlier_) {
        EXPECT_TRUE(text_of(mvcc::read_as_of(*shard_, timestamp, at(OpCode::get, key))) ==
                    text_in(strings, key))
            << key << " at " << timestamp;
      }
    }
  }

  void empty_all() {
    for (const std::string key : kModelStringKeys) {
      shard_->run(at(OpCode::set, key));  // unlike DEL, also replaces an expired string
    }
  }

  World world_;
  const bool is_sharded_ = GetParam() % 2 == 0;
  const bool has_history_ = GetParam() % 4 < 2;
  std::unique_ptr<Replica> shard_ = mvcc::open_shard(world_, is_sharded_ ? 2 : 1);
  int chunked_reads_ = 0;

 private:
  static std::string text_in(const ModelStrings& strings, const std::string& key) {
    return strings.contains(key) ? '"' + strings.at(key) + '"' : "nil";
  }
  [[nodiscard]] Operation at(OpCode code, base::ByteView key, base::ByteView value = {}) const {
    return {.code = code,
            .keyspace = is_sharded_ ? mvcc::kInPieces : kSpace,
            .key = key,
            .value = value};
  }
  std::string read(const Operation& operation) { return shard_->read(operation); }
  std::string some_key() { return kModelStringKeys.at(prng_.below(kModelStringKeys.size())); }
  // Usually near the boundary of a chunk.
  std::size_t some_offset() {
    const std::size_t boundary = (1 + prng_.below(13)) * kStringChunkBytes;
    return prng_.chance(1, 4) ? prng_.below(boundary) : boundary - 5 + prng_.below(10);
  }
  std::string some_bytes() {
    constexpr std::array<char, 4> kFillers = {'\0', '\0', '\xff', '\x5a'};
    const std::size_t size = prng_.chance(1, 3) ? prng_.below(9000) : prng_.below(12);
    std::string bytes(size, kFillers.at(prng_.below(kFillers.size())));
    if (!bytes.empty() && prng_.chance(1, 2)) {
      bytes.at(prng_.below(size)) = static_cast<char>(prng_.below(256));
    }
    return bytes;
  }
  std::string& padded_to(std::size_t size) {
    std::string& string = strings_[key_];
    string.resize(std::max(string.size(), size), '\0');
    return string;
  }

  void set_range() {
    const std::string bytes = some_bytes() + '\0';
    Operation operation = at(OpCode::set_range, key_, bytes);
    const std::size_t offset = some_offset();
    operation.number = static_cast<std::int64_t>(offset);
    std::string& string = padded_to(offset + bytes.size()).replace(offset, bytes.size(), bytes);
    EXPECT_EQ(shard_->run(operation), std::to_string(string.size()));
  }

  void append() {
    const std::string bytes = some_bytes();
    EXPECT_EQ(shard_->run(at(OpCode::append, key_, bytes)),
              std::to_string(strings_[key_].append(bytes).size()));
  }

  void set_bit() {
    const std::uint64_t bit = some_offset() * 8 + prng_.below(2);
    const bool one = prng_.chance(1, 2);
    Operation operation = at(OpCode::set_bit, key_);
    operation.number = static_cast<std::int64_t>(bit);
    operation.flags = one ? codec::kBitOne : 0;
    EXPECT_EQ(shard_->run(operation), bit_at(padded_to(bit / 8 + 1), bit) ? "1" : "0");
    write_bit(strings_[key_], bit, one);
  }

  void change_fields() {
    std::string fields;
    std::string expected;
    const std::uint64_t first = some_offset() * 8;
    for (int i = 0; i < 3; ++i) {
      const codec::BitField field{.change = codec::BitField::Change::increment,
                                  .is_signed = true,
                                  .width = static_cast<std::uint8_t>(prng_.between(1, 64)),
                                  .offset = first + prng_.below(40),
                                  .value = prng_.between(-2, 2)};
      codec::append_field(fields, field);
      std::string& string = padded_to((field.offset + field.width + 7) / 8);
      const std::int64_t after = number_after(field, read_field(string, field)).value();
      write_field(string, field, after);
      expected += (i == 0 ? "[" : ", ") + std::to_string(after);
    }
    EXPECT_EQ(shard_->run(at(OpCode::write_fields, key_, fields)), expected + "]");
  }

  void combine() {
    constexpr std::array<std::uint32_t, 4> kFlags = {0, codec::kBitsOr, codec::kBitsXor,
                                                     codec::kBitsNot};
    const std::uint32_t flags = kFlags.at(prng_.below(kFlags.size()));
    std::string sources;
    std::string result;
    for (int i = 0; i < (flags == codec::kBitsNot ? 1 : 3); ++i) {
      const std::string source = some_key();
      codec::append_item(sources, source);
      join_bits(i == 0 ? codec::kBitsOr : flags, result,
                strings_.contains(source) ? strings_.at(source) : "");
    }
    if (flags == codec::kBitsNot) {
      invert_bits(result);
    }
    Operation operation = at(OpCode::combine_bits, key_, sources);
    operation.flags = flags;
    EXPECT_EQ(shard_->run(operation), std::to_string(result.size()));
    strings_.erase(key_);
    if (!result.empty()) {
      strings_[key_] = result;
    }
  }

  void replace() {
    const std::string old = text_in(strings_, key_);
    const std::string bytes = some_bytes();
    Operation operation = at(OpCode::set, key_, bytes);
    strings_[key_] = bytes;
    if (prng_.chance(1, 3)) {
      shard_->run(operation);  // without history, a blind write
    } else if (prng_.chance(1, 2)) {
      operation.flags = codec::kSetGet;
      EXPECT_TRUE(shard_->run(operation) == old);
    } else {
      const bool expires = prng_.chance(1, 2);
      operation = at(expires ? OpCode::get_expire_in : OpCode::get_remove, key_);
      operation.flags = expires ? codec::kGetExpireSet : 0;
      operation.expiry_ms = expires ? 1 : 0;
      EXPECT_TRUE(shard_->run(operation) == old);
      shard_->advance_time(1);
      strings_.erase(key_);
    }
  }

  void transfer() {
    const std::string target = some_key();
    if (target == key_ || !strings_.contains(key_)) {
      return;
    }
    const bool renames = prng_.chance(1, 2);
    Operation operation = at(renames ? OpCode::rename : OpCode::copy, key_);
    operation.key2 = target;
    operation.flags = renames ? 0 : codec::kCopyReplace;
    EXPECT_EQ(shard_->run(operation), renames ? "ok" : "1");
    strings_[target] = strings_.at(key_);
    if (renames) {
      strings_.erase(key_);
    }
  }

  void disturb() {
    if (has_history_ && prng_.chance(1, 3)) {
      const codec::Timestamp now = mvcc::status_of(*shard_).now;
      mvcc::close(*shard_, now);
      earlier_[now] = strings_;
    } else if (prng_.chance(2, 3)) {
      ASSERT_TRUE(shard_->machine().write_out().has_value());
      while (shard_->machine().collect_garbage(1000)) {
      }
      world_.checkpoint();
    } else {
      const std::uint64_t hash = shard_->hash();
      shard_->stop();
      world_.crash();
      shard_->restart(3);
      EXPECT_EQ(shard_->hash(), hash);
    }
  }

  void check_reads() {
    if (!strings_.contains(key_)) {
      EXPECT_EQ(read(at(OpCode::get, key_)), "nil");
      return;
    }
    const std::string& string = strings_.at(key_);
    chunked_reads_ += read(at(OpCode::encoding_of, key_)) == "\"raw\"" ? 1 : 0;
    EXPECT_EQ(read(at(OpCode::string_length, key_)), std::to_string(string.size()));
    const std::size_t first = some_offset();
    const std::size_t last = first + (prng_.chance(1, 2) ? prng_.below(9) : some_offset());
    const std::string part = string.substr(std::min(first, string.size()), last + 1 - first);
    Operation range = at(OpCode::get_range, key_);
    range.number = static_cast<std::int64_t>(first);
    range.number2 = static_cast<std::int64_t>(last);
    EXPECT_TRUE(read(range) == '"' + part + '"') << first << " to " << last;
    check_bits(string, first * 8 + prng_.below(8), last * 8 + prng_.below(8));
  }

  void check_bits(const std::string& string, std::uint64_t first, std::uint64_t last) {
    const BitRange bits{.first = first, .end = std::min(last + 1, string.size() * 8)};
    Operation operation = at(OpCode::get_bit, key_);
    operation.number = static_cast<std::int64_t>(first);
    EXPECT_EQ(read(operation), bit_at(string, first) ? "1" : "0");
    operation.code = OpCode::count_bits;
    operation.flags = codec::kBitsByBit;
    operation.number2 = static_cast<std::int64_t>(last);
    EXPECT_EQ(read(operation), std::to_string(count_ones(string, bits)));
    operation.code = OpCode::find_bit;
    for (const bool one : {false, true}) {
      operation.flags = codec::kBitsByBit | (one ? codec::kBitOne : 0);
      const auto found = bits.is_empty() ? std::nullopt : find_bit(string, bits, one);
      EXPECT_EQ(read(operation), found.has_value() ? std::to_string(*found) : "-1");
    }
  }

  base::Prng prng_{GetParam()};
  std::string key_;
  ModelStrings strings_;
  std::map<codec::Timestamp, ModelStrings> earlier_;
};

TEST_P(ChunkedStringModel, BehavesLikeAPlainString) {
  for (int i = 0; i < 400 && !HasFailure(); ++i) {
    if (i == 40) {
      EXPECT_EQ(chunked_reads_, 0) << "an older release could not read a chunked string";
      shard_->raise_version(model::kClusterVersionChunkedStrings);
    }
    step();
  }
  check_all();
  EXPECT_GT(chunked_reads_, 100);
  if (!has_history_) {
    empty_all();
    mvcc::collect_all(*shard_);
    EXPECT_EQ(mvcc::rows_in_history(world_), 0U);
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, ChunkedStringModel, ::testing::Range<std::uint64_t>(1, 9));

}  // namespace
}  // namespace ostraka::kv::testing
