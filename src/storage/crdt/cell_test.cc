#include "storage/crdt/cell.h"

#include "base/prng.h"
#include "codec/types/score.h"
#include "storage/crdt/edit.h"
#include "storage/crdt/expiry.h"
#include "storage/crdt/view.h"

#include <gtest/gtest.h>

#include <array>
#include <limits>
#include <string>
#include <vector>

namespace ostraka::crdt {
namespace {

using model::ConflictPolicy;

constexpr std::array kPolicies{ConflictPolicy::merge, ConflictPolicy::last_writer_wins,
                               ConflictPolicy::site_priority, ConflictPolicy::siblings};

Cell merged(Cell one, const Cell& other) {
  merge(one, other);
  return one;
}

struct Site {
  model::LocalSite local;
  Cell cell = {};
  Timestamp intact_since = 1;

  [[nodiscard]] Author at(Timestamp now) const { return {local, now, intact_since}; }
  [[nodiscard]] std::string value() const {
    return value_of(cell, local.policy, Arithmetic::integer).value_or("nil");
  }
  [[nodiscard]] bool conflicts() const {
    return has_conflict(cell, local.policy, Arithmetic::integer);
  }
};

std::array<Site, 3> three_sites(ConflictPolicy policy) {
  return {Site{{"a", policy, 0}}, Site{{"b", policy, 1}}, Site{{"c", policy, 2}}};
}

void exchange(Site& one, Site& other) { one.cell = other.cell = merged(one.cell, other.cell); }

// The clock jumps in both directions.
void edit_at_random(Site& site, const Cell& other, base::Prng& prng) {
  const Author author = site.at(prng.between(1, 50) * 1000);
  const std::int64_t at_ms = prng.between(1, 50);
  const std::uint64_t kind = prng.below(14);
  if (kind < 2) {
    assign(site.cell, author, prng.chance(1, 4) ? "text" : std::to_string(prng.below(3)));
  } else if (kind == 2 && keeps_additions(site.local.policy)) {
    add_integer(site.cell, author, prng.between(-5, 5));
  } else if (kind == 3) {
    remove(site.cell, author);
  } else if (kind == 4) {
    prng.chance(1, 2) ? expire(site.cell, at_ms) : expire_earlier(site.cell, at_ms);
  } else if (kind == 5) {
    set_expiry(site.cell, author, at_ms,
               prng.chance(1, 2) ? TtlKind::extension : TtlKind::with_value);
  } else if (kind == 6) {
    prng.chance(1, 4) ? overwrite_all(site.cell)
                      : resolve(site.cell, site.local.policy, Arithmetic::integer);
  } else if (kind == 7) {
    keep_passed_expiries(site.cell, site.local.policy, at_ms);
    prng.chance(1, 2) ? extend_life(site.cell, author, at_ms) : begin_life(site.cell, author);
  } else if (kind == 8) {
    lapse(site.cell, site.cell, at_ms, Lapsed::earlier_writes);
    lapse_increments(site.cell, other, at_ms);
  } else if (kind < 12) {
    const Cell before = site.cell;
    merge(site.cell, other);
    cancel_kept_expiries(site.cell, before, other, at_ms);
    drop_outlived_ttls(site.cell, before, at_ms);
    revive(site.cell, {before, other, site.cell, at_ms, site.local.policy});
  } else {
    const Cell before = site.cell;
    merge(site.cell, other);
    if (const Write* const ttl = string_expiry_of(site.cell, site.local.policy)) {
      undo_expiry(site.cell, before, *ttl);
    }
  }
}

TEST(Cell, MergeIsAJoinAndEditsOnlyMoveUpwards) {
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    base::Prng prng(seed);
    std::array<Site, 3> sites = three_sites(kPolicies.at(seed % kPolicies.size()));
    std::vector<Cell> seen{Cell()};
    for (int step = 0; step < 60; ++step) {
      Site& site = sites.at(prng.below(sites.size()));
      const Cell before = site.cell;
      edit_at_random(site, seen[prng.below(seen.size())], prng);
      ASSERT_EQ(merged(site.cell, before), site.cell) << "seed " << seed << ", step " << step;
      seen.push_back(site.cell);

      const Cell& a = site.cell;
      const Cell& b = seen[prng.below(seen.size())];
      const Cell& c = seen[prng.below(seen.size())];
      ASSERT_EQ(merged(a, a), a) << seed;
      ASSERT_EQ(merged(a, b), merged(b, a)) << seed;
      ASSERT_EQ(merged(merged(a, b), c), merged(a, merged(b, c))) << seed;
      std::string bytes;
      encode(a, bytes);
      ASSERT_EQ(decode_cell(bytes), a) << seed;
    }
  }
}

TEST(Cell, ASiteSeesItsOwnWriteWhateverTheClocksSay) {
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    base::Prng prng(seed);
    std::array<Site, 3> sites = three_sites(kPolicies.at(seed % kPolicies.size()));
    for (int step = 0; step < 30; ++step) {
      edit_at_random(sites.at(prng.below(3)), Cell(sites.at(prng.below(3)).cell), prng);
      Site site = sites.at(prng.below(3));
      const bool removes = prng.chance(1, 2);
      removes ? remove(site.cell, site.at(1)) : assign(site.cell, site.at(1), "own");
      ASSERT_EQ(site.value(), removes ? "nil" : "own") << seed;
    }
  }
}

TEST(Cell, CountsEveryIncrementOnceInAnyOrderOfMerges) {
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    base::Prng prng(seed);
    std::array<Site, 3> sites = three_sites(ConflictPolicy::merge);
    std::vector<Cell> sent{Cell()};
    std::int64_t sum = 0;
    for (int step = 0; step < 50; ++step) {
      Site& site = sites.at(prng.below(3));
      merge(site.cell, sent[prng.below(sent.size())]);
      const std::int64_t amount = prng.between(-9, 9);
      add_integer(site.cell, site.at(prng.between(1, 9)), amount);
      sum += amount;
      sent.push_back(site.cell);
    }
    exchange(sites[1], sites[2]);
    exchange(sites[0], sites[1]);
    ASSERT_EQ(sites[0].value(), std::to_string(sum)) << seed;
  }
}

TEST(Cell, ThePolicyDecidesBetweenAWriteAndALaterRemoval) {
  for (const auto& [policy, expected] :
       {std::pair(ConflictPolicy::merge, "new"), std::pair(ConflictPolicy::siblings, "new"),
        std::pair(ConflictPolicy::last_writer_wins, "nil"),
        std::pair(ConflictPolicy::site_priority, "new")}) {
    auto [a, b, c] = three_sites(policy);
    assign(a.cell, a.at(1), "old");
    exchange(a, b);
    assign(a.cell, a.at(2), "new");
    remove(b.cell, b.at(3));
    exchange(a, b);
    EXPECT_EQ(a.value(), expected) << model::name_of(policy);
  }
}

TEST(Cell, OnlySiblingsOutliveTheNextWrite) {
  for (const ConflictPolicy policy : {ConflictPolicy::merge, ConflictPolicy::siblings}) {
    auto [a, b, c] = three_sites(policy);
    assign(a.cell, a.at(1), "milk");
    assign(b.cell, b.at(2), "eggs");
    exchange(a, b);
    EXPECT_EQ(b.value(), "eggs");
    EXPECT_TRUE(b.conflicts());
    assign(b.cell, b.at(3), "ham");
    EXPECT_EQ(b.conflicts(), policy == ConflictPolicy::siblings);
    resolve(b.cell, policy, Arithmetic::integer);
    EXPECT_EQ(b.value(), "ham");
    EXPECT_FALSE(b.conflicts());
  }
}

TEST(Cell, ARemovalResetsOnlyTheIncrementsThatItHasSeen) {
  auto [a, b, c] = three_sites(ConflictPolicy::merge);
  add_integer(a.cell, a.at(1), 10);
  exchange(a, b);
  remove(b.cell, b.at(2));
  add_integer(a.cell, a.at(3), 5);
  exchange(a, b);
  EXPECT_EQ(b.value(), "5");
}

TEST(Cell, ACounterStartsAgainAfterOneSiteHasForgottenItsTombstone) {
  auto [a, b, c] = three_sites(ConflictPolicy::merge);
  add_integer(a.cell, a.at(1), 10);
  remove(a.cell, a.at(2));
  exchange(a, b);
  a.cell = {};
  add_integer(a.cell, a.at(3), 1);
  exchange(a, b);
  EXPECT_EQ(b.value(), "1");
}

TEST(Cell, ASiteThatLostIncrementsDoesNotEraseThemElsewhere) {
  auto [a, b, c] = three_sites(ConflictPolicy::merge);
  add_integer(a.cell, a.at(1), 1);
  const Cell recovered = a.cell;
  add_integer(a.cell, a.at(2), 10);
  exchange(a, b);
  a.cell = recovered;
  a.intact_since = 3;
  add_integer(a.cell, a.at(4), 100);
  exchange(a, b);
  EXPECT_EQ(a.value(), "111");
}

TEST(Cell, OppositeInfinitiesGiveAValidScore) {
  auto [a, b, c] = three_sites(ConflictPolicy::merge);
  add_score(a.cell, a.at(1), std::numeric_limits<double>::infinity());
  add_score(b.cell, b.at(1), -std::numeric_limits<double>::infinity());
  exchange(a, b);
  EXPECT_EQ(value_of(a.cell, ConflictPolicy::merge, Arithmetic::score), codec::encode_score(0));
}

}  // namespace
}  // namespace ostraka::crdt
