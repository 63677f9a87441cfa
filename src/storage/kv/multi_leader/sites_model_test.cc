// Shards of several sites make random writes and exchange their logs with random delays.
#include "base/prng.h"
#include "codec/multi_leader/steps.h"
#include "codec/types/collection.h"
#include "codec/types/score.h"
#include "storage/kv/change_log/change_log_world_test.h"
#include "storage/kv/multi_leader/admission.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv::testing::changes {
namespace {

using codec::DataType;
using model::ConflictPolicy;
using ScanMode = codec::ScanCellsStep::Mode;

constexpr std::array<base::ByteView, 3> kSiteKeys{"k1", "k2", "k3"};

std::string list_of(std::initializer_list<base::ByteView> items) {
  std::string list;
  for (const base::ByteView item : items) {
    codec::append_item(list, item);
  }
  return list;
}

// One shard that holds a whole site. An empty name gives an ordinary keyspace.
class SiteShard {
 public:
  SiteShard(std::string name, ConflictPolicy policy, std::uint8_t rank,
            model::ClusterVersion version = model::kClusterVersionNewest,
            std::int64_t created_ms = 0)
      : name_(std::move(name)) {
    shard->define({.keyspace = kInPieces,
                   .partition = model::Partition::slots,
                   .lower = {},
                   .upper = {},
                   .site = {name_, policy, rank, 3600, created_ms}});
    shard->raise_version(version);
  }

  std::string run(Operation operation) {
    operation.keyspace = kInPieces;
    return shard->run(operation);
  }

  // Merges the source's log up to now, one cell at a time.
  bool pull_from(SiteShard& source) {
    const Log log{*source.shard};
    const Timestamp until = log.status().now;
    log.close(until);
    const Timestamp after =
        cursors_.try_emplace(source.name_, log.status().complete_after).first->second;
    cursors_[source.name_] = until;
    std::string storage;
    const codec::ReadChangesStep read{.keyspace = kInPieces,
                                      .after = ChangeRowId::end_of(after),
                                      .until = until,
                                      .rows = codec::LogRowKind::cells};
    const std::string results = results_of(*source.shard, {read.encode(storage)});
    const codec::ChangePage page = codec::read_change_page(results).value();
    for (const codec::ChangeRow& row : page.rows) {
      merge(row.changes, source.name_);
    }
    return !page.rows.empty();
  }

  void merge(base::ByteView cells, const std::string& source) {
    const std::vector<codec::NamedCell> decoded = codec::decode_cells(cells).value();
    for (const codec::NamedCell& cell : decoded) {
      std::string one;
      codec::append_cell(one, {.name = cell.name, .state = cell.state});
      ASSERT_TRUE(
          run(codec::MergeCellsStep{kInPieces, cell.key, source, one}.encode()).starts_with("["));
    }
  }

  codec::CellPage scan(ScanMode mode) {
    const codec::ScanCellsStep step{.keyspace = kInPieces, .mode = mode, .horizon = kEndOfTime};
    return codec::read_cell_page(results_of(*shard, {step.encode()})).value();
  }

  void collect() {
    const codec::CellPage page = scan(ScanMode::garbage);
    const std::vector<codec::NamedCell> cells = codec::decode_cells(page.cells).value();
    for (const codec::NamedCell& cell : cells) {
      const std::string names = list_of({cell.name});
      run(codec::CollectCellsStep{kInPieces, cell.key, kEndOfTime, names}.encode());
    }
  }

  void remove_expired_keys() {
    for (const base::ByteView key : kSiteKeys) {
      run({.code = OpCode::remove_expired, .key = key});
    }
  }

  // Everything that clients can read.
  std::string contents() {
    shard->advance_time(0);
    std::string text = shard->read({.code = OpCode::count, .keyspace = kInPieces});
    for (const base::ByteView key : kSiteKeys) {
      for (const OpCode code : {OpCode::get, OpCode::expiry_of}) {
        text += " " + shard->read({.code = code, .keyspace = kInPieces, .key = key});
      }
      for (const DataType type : {DataType::hash, DataType::set, DataType::sorted_set}) {
        text += " " + shard->read({.code = OpCode::element_get,
                                   .keyspace = kInPieces,
                                   .flags = codec::flags_for(type),
                                   .key = key,
                                   .value = list_of({"0", "1", "2"})});
      }
      text += "\n";
    }
    return text;
  }

  World world;
  std::unique_ptr<Replica> shard = mvcc::open_shard(world, 2);

 private:
  static constexpr Timestamp kEndOfTime = Timestamp{1} << 60;

  std::string name_;
  std::map<std::string, Timestamp> cursors_;
};

// The views point into `storage`.
Operation draw_write(base::Prng& prng, std::deque<std::string>& storage) {
  const auto keep = [&storage](std::string text) {
    return base::ByteView(storage.emplace_back(std::move(text)));
  };
  const base::ByteView key = kSiteKeys.at(prng.below(kSiteKeys.size()));
  const base::ByteView other = kSiteKeys.at(prng.below(kSiteKeys.size()));
  const base::ByteView name = keep(std::to_string(prng.below(3)));
  const base::ByteView value = keep(prng.chance(1, 5) ? "text" : std::to_string(prng.below(100)));
  const base::ByteView scored =
      keep(list_of({codec::encode_score(static_cast<double>(prng.below(9))), name}));
  const std::int64_t ttl = prng.between(1, 400);
  const std::uint32_t hash = codec::flags_for(DataType::hash);
  const std::uint32_t set = codec::flags_for(DataType::set);
  const std::uint32_t sorted = codec::flags_for(DataType::sorted_set);
  const std::vector<Operation> writes{
      {.code = OpCode::set, .key = key, .value = value},
      {.code = OpCode::set, .flags = codec::kSetKeepTtl, .key = key, .value = value},
      {.code = OpCode::set_for, .expiry_ms = ttl, .key = key, .value = value},
      {.code = OpCode::increment, .number = prng.between(-3, 3), .key = key},
      {.code = OpCode::append, .key = key, .value = name},
      {.code = OpCode::set_range, .number = 2000, .key = key, .value = name},
      {.code = OpCode::remove, .key = key},
      {.code = OpCode::get_remove, .key = key},
      {.code = OpCode::expire_in, .expiry_ms = ttl, .key = key},
      {.code = OpCode::expire_in, .expiry_ms = ttl - 100, .key = key},
      {.code = OpCode::persist, .key = key},
      {.code = OpCode::rename, .key = key, .key2 = other},
      {.code = OpCode::copy, .flags = codec::kCopyReplace, .key = key, .key2 = other},
      {.code = OpCode::element_put,
       .flags = hash,
       .key = key,
       .value = keep(list_of({name, value}))},
      {.code = OpCode::hash_increment, .number = 2, .key = key, .key2 = name},
      {.code = OpCode::element_remove, .flags = hash, .key = key, .value = keep(list_of({name}))},
      {.code = OpCode::element_put, .flags = set, .key = key, .value = keep(list_of({name}))},
      {.code = OpCode::element_remove, .flags = set, .key = key, .value = keep(list_of({name}))},
      {.code = OpCode::set_move, .flags = set, .key = key, .key2 = other, .value = name},
      {.code = OpCode::set_store,
       .flags = set | codec::kCombineUnion,
       .key = key,
       .value = keep(list_of({key, other}))},
      {.code = OpCode::sorted_put, .flags = sorted, .key = key, .value = scored},
      {.code = OpCode::sorted_put,
       .flags = sorted | codec::kScoreIncrement,
       .key = key,
       .value = scored},
      {.code = OpCode::sorted_take,
       .flags = sorted,
       .number = 1,
       .key = key,
       .value = keep(list_of({other}))}};
  return writes[prng.below(writes.size())];
}

class SitesModel : public ::testing::TestWithParam<ConflictPolicy> {
 protected:
  void begin(model::ClusterVersion of_last_site = model::kClusterVersionNewest) {
    sites_.clear();
    for (const char* name : {"a", "b", "c"}) {
      sites_.emplace_back(name, GetParam(), static_cast<std::uint8_t>(sites_.size()),
                          sites_.size() == 2 ? of_last_site : model::kClusterVersionNewest);
    }
  }

  void pass(std::int64_t ms) {
    for (SiteShard& site : sites_) {
      site.shard->now_ms += ms;
    }
  }

  void exchange_all() {
    for (int round = 0;; ++round) {
      ASSERT_LT(round, 20) << "the sites keep changing each other";
      bool has_changed = false;
      for (SiteShard& site : sites_) {
        site.remove_expired_keys();
        for (SiteShard& source : sites_) {
          has_changed = (&site != &source && site.pull_from(source)) || has_changed;
        }
      }
      if (!has_changed) {
        return;
      }
    }
  }

  // A new site that gets only the cells must derive the same keys from them.
  void expect_equal_sites() {
    SiteShard copy("d", GetParam(), 3, model::kClusterVersionNewest, sites_[0].shard->now_ms);
    copy.shard->now_ms = sites_[0].shard->now_ms;
    copy.merge(sites_[0].scan(ScanMode::copy).cells, "a");
    for (SiteShard& site : sites_) {
      ASSERT_EQ(site.contents(), copy.contents());
      ASSERT_EQ(site.scan(ScanMode::garbage).conflicted_keys,
                copy.scan(ScanMode::garbage).conflicted_keys);
    }
  }

  void write_and_pull(base::Prng& prng) {
    for (int step = 0; step < 40; ++step) {
      SiteShard& site = sites_[prng.below(sites_.size())];
      SiteShard& other = sites_[prng.below(sites_.size())];
      std::deque<std::string> storage;
      site.run(draw_write(prng, storage));
      if (prng.chance(1, 6)) {
        site.run({.code = OpCode::resolve_conflicts, .key = kSiteKeys.at(prng.below(3))});
      }
      if (&site != &other && prng.chance(1, 2)) {
        site.pull_from(other);
      }
      pass(prng.between(0, 40));
    }
  }

  std::deque<SiteShard> sites_;
};

TEST_P(SitesModel, SitesConvergeAndMayCollectTombstonesAtDifferentTimes) {
  for (std::uint64_t seed = 0; seed < 12 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    base::Prng prng(seed);
    begin(seed % 3 == 2 ? model::kClusterVersionMultiLeader : model::kClusterVersionNewest);
    for (int round = 0; round < 3; ++round) {
      write_and_pull(prng);
      exchange_all();
      expect_equal_sites();
      const std::string before = sites_[0].contents();
      SiteShard& collecting = sites_[prng.below(sites_.size())];
      collecting.collect();
      ASSERT_EQ(collecting.contents(), before);
    }
    for (const base::ByteView key : kSiteKeys) {
      exchange_all();
      sites_[0].run({.code = OpCode::remove, .key = key});
    }
    for (int sweep = 0; sweep < 2; ++sweep) {
      exchange_all();
      pass(1);
      std::ranges::for_each(sites_, &SiteShard::collect);
    }
    for (SiteShard& site : sites_) {
      EXPECT_EQ(site.scan(ScanMode::copy).cells, "");
      EXPECT_EQ(site.scan(ScanMode::garbage).tombstones, 0U);
      EXPECT_EQ(site.scan(ScanMode::garbage).conflicted_keys, 0U);
    }
  }
}

TEST_P(SitesModel, SitesThatTakeTurnsBehaveLikeAnOrdinaryKeyspace) {
  for (std::uint64_t seed = 0; seed < 4 && !HasFailure(); ++seed) {
    base::Prng prng(seed);
    begin();
    SiteShard ordinary("", GetParam(), 0);
    for (int step = 0; step < 100; ++step) {
      std::deque<std::string> storage;
      const Operation write = draw_write(prng, storage);
      SCOPED_TRACE(::testing::Message() << "seed " << seed << ", step " << step << ", operation "
                                        << static_cast<int>(write.code));
      ASSERT_EQ(sites_[prng.below(sites_.size())].run(write), ordinary.run(write));
      exchange_all();
      ASSERT_EQ(sites_[prng.below(sites_.size())].contents(), ordinary.contents());
      pass(prng.between(1, 40));
      ordinary.shard->now_ms = sites_[0].shard->now_ms;
    }
  }
}

TEST_P(SitesModel, SitesWithDifferentClocksFallSilentAndConverge) {
  for (std::uint64_t seed = 0; seed < 12 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    base::Prng prng(seed);
    begin(seed % 3 == 2 ? model::kClusterVersionMultiLeader : model::kClusterVersionNewest);
    const std::int64_t ahead_ms = seed % 2 == 0 ? 150 : 5000;
    sites_[2].shard->now_ms += ahead_ms;
    for (int round = 0; round < 2; ++round) {
      write_and_pull(prng);
      exchange_all();
    }
    pass(ahead_ms + 400);
    // A string that a collection hides expires only at the next merge of its key.
    sites_[0].merge(sites_[0].scan(ScanMode::copy).cells, "a");
    exchange_all();
    expect_equal_sites();
  }
}

// Sites that agree can still be wrong. Site a keeps a string, a counter and a hash alive, while the
// others hear of it late. Site c may also have a wrong clock, or the previous cluster version.
TEST_P(SitesModel, AKeyThatNobodyDeletedAndThatNeverLapsedExistsWhole) {
  for (std::uint64_t seed = 0; seed < 8 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    base::Prng prng(seed);
    begin(seed % 2 == 0 ? model::kClusterVersionNewest : model::kClusterVersionMultiLeader);
    sites_[2].shard->now_ms += seed % 4 < 2 ? 0 : 7'200'000;
    SiteShard intended("", GetParam(), 0);
    const auto write = [&](const Operation& operation) {
      intended.shard->now_ms = sites_[0].shard->now_ms;
      EXPECT_EQ(sites_[0].run(operation), intended.run(operation));
    };
    write({.code = OpCode::set_for, .expiry_ms = 100, .key = "k1", .value = "text"});
    for (int step = 0; step < 30; ++step) {
      const std::string field = std::to_string(step / 10);
      write({.code = OpCode::increment, .number = 1, .key = "k2"});
      write({.code = OpCode::hash_increment, .number = 1, .key = "k3", .key2 = field});
      for (const base::ByteView key : kSiteKeys) {
        write({.code = OpCode::expire_in, .expiry_ms = 100, .key = key});
      }
      const std::size_t site = prng.below(3);
      sites_[site].remove_expired_keys();
      sites_[site].pull_from(sites_[(site + 1 + prng.below(2)) % 3]);
      ASSERT_EQ(sites_[0].contents(), intended.contents()) << "step " << step;
      pass(prng.between(1, 90));
    }
    exchange_all();
    for (const base::ByteView key : kSiteKeys) {
      write({.code = OpCode::persist, .key = key});
    }
    exchange_all();
    for (SiteShard& site : sites_) {
      EXPECT_EQ(site.contents(), intended.contents());
    }
  }
}

TEST_P(SitesModel, ReplayingTheLogGivesTheSameState) {
  base::Prng prng(1);
  begin();
  write_and_pull(prng);
  SiteShard& site = sites_[0];
  const std::uint64_t hash = site.shard->hash();
  site.shard->stop();
  site.world.crash();
  site.shard->restart(7);
  EXPECT_EQ(site.shard->hash(), hash);
}

INSTANTIATE_TEST_SUITE_P(Policies, SitesModel,
                         ::testing::Values(ConflictPolicy::merge, ConflictPolicy::last_writer_wins,
                                           ConflictPolicy::site_priority,
                                           ConflictPolicy::siblings));

// Site b's clock is behind, so the key's second life starts before the end of its first life.
TEST(SiteShard, ANewSiteDoesNotReviveTheMembersOfAPreviousLife) {
  SiteShard ahead("a", ConflictPolicy::merge, 0);
  SiteShard behind("b", ConflictPolicy::merge, 1);
  const auto create = [](SiteShard& site, base::ByteView field, std::int64_t ttl_ms) {
    site.run({.code = OpCode::hash_increment, .number = 1, .key = "k1", .key2 = field});
    site.run({.code = OpCode::expire_in, .expiry_ms = ttl_ms, .key = "k1"});
  };
  create(ahead, "0", 100);
  ahead.shard->now_ms += 110;
  ahead.remove_expired_keys();
  ahead.run({.code = OpCode::set, .key = "k1", .value = "text"});
  ahead.run({.code = OpCode::remove, .key = "k1"});
  behind.shard->now_ms += 90;
  behind.merge(ahead.scan(ScanMode::copy).cells, "a");
  create(behind, "1", 60'000);
  behind.shard->now_ms += 5000;

  SiteShard added("c", ConflictPolicy::merge, 2, model::kClusterVersionNewest,
                  behind.shard->now_ms);
  added.shard->now_ms = behind.shard->now_ms;
  added.merge(behind.scan(ScanMode::copy).cells, "b");
  EXPECT_EQ(added.contents(), behind.contents());
}

// A Redis replica or an incremental backup would otherwise miss every change.
TEST(SiteShard, HasNoChangeStreamUntilItIsEnabled) {
  SiteShard site("a", ConflictPolicy::merge, 0);
  const Log log{*site.shard};
  site.run({.code = OpCode::set, .key = "k1", .value = "text"});
  const Timestamp written = log.status().now;
  log.close(written);
  EXPECT_EQ(log.status().retention_ms, 0);
  EXPECT_EQ(text_of(log.read(ChangeRowId::end_of(written - 1), written)), "!no_change_stream");
  log.retain(60'000);
  EXPECT_EQ(text_of(log.read(ChangeRowId::end_of(written - 1), written)), "!cursor_too_old");
}

TEST(SiteShard, TrimsWhatAllSitesHaveUnlessAStreamRetainsIt) {
  for (const std::int64_t retention_ms : {0, 60'000}) {
    SiteShard site("a", ConflictPolicy::merge, 0);
    const Log log{*site.shard};
    log.retain(retention_ms);
    site.run({.code = OpCode::set, .key = "k1", .value = "text"});
    const Timestamp written = log.status().now;
    site.shard->now_ms += 1000;
    site.run(codec::TrimCellLogStep{kInPieces, {}, written}.encode());
    ASSERT_TRUE(site.shard->machine().write_out().has_value());
    EXPECT_EQ(stored_change_rows(site.world), retention_ms == 0 ? 0U : 2U);
  }
}

TEST(SiteShard, RefusesDamagedCellsWithoutAnEffect) {
  SiteShard site("a", ConflictPolicy::merge, 0);
  site.run({.code = OpCode::set, .key = "k1", .value = "text"});
  const std::string cells = site.scan(ScanMode::copy).cells;
  const base::ByteView state = codec::decode_cells(cells).value().at(0).state;
  const std::string before = site.contents();
  // Cut short; a list; a score that is text.
  for (const codec::NamedCell& cell : {codec::NamedCell{.state = state.substr(1)},
                                       codec::NamedCell{.name = "\x04m", .state = state},
                                       codec::NamedCell{.name = "\x03m", .state = state}}) {
    std::string sent;
    codec::append_cell(sent, cell);
    EXPECT_TRUE(
        site.run(codec::MergeCellsStep{kInPieces, "k2", "b", sent}.encode()).starts_with("!"));
  }
  EXPECT_EQ(site.contents(), before);
}

TEST(SiteShard, RefusesToGrowACollectionBeyondTheLimit) {
  SiteShard site("a", ConflictPolicy::merge, 0);
  std::string members;
  for (std::uint64_t i = 0; i <= kMultiLeaderMembersMax; ++i) {
    codec::append_item(members, std::to_string(i));
  }
  EXPECT_TRUE(site.run({.code = OpCode::element_put,
                        .flags = codec::flags_for(DataType::set),
                        .key = "k1",
                        .value = members})
                  .starts_with("!"));
  EXPECT_EQ(site.scan(ScanMode::copy).cells, "");
}

}  // namespace
}  // namespace ostraka::kv::testing::changes
