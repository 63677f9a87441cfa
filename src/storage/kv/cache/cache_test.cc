// Tests size limits in one shard: sizes, the eight policies, and what an eviction must never do.
#include "codec/cluster/position.h"
#include "codec/command/cache_steps.h"
#include "codec/command/cache_text.h"
#include "model/cluster_version.h"
#include "storage/kv/change_log/random_writes_test.h"
#include "storage/kv/evictor.h"
#include "storage/kv/key_watcher.h"
#include "storage/kv/standby/standby_world_test.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <tuple>

namespace ostraka::kv::testing {
namespace {

using model::EvictionPolicy;

constexpr model::KeyspaceId kOtherSpace{2};
constexpr model::KeyspaceId kShardedSpace = model::kPartitionedFirst;
constexpr std::uint64_t kKeyBytes = 100;  // of each key that put() writes, with its value
constexpr std::uint64_t kNoPressure = std::uint64_t{1} << 40;
constexpr std::int64_t kHourMs = 3'600'000;

class EventLog final : public KeyWatcher {
 public:
  Subscription subscription(model::ShardId) override { return {.changes = true, .events = 0xffff}; }
  void on_change(model::ShardId, const KeyChange& change) override {
    told += "changed:" + std::string(change.key) + " ";
  }
  void on_event(model::ShardId, const KeyEvent& event) override {
    told += std::string(event.name) + ":" + std::string(event.key) + " ";
  }
  void on_all_changed(model::ShardId) override {}

  std::string told;
};

// A replica, and what its leader would do.
class CacheShard : public Replica {
 public:
  CacheShard(World& world, model::ShardId shard, bool has_bounds, KeyWatcher* watcher = nullptr)
      : Replica(world, shard, {},
                {.learns_bounds = has_bounds, .write_behind_bytes = 32U << 10, .watcher = watcher}),
        space(has_bounds ? kShardedSpace : kSpace) {}

  Evictor& evictor() { return machine().evictor(); }
  codec::CacheShardStatus status() { return evictor().status_of(space); }
  void limit(std::uint64_t bytes, EvictionPolicy policy, std::uint64_t version = 0) {
    const codec::CacheShardStatus now = status();
    const codec::SetCacheLimitStep step{
        space, now.lower, version == 0 ? now.version + 1 : version, {bytes, policy}, now.epoch};
    ASSERT_EQ(run(step.encode()), "ok");
  }
  std::uint64_t measured() {
    while (evictor().measure().value()) {
    }
    return status().used_bytes;
  }
  // The size according to a new scan.
  std::uint64_t rescanned() {
    const model::CacheLimit share = status().share;
    limit(0, share.policy);
    limit(share.bytes, share.policy);
    return measured();
  }
  void settle() {
    std::ignore = measured();
    for (int steps = 0; evictor().has_work(); ++steps) {
      ASSERT_LT(steps, 1000);
      if (const std::string next = evictor().next_command().value(); !next.empty()) {
        apply({}, {next});
      }
      evictor().end_command();
    }
  }
  // This shard must be shard 2, and `right` shard 3.
  void absorb(CacheShard& right) {
    const model::Epoch epoch = status().epoch;
    told.others[model::ShardId(3)] = &right.machine();
    right.merge({.step = codec::MergeStep::freeze, .other = model::ShardId(2), .epoch = epoch});
    merge({.step = codec::MergeStep::absorb,
           .other = model::ShardId(3),
           .epoch = epoch,
           .frozen_at = right.machine().freeze()->at,
           .bounds = *right.machine().bounds(),
           .log_time = right.machine().log_time(),
           .version = right.machine().newest_version()});
  }

  Operation at(OpCode code, base::ByteView key = {}, base::ByteView value = {}) const {
    return {.code = code, .keyspace = space, .key = key, .value = value};
  }
  std::string put(const std::string& key, std::int64_t ttl_ms = 0) {
    const std::string value(kKeyBytes - key.size(), 'v');
    Operation set = at(ttl_ms == 0 ? OpCode::set : OpCode::set_for, key, value);
    set.expiry_ms = ttl_ms;
    return run(set);
  }
  void fill(const std::string& prefix, int count, std::int64_t ttl_ms = 0) {
    for (int i = 0; i < count; ++i) {
      ASSERT_EQ(put(prefix + std::to_string(i), ttl_ms), "ok");
      settle();
    }
  }
  // Also counts as an access to each key.
  int present(const std::string& prefix, int count) {
    int found = 0;
    for (int i = 0; i < count; ++i) {
      found += read(at(OpCode::exists, prefix + std::to_string(i))) == "1" ? 1 : 0;
    }
    return found;
  }
  std::string eviction_of(const std::string& key) {
    const std::uint64_t version = std::stoull(read(at(OpCode::key_version, key)));
    return command({codec::EvictStep{space, key, version, status().version}.encode()});
  }
  std::string run_encoded(const std::string& encoded) { return apply({}, {encoded}).at(0); }

  model::KeyspaceId space;
};

class CacheLimits : public ::testing::Test {
 protected:
  World world;
  EventLog events;
  CacheShard shard{world, model::kMetaShard, false, &events};
};

class ShardedCacheLimits : public ::testing::Test {
 protected:
  ShardedCacheLimits() {
    shard.define({.keyspace = kShardedSpace,
                  .partition = model::Partition::range,
                  .lower = {},
                  .upper = {},
                  .epoch = model::Epoch(1)});
  }
  World world;
  CacheShard shard{world, model::ShardId(2), true};
};

TEST(CacheText, FollowsRedis) {
  EXPECT_EQ(codec::parse_memory_value("2GB"), std::uint64_t{2} << 30);
  EXPECT_EQ(codec::parse_memory_value("5k"), 5000U);
  for (const char* wrong : {"", "-1", "1.5mb", "mb", "1 mb", "1tb", "9999999999999gb"}) {
    EXPECT_FALSE(codec::parse_memory_value(wrong).has_value()) << wrong;
  }
  EXPECT_EQ(codec::parse_eviction_policy("Volatile-TTL"), EvictionPolicy::volatile_ttl);
  EXPECT_FALSE(codec::parse_eviction_policy("lru").has_value());
}

TEST_F(CacheLimits, TheSizeCountsKeysValuesAndRows) {
  shard.fill("old", 10);
  shard.limit(kNoPressure, EvictionPolicy::allkeys_lru);
  EXPECT_EQ(shard.measured(), 10 * kKeyBytes);
  shard.run(op(OpCode::set, "old0", "x"));  // would be a blind write
  shard.run(op(OpCode::remove, "old1"));
  EXPECT_EQ(shard.status().used_bytes, (8 * kKeyBytes) + 5);

  std::string items;
  for (int i = 0; i < 500; ++i) {
    codec::append_item(items, std::string(1000, 'i'));
  }
  shard.run(op(OpCode::list_push, "list", items));
  EXPECT_NEAR(static_cast<double>(shard.status().used_bytes), 510'000, 10'000);
  shard.run(op(OpCode::remove, "list"));
  EXPECT_EQ(shard.status().used_bytes, (8 * kKeyBytes) + 5);
  shard.run(op(OpCode::flush_keyspace));
  shard.put("new");
  EXPECT_EQ(shard.status().used_bytes, kKeyBytes);
  EXPECT_TRUE(shard.status().is_measured);
}

TEST_F(CacheLimits, EveryWriteKeepsTheSizeEqualToThatOfANewScan) {
  base::Prng prng(5);
  changes::RandomWrites writes(prng);
  writes.prefer_long_strings();
  shard.limit(kNoPressure, EvictionPolicy::allkeys_lfu);
  const auto some_key = [&prng] { return "k" + std::to_string(prng.below(12)); };
  for (int i = 1; i <= 3000; ++i) {
    changes::RandomWrites::Target target{.keyspace = prng.chance(1, 8) ? kOtherSpace : kSpace,
                                         .key = some_key(),
                                         .other_key = some_key(),
                                         .other_keyspace = prng.chance(1, 2) ? kOtherSpace : kSpace,
                                         .other_value = {},
                                         .type = writes.draw_type()};
    const std::string type =
        shard.read({.code = OpCode::type_of, .keyspace = target.keyspace, .key = target.key});
    target.type = type == "nil" ? target.type : static_cast<codec::DataType>(std::stoi(type));
    shard.run_encoded(writes.next(target));
    shard.now_ms += 20;
    if (prng.chance(1, 300)) {
      shard.run({.code = OpCode::swap_keyspaces, .keyspace = kSpace, .keyspace2 = kOtherSpace});
    }
    if (i % 25 == 0) {
      const std::uint64_t kept = shard.measured();
      ASSERT_EQ(kept, shard.rescanned()) << "after write " << i;
    }
  }
}

TEST_F(CacheLimits, WritesDuringTheScanAreCountedOnce) {
  const std::string large(300'000, 'v');
  const auto push = [&](const char* key) {
    std::string item;
    codec::append_item(item, base::ByteView(large).substr(0, 100'000));
    shard.run(op(OpCode::list_push, key, item));
  };
  for (int i = 0; i < 40; ++i) {
    shard.run(op(OpCode::set, "k" + std::to_string(i), large));
    push("a list");
    push("z list");
  }
  shard.limit(kNoPressure, EvictionPolicy::allkeys_lru);
  int steps = 0;
  for (; shard.evictor().measure().value(); ++steps) {
    shard.put("k1" + std::to_string(steps));
    shard.run(op(OpCode::remove, "k" + std::to_string(39 - steps)));
    for (const char* list : {"a list", "z list"}) {
      push(list);
      shard.run(
          {.code = OpCode::list_pop, .keyspace = kSpace, .flags = 1, .number = 1, .key = list});
    }
  }
  EXPECT_GE(steps, 5);
  const std::uint64_t kept = shard.status().used_bytes;
  EXPECT_EQ(kept, shard.rescanned());
}

class CachePolicies : public CacheLimits, public ::testing::WithParamInterface<EvictionPolicy> {};

TEST_P(CachePolicies, KeepTheLimitAndSpareOtherDatabases) {
  shard.run(
      {.code = OpCode::set, .keyspace = kOtherSpace, .expiry_ms = 9 * kHourMs, .key = "other"});
  shard.limit(100 * kKeyBytes, GetParam());
  shard.fill("forever", 20);
  for (int i = 0; i < 300; ++i) {
    ASSERT_EQ(shard.put("k" + std::to_string(i), kHourMs), "ok");
    shard.settle();
    ASSERT_LE(shard.status().used_bytes, 100 * kKeyBytes);
  }
  const int forever = shard.present("forever", 20);
  const int left = forever + shard.present("k", 300);
  EXPECT_GE(left, 98);
  EXPECT_EQ(shard.status().evicted_keys, static_cast<std::uint64_t>(320 - left));
  EXPECT_EQ(forever == 20, model::is_volatile(GetParam()));
  EXPECT_EQ(shard.read({.code = OpCode::exists, .keyspace = kOtherSpace, .key = "other"}), "1");
}

INSTANTIATE_TEST_SUITE_P(Evicting, CachePolicies,
                         ::testing::Values(EvictionPolicy::allkeys_lru, EvictionPolicy::allkeys_lfu,
                                           EvictionPolicy::allkeys_random,
                                           EvictionPolicy::volatile_lru,
                                           EvictionPolicy::volatile_lfu,
                                           EvictionPolicy::volatile_random,
                                           EvictionPolicy::volatile_ttl));

TEST_F(CacheLimits, LruKeepsRecentlyReadKeysEvenIfTheyAreNeighbours) {
  for (const EvictionPolicy policy : {EvictionPolicy::allkeys_lru, EvictionPolicy::volatile_lru}) {
    shard.run(op(OpCode::flush_keyspace));
    shard.limit(200 * kKeyBytes, policy);
    shard.fill("hot", 50, kHourMs);
    for (int round = 0; round < 12; ++round) {
      shard.fill("cold" + std::to_string(round) + ":", 50, kHourMs);
      ASSERT_EQ(shard.present("hot", 50), 50);
    }
    EXPECT_EQ(shard.present("cold0:", 50), 0);
  }
}

TEST_F(CacheLimits, LfuKeepsFrequentlyReadKeysThroughAScan) {
  for (const EvictionPolicy policy : {EvictionPolicy::allkeys_lfu, EvictionPolicy::volatile_lfu}) {
    shard.run(op(OpCode::flush_keyspace));
    shard.limit(200 * kKeyBytes, policy);
    shard.fill("hot", 50, kHourMs);
    for (int reads = 0; reads < 5; ++reads) {
      ASSERT_EQ(shard.present("hot", 50), 50);
    }
    shard.fill("cold", 600, kHourMs);
    EXPECT_EQ(shard.present("hot", 50), 50);
  }
}

TEST_F(CacheLimits, VolatileTtlEvictsWhatExpiresFirst) {
  shard.limit(100 * kKeyBytes, EvictionPolicy::volatile_ttl);
  shard.fill("late", 50, 9 * kHourMs);
  shard.fill("middle", 60, 5 * kHourMs);
  const int middle = shard.present("middle", 60);
  shard.fill("early", 50, kHourMs);
  EXPECT_EQ(shard.present("late", 50), 50);
  EXPECT_GE(shard.present("middle", 60), middle - 1);
  EXPECT_LE(shard.present("early", 50), 2);
}

TEST_F(CacheLimits, WithoutVictimsOnlyWritesThatAddDataAreRefused) {
  for (const EvictionPolicy policy : {EvictionPolicy::noeviction, EvictionPolicy::volatile_lru}) {
    shard.run(op(OpCode::flush_keyspace));
    shard.limit(10 * kKeyBytes, policy);
    shard.fill("k", 11);
    EXPECT_TRUE(shard.status().is_full);
    EXPECT_EQ(shard.put("more"), "!out_of_memory");
    EXPECT_EQ(shard.run({op(OpCode::remove, "k0"), op(OpCode::append, "k1", "x")}),
              "!out_of_memory");
    EXPECT_EQ(shard.present("k", 11), 11);
    EXPECT_EQ(shard.run({.code = OpCode::set, .keyspace = kOtherSpace, .key = "k"}), "ok");
    EXPECT_EQ(shard.run({.code = OpCode::copy,
                         .keyspace = kOtherSpace,
                         .keyspace2 = kSpace,
                         .key = "k",
                         .key2 = "k"}),
              "!out_of_memory");
    EXPECT_EQ(shard.run(op(OpCode::remove, "k0")), "1");
    shard.settle();
    EXPECT_EQ(shard.put("more"), "ok");
  }
}

TEST_F(CacheLimits, WritesWaitUntilTheirEvictionsAreProposed) {
  shard.limit(10 * kKeyBytes, EvictionPolicy::allkeys_random);
  shard.fill("k", 10);
  EXPECT_FALSE(shard.evictor().is_behind());
  shard.put("one too many");
  EXPECT_TRUE(shard.evictor().is_behind());
  EXPECT_NE(shard.evictor().next_command().value(), "");
  EXPECT_FALSE(shard.evictor().is_behind());
}

TEST_F(CacheLimits, ApplyRefusesEvictionsThatTheSettingDoesNotAllow) {
  shard.put("k");
  shard.put("ttl", kHourMs);
  EXPECT_EQ(shard.run_encoded(shard.eviction_of("k")), "0");  // never had a limit
  shard.limit(1, EvictionPolicy::noeviction);
  EXPECT_EQ(shard.run_encoded(shard.eviction_of("ttl")), "0");
  shard.limit(1, EvictionPolicy::volatile_lru);
  EXPECT_EQ(shard.run_encoded(shard.eviction_of("k")), "0");

  shard.limit(1, EvictionPolicy::allkeys_lru);
  const std::uint64_t old_version = shard.status().version;
  const std::string late = shard.eviction_of("k");
  shard.limit(0, EvictionPolicy::allkeys_lru);
  shard.limit(1, EvictionPolicy::allkeys_lru, old_version);  // from a stale directory
  EXPECT_EQ(shard.status().share.bytes, 0U);
  EXPECT_EQ(shard.run_encoded(late), "0");
  EXPECT_EQ(shard.run_encoded(shard.eviction_of("k")), "0");

  shard.limit(1, EvictionPolicy::allkeys_lru);
  EXPECT_EQ(shard.run_encoded(late), "0");
  const std::string before_rewrite = shard.eviction_of("k");
  shard.put("k");
  EXPECT_EQ(shard.run_encoded(before_rewrite), "0");
  events.told.clear();
  EXPECT_EQ(shard.run_encoded(shard.eviction_of("k")), "1");
  EXPECT_EQ(events.told, "changed:k evicted:k ");
}

TEST_F(CacheLimits, TheLimitStaysWithItsDatabaseInASwap) {
  shard.limit(10 * kKeyBytes, EvictionPolicy::allkeys_lru);
  shard.fill("k", 10);
  const std::string late = shard.eviction_of("k0");
  shard.run({.code = OpCode::swap_keyspaces, .keyspace = kSpace, .keyspace2 = kOtherSpace});
  EXPECT_EQ(shard.run_encoded(late), "0");
  shard.fill("new", 30);
  EXPECT_LE(shard.present("new", 30), 10);
  shard.space = kOtherSpace;
  shard.fill("more", 20);
  EXPECT_EQ(shard.present("k", 10) + shard.present("more", 20), 30);
}

TEST_F(CacheLimits, NothingIsEvictedBehindAStandbyFence) {
  shard.fill("k", 10);
  changes::set_fence(shard, {.epoch = 1, .mode = codec::StandbyMode::read_only});
  shard.limit(kKeyBytes, EvictionPolicy::allkeys_lru);
  shard.settle();
  EXPECT_EQ(shard.run_encoded(shard.eviction_of("k0")), "!read_only");
  EXPECT_EQ(shard.present("k", 10), 10);
  changes::set_fence(shard, {.epoch = 2, .mode = codec::StandbyMode::open});
  shard.settle();
  EXPECT_LE(shard.present("k", 10), 1);
}

TEST_F(CacheLimits, ReplayGivesTheSameStateAndSize) {
  shard.limit(50 * kKeyBytes, EvictionPolicy::allkeys_lru);
  shard.fill("a", 80);
  ASSERT_TRUE(shard.machine().write_out().has_value());
  world.checkpoint();
  shard.fill("b", 80);
  const std::uint64_t hash = shard.hash();
  const codec::CacheShardStatus before = shard.status();
  shard.stop();
  world.crash();
  shard.restart(7);
  EXPECT_EQ(shard.hash(), hash);
  EXPECT_EQ(shard.measured(), before.used_bytes);
  EXPECT_EQ(shard.status(), before);
}

TEST_F(ShardedCacheLimits, ALockedKeyStays) {
  shard.fill("k", 5);
  const std::string id = changes::txn_id(1);
  ASSERT_EQ(shard.run(codec::LockStep{.keyspace = kShardedSpace, .key = "k3", .id = id}.encode()),
            "1");
  shard.limit(1, EvictionPolicy::allkeys_lru);
  EXPECT_EQ(shard.run_encoded(shard.eviction_of("k3")), "0");
  shard.settle();
  EXPECT_EQ(shard.present("k", 5), 1);
  EXPECT_EQ(shard.read(shard.at(OpCode::exists, "k3")), "1");
  EXPECT_FALSE(shard.evictor().is_behind());  // the unlock must not wait for an eviction
}

TEST_F(ShardedCacheLimits, AnUnsafeRecoveryDoesNotTrustTheSurvivorsLimit) {
  shard.limit(100 * kKeyBytes, EvictionPolicy::allkeys_lru);
  shard.fill("k", 5);
  ASSERT_TRUE(shard.machine().recover_as(model::ShardId(3), nullptr).has_value());
  CacheShard successor(world, model::ShardId(3), true);
  EXPECT_EQ(successor.present("k", 5), 5);
  EXPECT_FALSE(successor.evictor().has_limits());
}

TEST_F(ShardedCacheLimits, ASplitAndAMergeKeepTheLimitAndTheSizes) {
  shard.limit(100 * kKeyBytes, EvictionPolicy::allkeys_lru);
  shard.fill("a", 30);
  shard.fill("z", 20);
  const model::Epoch whole = shard.status().epoch;
  shard.split(model::ShardId(3), "m");
  ASSERT_TRUE(shard.machine().write_out().has_value());
  CacheShard child(world, model::ShardId(3), true);
  EXPECT_EQ(shard.measured(), 30 * kKeyBytes);
  EXPECT_EQ(child.measured(), 20 * kKeyBytes);
  EXPECT_EQ(child.status().share, shard.status().share);
  shard.run(codec::SetCacheLimitStep{kShardedSpace, "", 9, {1, EvictionPolicy::allkeys_lru}, whole}
                .encode());
  EXPECT_EQ(shard.status().version, 1U);  // that share was for other bounds

  child.limit(0, EvictionPolicy::allkeys_lru);  // the left shard has not heard of this yet
  shard.absorb(child);
  EXPECT_FALSE(shard.evictor().has_limits());
  shard.limit(kNoPressure, EvictionPolicy::allkeys_lru);
  EXPECT_EQ(shard.measured(), 50 * kKeyBytes);
}

// Merges the two shards of a keyspace, of which only the smaller one has a new limit.
std::uint64_t share_after_merge(model::ClusterVersion version, std::uint32_t split_slot,
                                std::uint64_t new_share) {
  World world;
  CacheShard left(world, model::ShardId(2), true);
  left.define({.keyspace = kShardedSpace,
               .partition = model::Partition::slots,
               .lower = {},
               .upper = {},
               .epoch = model::Epoch(1)});
  left.raise_version(version);
  left.limit(kKeyBytes, EvictionPolicy::allkeys_lru);
  left.split(model::ShardId(3), codec::slot_begin(split_slot));
  EXPECT_TRUE(left.machine().write_out().has_value());
  CacheShard right(world, model::ShardId(3), true);
  (split_slot < codec::kSlots / 2 ? left : right).limit(new_share, EvictionPolicy::allkeys_lru);
  EXPECT_TRUE(left.machine().write_out().has_value());
  left.absorb(right);
  return left.status().share.bytes;
}

TEST(MergedCacheLimit, CoversTheSlotsOfTheShardThatMissedAChange) {
  constexpr model::ClusterVersion kVersion = model::kClusterVersionCacheShare;
  constexpr std::uint32_t kFewSlots = codec::kSlots / 16;
  for (const std::uint32_t slot : {kFewSlots, codec::kSlots - kFewSlots}) {
    EXPECT_EQ(share_after_merge(kVersion, slot, 1000), 16'000U);
    EXPECT_EQ(share_after_merge(kVersion, slot, 0), 0U);
    // Replicas that run an older release must compute the same share.
    EXPECT_EQ(share_after_merge(model::kClusterVersionCaches, slot, 1000), 2000U);
  }
  EXPECT_EQ(share_after_merge(kVersion, 1, codec::kCacheBytesMax), codec::kCacheBytesMax);
}

TEST_F(ShardedCacheLimits, AStringCannotOutgrowTheShareOfItsShard) {
  shard.raise_version(model::kClusterVersionCacheShare);
  shard.limit(2 * kKeyBytes, EvictionPolicy::allkeys_lru);
  shard.put("k");
  const std::string more(kKeyBytes, 'v');
  EXPECT_EQ(shard.run(shard.at(OpCode::append, "k", more)), "199");
  EXPECT_EQ(shard.run(shard.at(OpCode::append, "k", "v")), "!out_of_memory");
  Operation bit = shard.at(OpCode::set_bit, "k");
  bit.number = std::int64_t{8} * 199;
  EXPECT_EQ(shard.run(bit), "!out_of_memory");
  --bit.number;
  EXPECT_EQ(shard.run(bit), "0");
  shard.settle();
  EXPECT_EQ(shard.read(shard.at(OpCode::string_length, "k")), "199");
}

TEST_F(ShardedCacheLimits, TheTtlThatAKeyKeepsDecidesWhetherALargeWriteIsRefused) {
  shard.raise_version(model::kClusterVersionCacheShare);
  shard.limit(2 * kKeyBytes, EvictionPolicy::volatile_lru);
  shard.put("k", kHourMs);
  const std::string large(2 * kKeyBytes, 'v');
  Operation set = shard.at(OpCode::set, "k", large);
  set.flags = codec::kSetKeepTtl;
  EXPECT_EQ(shard.run(set), "!out_of_memory");
  EXPECT_EQ(shard.run(shard.at(OpCode::set_range, "k", large)), "!out_of_memory");
  set.flags = 0;
  EXPECT_EQ(shard.run(set), "ok");
  shard.settle();
  EXPECT_EQ(shard.read(shard.at(OpCode::string_length, "k")), "200");
}

}  // namespace
}  // namespace ostraka::kv::testing
