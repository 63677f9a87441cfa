// Tests of the YCSB mixes, range scans, slot routing and WAITAOF, without sockets.
#include "cli/bench/wire/codec.h"
#include "cli/bench/workload/option_check.h"
#include "cli/bench/workload/range_scans.h"
#include "cli/bench/workload/request_mix.h"
#include "cli/bench/workload/slot_table.h"
#include "codec/cluster/position.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace ostraka::bench::internal {
namespace {

constexpr int kDraws = 20'000;

LoadOptions ycsb_options(YcsbWorkload workload) {
  LoadOptions options;
  options.endpoints = {"host:1"};
  options.keys = 1000;
  options.ycsb = workload;
  return options;
}

std::vector<Answer> answers_to(Codec& codec, base::ByteView replies) {
  std::vector<Answer> answers;
  std::string out;
  EXPECT_EQ(codec.parse(replies, answers, out), replies.size());
  return answers;
}

TEST(RequestMix, HasTheSharesOfTheCoreWorkloads) {
  using enum RequestKind;
  for (const auto& [workload, often, share, otherwise] :
       {std::tuple{YcsbWorkload::a, read, 0.5, update},
        {YcsbWorkload::b, read, 0.95, update},
        {YcsbWorkload::c, read, 1.0, update},
        {YcsbWorkload::d, read, 0.95, insert},
        {YcsbWorkload::e, scan, 0.95, insert},
        {YcsbWorkload::f, read, 0.5, read_modify_write}}) {
    RequestMix mix(ycsb_options(workload));
    std::map<RequestKind, int> kinds;
    for (int i = 0; i < kDraws; ++i) {
      ++kinds[mix.next().kind];
    }
    EXPECT_NEAR(kinds[often], share * kDraws, 0.02 * kDraws);
    EXPECT_EQ(kinds[often] + kinds[otherwise], kDraws);
  }
}

TEST(RequestMix, ScansHaveEveryLengthAndZipfianStarts) {
  RequestMix mix(ycsb_options(YcsbWorkload::e));
  std::set<std::uint32_t> lengths;
  std::map<std::uint64_t, int> starts;
  int most = 0;
  for (int i = 0; i < kDraws; ++i) {
    if (const Request request = mix.next(); request.kind == RequestKind::scan) {
      lengths.insert(request.scan_length);
      most = std::max(most, ++starts[request.key]);
    }
  }
  EXPECT_EQ(lengths.size(), 100U);
  EXPECT_EQ(*lengths.begin(), 1U);
  EXPECT_GT(most, kDraws / 10);
}

TEST(RequestMix, ReadsPreferTheLatestKeyAndNeverAnUnacknowledgedKey) {
  RequestMix mix(ycsb_options(YcsbWorkload::d));
  std::map<std::uint64_t, int> reads;
  for (int i = 0; i < kDraws; ++i) {
    const Request request = mix.next();
    if (request.kind == RequestKind::read) {
      ++reads[request.key];
    } else if (request.key != 1002) {
      mix.insert_ended(request.key, /*again=*/false);
    }
  }
  EXPECT_EQ(reads.rbegin()->first, 1001U);
  EXPECT_GT(reads[1001], kDraws / 10);
}

TEST(RandomValues, DifferInEveryPart) {
  base::Prng prng(1);
  std::string first(21, 'v');
  std::string second = first;
  fill_randomly(first, prng);
  fill_randomly(second, prng);
  for (const std::size_t at : {0U, 8U, 16U}) {
    EXPECT_NE(first.substr(at, 8), second.substr(at, 8));
  }
}

TEST(RangeScan, ContinuesAtTheNextBoundUntilItHasEnough) {
  const auto codec = make_redis_codec({});
  RangeScan scan;
  std::string out;
  const auto next_command = [&](const std::string& reply) {
    out.clear();
    const bool continues = scan.advance(answers_to(*codec, reply).at(0), *codec, out);
    EXPECT_EQ(continues, !out.empty());
    return out;
  };
  const auto range = [](const std::string& bound, const std::string& limit) {
    return "*6\r\n$13\r\nOSTRAKA.RANGE\r\n$2\r\n" + bound +
           "\r\n$1\r\n+\r\n$10\r\nWITHVALUES\r\n$5\r\nLIMIT\r\n$1\r\n" + limit + "\r\n";
  };
  const std::string one_key = "*1\r\n*3\r\n$1\r\na\r\n$6\r\nstring\r\n$1\r\nv\r\n";
  scan.start(0, "a", 2, *codec, out);
  EXPECT_EQ(out, range("[a", "2"));
  EXPECT_EQ(next_command("*2\r\n$2\r\n[b\r\n" + one_key), range("[b", "1"));
  EXPECT_EQ(next_command("*2\r\n$2\r\n[c\r\n*0\r\n"), range("[c", "1"));
  EXPECT_EQ(next_command("*2\r\n$2\r\n[d\r\n" + one_key), "");
  scan.start(0, "z", 2, *codec, out);
  EXPECT_EQ(next_command("*2\r\n$-1\r\n" + one_key), "");  // the end of the database
}

TEST(WaitAof, TheWritesOfABatchAreAnsweredByOneConfirmation) {
  LoadOptions options;
  options.wait_aof = 2;
  options.clients = 1;
  const auto codec = make_redis_codec(options);
  std::string out;
  codec->encode_write(4, "k", "v", out);
  codec->encode_read(5, "k", out);
  codec->encode_write(6, "k", "v", out);
  codec->end_batch(out);
  std::vector<Answer> answers;
  const auto sent_after = [&](base::ByteView replies) {
    answers.clear();
    out.clear();
    EXPECT_EQ(codec->parse(replies, answers, out), replies.size());
    return out;
  };
  const std::string wait = "*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n$1\r\n2\r\n$2\r\n10\r\n";
  EXPECT_EQ(sent_after("+OK\r\n$1\r\nv\r\n"), "");
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers[0].slot, 5U);
  for (const char* reply : {"+OK\r\n", "*2\r\n:1\r\n:1\r\n", "*2\r\n:0\r\n:2\r\n"}) {
    EXPECT_EQ(sent_after(reply), wait);
    EXPECT_TRUE(answers.empty());
  }
  EXPECT_EQ(sent_after("*2\r\n:1\r\n:2\r\n"), "");
  ASSERT_EQ(answers.size(), 2U);
  EXPECT_EQ(answers[1].slot, 6U);
  EXPECT_EQ(answers[1].kind, AnswerKind::ok);

  codec->encode_write(7, "k", "v", out);
  codec->end_batch(out);
  EXPECT_EQ(answers_to(*codec, "+OK\r\n-ERR unknown command\r\n").at(0).kind, AnswerKind::error);
}

TEST(WaitAof, AmongManyClientsItIsSentWithTheWritesAndConfirmsOnlyThose) {
  LoadOptions options;
  options.wait_aof = 1;
  const auto codec = make_redis_codec(options);
  for (const std::uint32_t slot : {4U, 5U}) {
    std::string out;
    codec->encode_write(slot, "k", "v", out);
    codec->end_batch(out);
    EXPECT_TRUE(out.contains("WAITAOF"));
  }
  EXPECT_TRUE(answers_to(*codec, "+OK\r\n*2\r\n:1\r\n:0\r\n+OK\r\n").empty());
  for (const std::uint32_t slot : {5U, 4U}) {  // the first write's WAITAOF was repeated
    const std::vector<Answer> answers = answers_to(*codec, "*2\r\n:1\r\n:1\r\n");
    ASSERT_EQ(answers.size(), 1U);
    EXPECT_EQ(answers[0].slot, slot);
  }
}

TEST(SlotTable, LearnsRangesFromFewRedirects) {
  SlotTable table({"h:0", "h:1", "h:2"});
  int redirects = 0;
  for (int i = 0; i < kDraws; ++i) {
    const std::string key = std::to_string(i);
    const std::uint32_t slot = codec::slot_of(key);
    const std::uint32_t owner = slot * 3 / codec::kSlots;
    if (table.endpoint_of(key) != owner) {
      ++redirects;
      EXPECT_EQ(table.follow("-MOVED " + std::to_string(slot) + " h:" + std::to_string(owner)),
                owner);
    }
  }
  EXPECT_LT(redirects, 100);
}

TEST(SlotTable, FollowsOnlyAValidRedirectToAKnownEndpoint) {
  SlotTable table({"h:0"});
  for (const char* error : {"-ERR", "-MOVED ", "-MOVED 1", "-MOVED 16384 h:0", "-MOVED 1 h:9"}) {
    EXPECT_EQ(table.follow(error), std::nullopt) << error;
  }
}

TEST(OptionCheck, RefusesWhatAWorkloadWouldIgnore) {
  const LoadOptions good = ycsb_options(YcsbWorkload::e);
  EXPECT_TRUE(check_options(good).has_value());
  std::vector<LoadOptions> bad(4, good);
  bad[0].read_ratio = 0.5;
  bad[1].protocol = WireProtocol::etcd;
  bad[2].routes_by_slot = true;
  bad[3].ycsb.reset();
  bad[3].wait_aof = 1;
  bad[3].command = {"PING"};
  for (const LoadOptions& options : bad) {
    EXPECT_FALSE(check_options(options).has_value());
  }
}

}  // namespace
}  // namespace ostraka::bench::internal
