// Generates commands with every operation that writes a key.
#pragma once

#include "base/prng.h"
#include "codec/types/bitmap.h"
#include "codec/types/collection.h"
#include "codec/types/comparison.h"
#include "codec/types/field_expiry.h"
#include "codec/types/hyperloglog.h"
#include "codec/types/score.h"
#include "codec/types/stream.h"
#include "codec/types/stream_options.h"
#include "storage/kv/test_world.h"

#include <array>
#include <cstdint>
#include <initializer_list>
#include <string>

namespace ostraka::kv::testing::changes {

class RandomWrites {
 public:
  struct Target {
    model::KeyspaceId keyspace;
    std::string key;
    std::string other_key;
    model::KeyspaceId other_keyspace;
    std::string other_value;  // for put_value
    codec::DataType type = codec::DataType::string;
  };

  explicit RandomWrites(base::Prng& prng) : prng_(prng) {}

  // Half of the new keys become strings, and many of those long enough to be chunked.
  void prefer_long_strings() { has_long_strings_ = true; }
  codec::DataType draw_type() {
    return has_long_strings_ && prng_.chance(1, 2) ? codec::DataType::string
                                                   : static_cast<codec::DataType>(prng_.below(6));
  }

  std::string next(const Target& target) {
    target_ = &target;
    operation_ = {.keyspace = target.keyspace, .key = target.key};
    key2_.clear();
    value_.clear();
    using Draw = void (RandomWrites::*)();
    constexpr std::array<Draw, 6> kByType = {
        &RandomWrites::draw_string,     &RandomWrites::draw_hash, &RandomWrites::draw_set,
        &RandomWrites::draw_sorted_set, &RandomWrites::draw_list, &RandomWrites::draw_stream};
    const bool compares = target.type == DataType::string && prng_.chance(1, 10);
    const Draw draw = compares ? &RandomWrites::draw_comparison
                               : kByType.at(static_cast<std::size_t>(target.type));
    prng_.chance(1, 6) ? draw_any_type() : (this->*draw)();
    operation_.key2 = key2_;
    operation_.value = value_;
    return command({operation_});
  }

 private:
  using DataType = codec::DataType;

  template <typename T>
  T one_of(std::initializer_list<T> choices) {
    return *(choices.begin() + prng_.below(choices.size()));
  }
  std::uint32_t maybe(std::uint32_t flag) { return prng_.chance(1, 3) ? flag : 0; }
  std::string name() { return std::to_string(prng_.below(prng_.chance(1, 2) ? 6 : 200)); }
  // A long value makes a collection row-encoded, and a string subject to patches.
  std::string bytes() { return prng_.chance(1, 14) ? name() + std::string(4200, 'v') : name(); }
  std::int64_t some_ms() { return prng_.between(-300, 4000); }
  std::string stream_id() { return codec::encode_stream_id({1, prng_.below(8)}); }
  std::uint32_t references() {
    return one_of<std::uint32_t>({0, codec::kStreamDropPending, codec::kStreamOnlyAcknowledged});
  }
  void add(base::ByteView item) { codec::append_item(value_, item); }
  template <typename Add>
  void repeat(Add add_one) {
    for (std::int64_t n = prng_.chance(1, 10) ? 150 : prng_.between(1, 4); n > 0; --n) {
      add_one();
    }
  }
  void add_names() {
    repeat([this] { add(name()); });
  }
  void add_pairs() {
    repeat([this] {
      add(name());
      add(name());
    });
  }
  // Returns whether the chosen code is among these.
  bool is(std::initializer_list<OpCode> codes) const {
    return std::ranges::find(codes, operation_.code) != codes.end();
  }

  void draw_any_type() {
    operation_.code =
        one_of({OpCode::remove, OpCode::expire_in, OpCode::persist, OpCode::rename, OpCode::copy,
                OpCode::put_value, OpCode::set, OpCode::remove_expired});
    operation_.expiry_ms = is({OpCode::expire_in}) ? some_ms() : 0;
    operation_.number = is({OpCode::remove_expired}) ? 3 : 0;
    value_ = is({OpCode::put_value}) ? target_->other_value : is({OpCode::set}) ? bytes() : "";
    if (is({OpCode::rename, OpCode::copy})) {
      key2_ = target_->other_key;
    }
    if (is({OpCode::copy})) {
      operation_.keyspace2 = target_->other_keyspace;
      operation_.flags = codec::kCopyReplace | maybe(codec::kCopyMove);
    }
  }

  void draw_comparison() {
    operation_.code = one_of({OpCode::set_if, OpCode::set_if, OpCode::remove_if});
    operation_.number = prng_.between(1, 4);  // a codec::Comparison
    key2_ = prng_.chance(1, 2) ? name() : std::string(codec::kDigestDigits, '0');
    if (is({OpCode::set_if})) {
      value_ = bytes();
      operation_.flags = one_of({codec::kSetGet, codec::kSetKeepTtl, codec::kSetRelative});
      operation_.expiry_ms = operation_.flags == codec::kSetRelative ? some_ms() : 0;
    }
  }

  void draw_string() {
    operation_.code =
        one_of({OpCode::set, OpCode::set_for, OpCode::increment, OpCode::append, OpCode::set_range,
                OpCode::get_remove, OpCode::get_expire_in, OpCode::set_bit, OpCode::combine_bits,
                OpCode::write_fields, OpCode::hll_add, OpCode::hll_add, OpCode::hll_merge});
    const std::uint64_t far_bits = !has_long_strings_        ? 20'000
                                   : is({OpCode::set_range}) ? 80'000
                                                             : 400'000;
    const std::uint64_t bits = prng_.chance(1, 2) ? 40 : far_bits;
    if (is({OpCode::set, OpCode::set_for, OpCode::append, OpCode::set_range})) {
      value_ = bytes();
      operation_.flags = is({OpCode::set}) ? maybe(codec::kSetKeepTtl) | maybe(codec::kSetGet) : 0;
    } else if (is({OpCode::write_fields})) {
      repeat([&] {
        codec::append_field(value_, {.change = codec::BitField::Change::increment,
                                     .overflow = codec::BitField::Overflow::fail,
                                     .width = 11,
                                     .offset = bits + prng_.below(60),
                                     .value = prng_.between(-500, 900)});
      });
    } else if (is({OpCode::hll_add})) {  // a high rank makes it dense
      repeat([this] {
        codec::append_hll_update(value_, {static_cast<std::uint16_t>(prng_.below(16'384)),
                                          static_cast<std::uint8_t>(prng_.between(1, 40))});
      });
    } else if (is({OpCode::combine_bits, OpCode::hll_merge})) {
      add(target_->other_key);
      if (is({OpCode::combine_bits}) && prng_.chance(1, 2)) {
        add(target_->key);
        operation_.flags =
            one_of({codec::kBitsDiff, codec::kBitsDiff1, codec::kBitsAndOr, codec::kBitsOne});
      }
    } else {
      operation_.flags = one_of<std::uint32_t>({1, 2});  // kBitOne, or the flags of GETEX
    }
    operation_.expiry_ms = is({OpCode::set_for, OpCode::get_expire_in}) ? some_ms() : 0;
    if (is({OpCode::increment, OpCode::set_bit, OpCode::set_range})) {
      operation_.number = static_cast<std::int64_t>(prng_.below(bits));
    }
  }

  void draw_hash() {
    operation_.code = one_of({OpCode::element_put, OpCode::element_remove, OpCode::hash_increment,
                              OpCode::field_put, OpCode::field_expire, OpCode::remove_expired});
    is({OpCode::element_put, OpCode::field_put}) ? add_pairs() : add_names();
    operation_.flags = codec::flags_for(
        DataType::hash, maybe(codec::kElementAbsent) | maybe(codec::kElementExpiries));
    if (is({OpCode::field_put, OpCode::field_expire})) {
      const bool sets = prng_.chance(3, 4);
      operation_.flags = sets ? codec::kFieldSetsExpiry | codec::kFieldFromNow : 0;
      operation_.expiry_ms = sets ? some_ms() : 0;
    }
    key2_ = is({OpCode::hash_increment}) ? name() : "";
    operation_.number = 2;
  }

  void draw_set() {
    operation_.code = one_of({OpCode::element_put, OpCode::element_put, OpCode::element_remove,
                              OpCode::element_take, OpCode::set_move, OpCode::set_store});
    operation_.flags = codec::flags_for(DataType::set);
    operation_.number = prng_.between(1, 3);
    if (is({OpCode::set_move})) {
      key2_ = target_->other_key;
      value_ = name();
    } else if (is({OpCode::set_store})) {
      operation_.flags |= maybe(codec::kCombineUnion);
      add(target_->key);
      add(one_of({target_->key, target_->other_key}));
    } else {
      add_names();
    }
  }

  void draw_sorted_set() {
    operation_.code =
        one_of({OpCode::sorted_put, OpCode::sorted_put, OpCode::sorted_remove, OpCode::sorted_take,
                OpCode::sorted_range_store, OpCode::sorted_combine_store});
    operation_.flags = codec::flags_for(DataType::sorted_set);
    operation_.number = prng_.between(0, 2);
    operation_.number2 = prng_.between(-1, 3);
    if (is({OpCode::sorted_put})) {
      repeat([this] {
        add(codec::encode_score(static_cast<double>(prng_.below(50))));
        add(name());
      });
    } else if (is({OpCode::sorted_combine_store})) {
      add(target_->key);
      add(target_->key);
    }
    key2_ = is({OpCode::sorted_range_store}) ? target_->other_key : "";
  }

  void draw_list() {
    operation_.code = one_of({OpCode::list_push, OpCode::list_push, OpCode::list_pop,
                              OpCode::list_pop_any, OpCode::list_move, OpCode::list_trim,
                              OpCode::list_set, OpCode::list_remove, OpCode::list_insert});
    operation_.flags = maybe(codec::kListLeft) | maybe(codec::kListToLeft);
    operation_.number = prng_.between(is({OpCode::list_remove, OpCode::list_set}) ? -3 : 1, 3);
    operation_.number2 = prng_.between(-4, 4);
    if (is({OpCode::list_push})) {
      add_names();
    } else if (is({OpCode::list_set, OpCode::list_remove, OpCode::list_insert})) {
      value_ = bytes();
    }
    key2_ = is({OpCode::list_move}) ? one_of({target_->key, target_->other_key}) : name();
  }

  void draw_stream() {
    if (prng_.chance(3, 5)) {
      draw_group();
      return;
    }
    operation_.code = one_of({OpCode::stream_add, OpCode::stream_add, OpCode::stream_add,
                              OpCode::stream_trim, OpCode::stream_remove, OpCode::stream_set_id});
    operation_.number = prng_.between(0, 6);
    if (is({OpCode::stream_add})) {
      operation_.flags = codec::kStreamMakeNumber | maybe(codec::kStreamTrimLength);
      key2_ = stream_id();
      add("field");
      add(bytes());
    } else if (is({OpCode::stream_trim})) {
      operation_.flags = codec::kStreamTrimLength;
    } else {
      operation_.flags = maybe(codec::kStreamSetAdded);
      (is({OpCode::stream_remove}) ? value_ : key2_) = stream_id();
    }
    if (is({OpCode::stream_remove}) && prng_.chance(2, 3)) {
      operation_.flags = codec::kStreamEachResult | maybe(codec::kStreamAcknowledge) | references();
      key2_ = "g";
      value_ += stream_id();
    } else if (is({OpCode::stream_add, OpCode::stream_trim})) {
      operation_.flags |= references();
    }
  }

  void draw_group() {
    operation_.code = one_of(
        {OpCode::stream_group_create, OpCode::stream_group_create, OpCode::stream_group_set,
         OpCode::stream_group_remove, OpCode::stream_consumer_create,
         OpCode::stream_consumer_remove, OpCode::stream_read_group, OpCode::stream_read_group,
         OpCode::stream_acknowledge, OpCode::stream_claim, OpCode::stream_claim_idle});
    const std::string group = prng_.chance(1, 5) ? "" : "g";
    const std::string consumer = one_of({"c", "d"});
    key2_ = group;
    if (is({OpCode::stream_group_create, OpCode::stream_group_set})) {
      operation_.flags = codec::kStreamMake;
      value_ = codec::encode_stream_id({});
    } else if (is({OpCode::stream_consumer_create, OpCode::stream_consumer_remove})) {
      value_ = consumer;
    } else if (is({OpCode::stream_acknowledge, OpCode::stream_claim})) {
      value_ = stream_id() + stream_id();
    }
    if (is({OpCode::stream_read_group, OpCode::stream_claim, OpCode::stream_claim_idle})) {
      const std::string first = codec::encode_stream_id({});
      const std::string start = prng_.chance(1, 4)
                                    ? codec::make_stream_start(codec::StreamStart::behind, first)
                                    : codec::make_stream_start(codec::StreamStart::group);
      key2_.clear();
      codec::append_item(key2_, group);
      codec::append_item(key2_, consumer);
      codec::append_item(key2_, is({OpCode::stream_read_group}) ? start : first);
      operation_.flags = is({OpCode::stream_claim}) ? codec::kClaimForce : 0;
      operation_.flags |= is({OpCode::stream_read_group}) ? maybe(codec::kStreamClaimFirst) : 0;
      operation_.number2 = 2;
    }
  }

  base::Prng& prng_;
  bool has_long_strings_ = false;
  const Target* target_ = nullptr;
  Operation operation_;
  std::string key2_;
  std::string value_;
};

}  // namespace ostraka::kv::testing::changes
