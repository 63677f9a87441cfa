// A model test of database migration. A database is copied in small pages under random writes and
// restarts of the migration and the replicas. The target must end up equal to the source, in both
// directions.
#include "base/prng.h"
#include "codec/types/collection.h"
#include "codec/types/field_expiry.h"
#include "codec/types/score.h"
#include "codec/types/stream.h"
#include "storage/kv/reshard/fence_world_test.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv::testing {
namespace {

using codec::DataType;

class FenceModel : public ::testing::TestWithParam<std::uint64_t> {
 protected:
  static constexpr std::uint64_t kKeys = 7;

  FenceModel() {
    sharded_.define(
        {.keyspace = model::kPartitionedFirst,
         .partition = GetParam() % 2 == 0 ? model::Partition::slots : model::Partition::range,
         .lower = {},
         .upper = {}});
    if (has_chunked_strings_) {
      origin_position_.raise_version(model::kClusterVersionChunkedStrings);
      sharded_.raise_version(model::kClusterVersionChunkedStrings);
    }
    // After the swap, the keys are stored under another keyspace ID.
    origin_position_.run({.code = OpCode::swap_keyspaces, .keyspace = kSpace, .keyspace2 = kOther});
  }

  // Most keys share a hash tag, so that a rename leaves the rows in place.
  static std::string key_of(std::uint64_t number) {
    return (number < 5 ? "{t}" : "") + std::to_string(number);
  }
  std::int64_t below(std::uint64_t end) { return static_cast<std::int64_t>(prng_.below(end)); }

  // Sometimes generates enough items for a row-encoded collection.
  std::string draw_list(bool scores, bool values) {
    std::string list;
    for (std::int64_t i = below(4) == 0 ? 140 : below(3); i >= 0; --i) {
      if (scores) {
        codec::append_item(list, codec::encode_score(static_cast<double>(below(9))));
      }
      codec::append_item(list, std::to_string(below(600)));
      if (values) {
        codec::append_item(list, std::to_string(++writes_));
      }
    }
    return list;
  }

  void change_stream(const std::string& key) {
    std::string fields;
    codec::append_item(fields, "f");
    codec::append_item(fields, std::string(300, 'v'));
    for (std::int64_t i = below(2) * 14; i >= 0; --i) {
      const std::string id = codec::encode_stream_id({.ms = ++writes_, .number = 0});
      run({.code = OpCode::stream_add, .key = key, .key2 = id, .value = fields});
    }
    const std::string group = std::to_string(below(2));
    const std::string first = codec::encode_stream_id({});
    run({.code = below(5) == 0 ? OpCode::stream_group_remove : OpCode::stream_group_create,
         .key = key,
         .key2 = group,
         .value = first});
    std::string reader;
    for (const std::string& word :
         {group, group, codec::make_stream_start(codec::StreamStart::group)}) {
      codec::append_item(reader, word);
    }
    run({.code = OpCode::stream_read_group, .number = 3, .key = key, .key2 = reader});
  }

  void change_elements(const std::string& key, std::int64_t kind) {
    const std::uint32_t type = codec::flags_for(kind == 0 ? DataType::set : DataType::hash);
    if (kind < 2) {
      run({.code = OpCode::element_put,
           .flags = type,
           .key = key,
           .value = draw_list(false, kind == 1)});
      run({.code = OpCode::element_remove,
           .flags = type,
           .key = key,
           .value = draw_list(false, false)});
      run({.code = OpCode::field_expire,
           .flags = codec::kFieldSetsExpiry | codec::kFieldFromNow,
           .expiry_ms = 1 + below(300),
           .key = key,
           .value = draw_list(false, false)});
    } else if (kind == 2) {
      run({.code = OpCode::sorted_put, .key = key, .value = draw_list(true, false)});
    } else if (kind == 3) {
      run({.code = OpCode::list_push, .key = key, .value = draw_list(false, false)});
      run({.code = OpCode::list_pop, .flags = codec::kListLeft, .number = 1, .key = key});
    } else {
      change_stream(key);
    }
  }

  void change() {
    const std::string key = key_of(prng_.below(kKeys));
    const std::string other = key_of(prng_.below(kKeys));
    const std::int64_t kind = below(has_chunked_strings_ ? 50 : 34);
    if (kind < 20) {
      change_elements(key, kind % 5);
    } else if (kind < 25) {
      run({.code = OpCode::rename, .key = key, .key2 = other});
    } else if (kind < 27) {
      run({.code = OpCode::copy, .flags = codec::kCopyReplace, .key = key, .key2 = other});
    } else if (kind < 29) {
      run({.code = kind == 27 ? OpCode::expire_in : OpCode::persist,
           .expiry_ms = 1 + below(60),
           .key = key});
    } else if (kind < 32) {
      run({.code = OpCode::remove, .key = key});
    } else if (kind == 32) {
      run({.code = OpCode::set, .key = key, .value = std::to_string(++writes_)});
    } else {  // in several parts
      run({.code = OpCode::set_range, .number = below(400'000), .key = key, .value = "x"});
    }
  }

  void run(const Operation& operation) const { static_cast<void>(from_.run(operation)); }

  // Runs a replica's background work.
  void tend(World& world, Replica& replica) {
    replica.now_ms += below(6);
    const auto now = base::WallTime::from_milliseconds(replica.now_ms);
    if (std::string expiry = replica.machine().expired_command(now, 2); !expiry.empty()) {
      replica.apply({}, {expiry});
    }
    if (below(8) == 0) {
      ASSERT_TRUE(replica.machine().write_out().has_value());
      static_cast<void>(replica.machine().collect_garbage(100));
      world.checkpoint();
    } else if (below(12) == 0) {
      const std::uint64_t hash = replica.hash();
      replica.stop();
      world.crash();
      replica.restart(3);
      ASSERT_EQ(replica.hash(), hash);
    }
  }

  void set_fences(std::uint64_t pass) {
    from_.expect_set(
        {.state = FenceState::leaving, .epoch = epoch_, .attempt = attempt_, .round = pass + 1});
    to_.expect_set({.state = FenceState::filling, .epoch = epoch_, .attempt = attempt_});
  }

  void copy_pass(std::uint64_t pass, bool is_served) {
    set_fences(pass);
    std::string saved;
    for (std::string cursor;;) {
      const auto page =
          read_page(from_, {.epoch = epoch_, .pass = pass, .bytes = 2000, .cursor = cursor});
      ASSERT_TRUE(page.has_value());
      const bool dies = below(25) == 0;
      for (std::size_t i = 0; i < (dies ? page->pieces.size() / 2 : page->pieces.size()); ++i) {
        ASSERT_EQ(put_one(to_, epoch_, page->pieces[i]), "ok");
      }
      if (is_served && below(3) == 0) {
        change();
        tend(meta_shard_world_, origin_position_);
        tend(sharded_world_, sharded_);
      }
      if (dies) {
        ++epoch_;
        set_fences(pass);
        cursor = saved;
      } else if (page->cursor.empty()) {
        return;
      } else {
        cursor = page->cursor;
        saved = below(3) == 0 ? cursor : saved;
      }
    }
  }

  static std::vector<std::string> content_of(const FencedPlace& place) {
    std::vector<std::string> content;
    for (std::uint64_t number = 0; number < kKeys; ++number) {
      const std::string key = key_of(number);
      content.push_back(place.read({.code = OpCode::value_of, .key = key}));
      content.push_back(place.read({.code = OpCode::sorted_rank, .key = key, .key2 = "300"}));
    }
    return content;
  }

  void move() {
    attempt_ = ++epoch_;
    std::uint64_t pass = 0;
    for (; pass < 3; ++pass) {
      ASSERT_NO_FATAL_FAILURE(copy_pass(pass, true));
      change();
    }
    // Whichever clock is ahead, the target must not expire keys that are live in the source.
    from_.replica->now_ms = std::max(origin_position_.now_ms, sharded_.now_ms);
    from_.replica->advance_time(0);
    const std::vector<std::string> expected = content_of(from_);
    from_.expect_set({.state = FenceState::closed, .epoch = epoch_, .attempt = attempt_});
    ASSERT_NO_FATAL_FAILURE(copy_pass(pass, false));
    to_.expect_set({.state = FenceState::open,
                    .epoch = epoch_,
                    .attempt = attempt_,
                    .log_time_ms = from_.replica->now_ms});
    const std::vector<std::string> found = content_of(to_);
    for (std::size_t i = 0; i < expected.size(); ++i) {
      ASSERT_TRUE(found[i] == expected[i]) << key_of(i / 2);
    }
    to_.replica->now_ms = from_.replica->now_ms;
    from_.expect_set({.state = FenceState::vacated, .epoch = epoch_, .attempt = attempt_});
    std::swap(from_, to_);
  }

  static constexpr model::KeyspaceId kOther{2};
  base::Prng prng_{GetParam()};
  const bool has_chunked_strings_ = GetParam() >= 24;
  World meta_shard_world_;
  World sharded_world_;
  Replica origin_position_{
      meta_shard_world_, model::kMetaShard, {}, {.write_behind_bytes = 20'000}};
  Replica sharded_{
      sharded_world_, model::ShardId(2), {}, {.learns_bounds = true, .write_behind_bytes = 20'000}};
  FencedPlace from_{.replica = &origin_position_, .keyspace = kSpace};
  FencedPlace to_{.replica = &sharded_, .keyspace = model::kPartitionedFirst};
  std::uint64_t epoch_ = 0;
  std::uint64_t attempt_ = 0;
  std::uint64_t writes_ = 0;
};

TEST_P(FenceModel, TheTargetHoldsWhatTheSourceHolds) {
  for (int way = 0; way < 2; ++way) {
    for (int i = 0; i < 40; ++i) {
      change();
    }
    ASSERT_NO_FATAL_FAILURE(move());
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, FenceModel, ::testing::Range<std::uint64_t>(0, 32));

}  // namespace
}  // namespace ostraka::kv::testing
