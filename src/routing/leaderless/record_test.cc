// Property tests on records from random writes and merges: the merge laws, and what must survive.
#include "routing/leaderless/record.h"

#include "base/prng.h"
#include "codec/leaderless/siblings.h"
#include "routing/leaderless/requests/key_commands.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

namespace ostraka::leaderless {
namespace {

using codec::OpCode;
using model::ConflictRule;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using Texts = std::vector<std::string>;

constexpr std::int64_t kNow = 1'000;

struct Copy {
  Actor actor;
  ConflictRule rule = ConflictRule::siblings;
  Record record = {};
  std::int64_t now_ms = kNow;
  HlcTimestamp clock = 1;

  // All values of the result. A failure appears as "-" followed by its detail or number.
  Texts run(codec::Operation operation) {
    operation.key = operation.key.empty() ? "k" : operation.key;
    std::string encoded;
    codec::ResultWriter results(encoded);
    const Dot dot{std::max(clock, record.highest_timestamp() + 1), actor};
    carry_out(operation, {.dot = dot, .now_ms = now_ms, .rule = rule}, record, results);
    Texts texts;
    codec::ResultReader reader(encoded);
    for (codec::ResultValue value; reader.take(value);) {
      const std::string text =
          value.bytes.empty() ? std::to_string(value.integer) : std::string(value.bytes);
      if (value.kind == codec::ValueKind::failure) {
        texts.push_back("-" + text);
      } else if (value.kind == codec::ValueKind::bytes || value.kind == codec::ValueKind::integer) {
        texts.push_back(text);
      }
    }
    return texts;
  }
  Texts get() { return run({.code = OpCode::get}); }
  Texts read() { return run({.code = OpCode::get, .flags = codec::kGetSiblings}); }
  Texts siblings() {
    Texts all = read();
    all.erase(all.begin());
    return all;
  }
  void set(const std::string& value) { run({.code = OpCode::set, .value = value}); }
  Texts put(const std::string& value, const std::string& context) {
    return run(
        {.code = OpCode::set, .flags = codec::kSetInContext, .key2 = context, .value = value});
  }
  Texts add(std::int64_t amount) { return run({.code = OpCode::increment, .number = amount}); }
  Texts remove() { return run({.code = OpCode::remove}); }
  std::size_t hear(const Copy& other) { return merge(record, other.record, rule); }
};

std::vector<Copy> three_replicas(ConflictRule rule) {
  return {{Actor(1), rule}, {Actor(2), rule}, {Actor(3), rule}};
}

// Every state that any replica has had.
std::vector<Record> any_history(base::Prng& prng, ConflictRule rule) {
  std::vector<Copy> replicas = three_replicas(rule);
  std::vector<Record> states(1);
  Texts contexts{""};
  for (int step = 0; step < 30; ++step) {
    Copy& copy = replicas[prng.below(replicas.size())];
    copy.clock = prng.below(40);
    copy.now_ms = kNow + prng.between(0, 10);
    const std::uint64_t kind = prng.below(10);
    if (kind == 0) {
      copy.set(std::to_string(step));
    } else if (kind == 1) {
      copy.put(std::to_string(step), contexts[prng.below(contexts.size())]);
    } else if (kind == 2) {
      copy.add(prng.between(-5, 5));
    } else if (kind == 3) {
      copy.remove();
    } else if (kind == 4) {
      copy.run({.code = OpCode::expire_in, .expiry_ms = prng.between(1, 8)});
    } else if (kind == 5) {
      contexts.push_back(copy.read().front());
    } else if (kind == 6) {
      note_expiry(copy.record, copy.now_ms);
    } else {
      merge(copy.record, states[prng.below(states.size())], rule);
    }
    states.push_back(copy.record);
  }
  return states;
}

RC_GTEST_PROP(LeaderlessRecord, MergeIsCommutativeAssociativeAndIdempotent,
              (std::uint64_t seed, bool has_siblings)) {
  base::Prng prng(seed);
  const ConflictRule rule = has_siblings ? ConflictRule::siblings : ConflictRule::last_writer_wins;
  const std::vector<Record> states = any_history(prng, rule);
  const auto merged = [rule](Record one, const Record& other) {
    merge(one, other, rule);
    return one;
  };
  const Record& a = states[prng.below(states.size())];
  const Record& b = states[prng.below(states.size())];
  const Record& c = states[prng.below(states.size())];
  RC_ASSERT(encode(merged(a, a)) == encode(a));
  RC_ASSERT(encode(merged(a, b)) == encode(merged(b, a)));
  const Record all = merged(merged(a, b), c);
  RC_ASSERT(encode(all) == encode(merged(a, merged(b, c))));
  RC_ASSERT(decode_record(encode(all)).value_or(Record()) == all);
}

// Exactly those values survive that no later write has seen.
RC_GTEST_PROP(LeaderlessRecord, SiblingsAreTheTrulyConcurrentWrites, (std::uint64_t seed)) {
  base::Prng prng(seed);
  std::vector<Copy> replicas = three_replicas(ConflictRule::siblings);
  std::vector<Texts> reads{{""}};
  std::set<std::string> status;
  for (int step = 0; step < 40; ++step) {
    Copy& copy = replicas[prng.below(replicas.size())];
    copy.clock = prng.below(40);
    if (prng.chance(1, 3)) {
      const Texts& read = reads[prng.below(reads.size())];
      copy.put(std::to_string(step), read.front());
      std::ranges::for_each(read, [&status](const std::string& each) { status.erase(each); });
      status.insert(std::to_string(step));
    } else if (prng.chance(1, 2)) {
      reads.push_back(copy.read());
    } else {
      copy.hear(replicas[prng.below(replicas.size())]);
    }
  }
  replicas[0].hear(replicas[1]);
  replicas[0].hear(replicas[2]);
  const Texts left = replicas[0].siblings();
  RC_ASSERT(std::set<std::string>(left.begin(), left.end()) == status);
  RC_ASSERT(replicas[0].record.seen.latest.size() <= replicas.size());
}

RC_GTEST_PROP(LeaderlessRecord, CountersHaveEveryIncrementOnce, (std::uint64_t seed)) {
  base::Prng prng(seed);
  std::vector<Copy> replicas = three_replicas(ConflictRule::last_writer_wins);
  std::int64_t sum = 1;
  replicas[0].add(sum);
  for (int step = 0; step < 40; ++step) {
    const std::int64_t amount = prng.between(-100, 100);
    replicas[prng.below(replicas.size())].add(amount);
    sum += amount;
    replicas[prng.below(replicas.size())].hear(replicas[prng.below(replicas.size())]);
  }
  replicas[0].hear(replicas[1]);
  replicas[0].hear(replicas[2]);
  RC_ASSERT(replicas[0].get() == Texts{std::to_string(sum)});
}

class LeaderlessPair : public ::testing::Test {
 protected:
  Copy a_{Actor(1)};
  Copy b_{Actor(2)};
};

TEST_F(LeaderlessPair, AResetTakesWhatItHasSeenAndNoMore) {
  a_.add(10);
  b_.hear(a_);
  b_.set("100");
  a_.add(1);
  a_.hear(b_);
  EXPECT_THAT(a_.get(), ElementsAre("101"));
  EXPECT_THAT(a_.remove(), ElementsAre("1"));
  EXPECT_EQ(due_of(encode(a_.record)), kDueOfTombstones);
  EXPECT_THAT(a_.add(2), ElementsAre("2"));
}

TEST_F(LeaderlessPair, AValueSurvivesARemovalThatHasNotSeenIt) {
  a_.set("old");
  b_.hear(a_);
  a_.set("new");
  b_.clock = 99;
  b_.remove();
  b_.hear(a_);
  EXPECT_THAT(b_.siblings(), ElementsAre("new"));
}

TEST_F(LeaderlessPair, TheLastWriterWinsByTimestampThenByNodeAndTheLossIsCounted) {
  a_.rule = b_.rule = ConflictRule::last_writer_wins;
  a_.set("a");
  b_.set("b");
  EXPECT_EQ(a_.hear(b_), 1U);
  EXPECT_THAT(a_.siblings(), ElementsAre("b"));
  a_.set("seen");
  EXPECT_EQ(b_.hear(a_), 0U);
  Copy stranger{Actor(3), ConflictRule::last_writer_wins};
  stranger.clock = 99;
  EXPECT_THAT(stranger.remove(), ElementsAre("0"));
  EXPECT_EQ(b_.hear(stranger), 1U);
  EXPECT_THAT(b_.get(), ElementsAre());
}

TEST_F(LeaderlessPair, WhatHasExpiredIsNotBroughtBackByTheNextWrite) {
  a_.add(5);
  a_.run({.code = OpCode::expire_in, .expiry_ms = 10});
  a_.add(1);
  EXPECT_EQ(due_of(encode(a_.record)), kNow + 10);
  b_.hear(a_);
  a_.now_ms = b_.now_ms = kNow + 11;
  EXPECT_THAT(a_.add(1), ElementsAre("1"));
  b_.put("7", "");
  a_.hear(b_);
  EXPECT_THAT(a_.get(), ElementsAre("8"));
  EXPECT_THAT(a_.run({.code = OpCode::expiry_of}), ElementsAre("-1"));
}

TEST_F(LeaderlessPair, BlindWritesAreRefusedBeforeTheyExplode) {
  for (int i = 0; i < 1000; ++i) {
    EXPECT_EQ(a_.put("v", "").empty(), i < static_cast<int>(kSiblingsMax));
    b_.set("plain");
  }
  EXPECT_EQ(b_.siblings().size(), 1U);
  EXPECT_THAT(a_.put("one", a_.read().front()), ElementsAre());
  EXPECT_THAT(a_.siblings(), ElementsAre("one"));
}

TEST_F(LeaderlessPair, AContextIsOfOneKey) {
  a_.set("v");
  const std::string context = a_.read().front();
  const std::string other =
      a_.run({.code = OpCode::get, .flags = codec::kGetSiblings, .key = "other"}).front();
  for (const std::string& wrong : {other, context + "0", "zz" + context, std::string("00")}) {
    EXPECT_THAT(a_.put("w", wrong), ElementsAre(HasSubstr("no context")));
  }
  EXPECT_THAT(a_.siblings(), ElementsAre("v"));
}

TEST_F(LeaderlessPair, ForgottenActorsStayReplacedAndStayForgotten) {
  a_.set("first");
  b_.hear(a_);
  for (std::uint64_t actor = 10; actor < 210; ++actor) {
    a_.actor = Actor(actor);
    a_.set("last");
  }
  EXPECT_FALSE(floor_for(a_.record.seen, 0).has_value());
  const Record crowded = a_.record;
  a_.record.seen.raise_floor(floor_for(a_.record.seen, 1'000).value_or(0));
  EXPECT_EQ(a_.record.seen.latest.size(), 8U);
  b_.hear(a_);
  merge(b_.record, crowded, b_.rule);
  EXPECT_EQ(b_.record, a_.record);
}

}  // namespace
}  // namespace ostraka::leaderless
