// OSTRAKA.SCAN on an unsharded database: replies, permissions and wrong input.
// node/tests/txn/parallel_scans_test.cc has the tests with shards, other kinds and faults.
#include "codec/cluster/migration_fence.h"
#include "codec/scan/scan_page.h"
#include "codec/scan/scan_token.h"
#include "gateway/resp/testing/test_world.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using ::testing::AllOf;
using ::testing::Each;
using ::testing::Ge;
using ::testing::HasSubstr;
using ::testing::Le;
using ::testing::Not;
using ::testing::SizeIs;
using ::testing::StartsWith;

class ScanStepCall final : public router::Call {
 public:
  void complete(const base::Result<base::ByteView>& answer) override {
    results = answer.value_or("");
  }
  std::string results;
};

class ParallelScan : public ::testing::Test {
 protected:
  std::string plan_one(const std::string& more = {}) {
    const std::string reply = client_->command("OSTRAKA.SCAN PLAN 1" + more);
    const std::size_t begin = reply.find(codec::kScanTokenPrefix);
    EXPECT_NE(begin, std::string::npos) << reply;
    return begin == std::string::npos ? "none" : reply.substr(begin, reply.size() - begin - 2);
  }
  std::string read(const std::string& token, const std::string& rest = "0") {
    return client_->command("OSTRAKA.SCAN READ " + token + " " + rest);
  }
  std::string read(const codec::ScanToken& token) { return read(codec::encode_scan_token(token)); }
  void add_many(const std::string& command, const std::string& prefix, int count) {
    std::vector<std::string> words = testing::split(command);
    for (int i = 0; i < count; ++i) {
      words.push_back(prefix + std::to_string(i));
    }
    ASSERT_THAT(client_->command(words), Not(StartsWith("-")));
  }

  Options options_;
  testing::World world_{options_};
  std::unique_ptr<testing::Client> client_ = world_.connect();
};

TEST_F(ParallelScan, ReturnsTheTypeExpiryAndValueAsOfThePlan) {
  client_->command("SET k v PXAT 1700000001000");
  client_->command("SET gone v PXAT 1700000000001");
  world_.router.now_ms += 1;
  const std::string token = plan_one();
  world_.router.advance(2000);
  client_->command("SET later v");
  EXPECT_EQ(read(token),
            "*2\r\n$1\r\n0\r\n*1\r\n*7\r\n$1\r\nk\r\n$6\r\nstring\r\n:1700000001000\r\n"
            ":0\r\n:0\r\n$1\r\nv\r\n*0\r\n");
}

TEST_F(ParallelScan, ReturnsTheTtlsOfFieldsAndOmitsExpiredFields) {
  client_->command("HSET h a 1 b 2 c 3");
  client_->command("HPEXPIREAT h 1700000000001 FIELDS 1 a");
  client_->command("HPEXPIREAT h 1700000009000 FIELDS 1 b");
  world_.router.now_ms += 1;
  EXPECT_THAT(read(plan_one()),
              HasSubstr("*4\r\n$1\r\nb\r\n$1\r\n2\r\n$1\r\nc\r\n$1\r\n3\r\n"
                        "*2\r\n$19\r\nfield_expires_at_ms\r\n*2\r\n$1\r\nb\r\n:1700000009000\r\n"));
}

TEST_F(ParallelScan, RejectsWrongArguments) {
  const std::string token = plan_one();
  const std::string read = "READ " + token;
  const std::vector<std::pair<std::string, std::string>> cases{
      {"PLAN 0", "from 1 to 1024"},
      {"PLAN 1025", "from 1 to 1024"},
      {"PLAN x", "from 1 to 1024"},
      {"PLAN 1 LEASE 0", "from 1 to 86400000"},
      {"PLAN 1 LEASE", "syntax"},
      {"PLAN 1 COUNT 1", "syntax"},
      {"OTHER " + token + " 0", "syntax"},
      {read, "syntax"},
      {read + "0 0", "invalid token"},
      {"READ x 0", "invalid token"},
      {read + " 1", "invalid cursor"},
      {read + " 0 COUNT 0", "from 1 to 1000"},
      {"RENEW " + token + " -1", "from 0 to 86400000"},
      {"RENEW " + token + " 1 1", "syntax"}};
  for (const auto& [arguments, error] : cases) {
    EXPECT_THAT(client_->command("OSTRAKA.SCAN " + arguments),
                AllOf(StartsWith("-ERR"), HasSubstr(error)))
        << arguments;
  }
  EXPECT_THAT(client_->ask("MULTI\r\nOSTRAKA.SCAN PLAN 1\r\nDISCARD\r\n"),
              StartsWith("+OK\r\n-ERR"));
  world_.info.version = model::ClusterVersion(3);
  EXPECT_THAT(client_->command("OSTRAKA.SCAN PLAN 1"), HasSubstr("cluster version 4"));
  EXPECT_THAT(client_->command("OSTRAKA.SCAN " + read + " 0"), HasSubstr("cluster version 4"));
}

TEST_F(ParallelScan, ATokenIsRecognisedWhereverItIsCutAndOlderTokensStillWork) {
  client_->command("SET key v");
  world_.info.version = model::ClusterVersion(5);
  const std::string older = plan_one();
  EXPECT_EQ(older, codec::encode_scan_token(codec::decode_scan_token(older).value()));
  world_.info.version = model::ClusterVersion(6);
  const std::string token = plan_one();
  EXPECT_THAT(read(older), HasSubstr("key"));
  EXPECT_THAT(read(token), HasSubstr("key"));
  for (std::size_t lost = 1; lost + codec::kScanTokenSuffix.size() < token.size(); ++lost) {
    const std::string rest = token.substr(lost);
    EXPECT_TRUE(codec::is_cut_scan_token(rest) || codec::ends_like_scan_token(rest)) << rest;
  }
  EXPECT_FALSE(codec::ends_like_scan_token("user" + std::string(codec::kScanTokenSuffix)));
}

TEST_F(ParallelScan, ChecksThePermissionsOfEachCaller) {
  client_->command("SELECT 3");
  client_->command("SET secret v");
  const std::string token = plan_one();
  ASSERT_TRUE(options_.users->load(
      "user some on nopass ~a* %W~* +@all\nuser app on nopass ~* +@all -@dangerous\n"
      "user confined on nopass ~* +@all -select +select|4\n"
      "user reader on nopass %R~* +ostraka.scan +select|3"));
  const auto as = [this](const std::string& user, const std::string& arguments) {
    return world_.connect()->ask("AUTH " + user + " x\r\nOSTRAKA.SCAN " + arguments + "\r\n");
  };
  for (const std::string user : {"some", "app", "confined"}) {
    EXPECT_THAT(as(user, "READ " + token + " 0"), StartsWith("+OK\r\n-NOPERM")) << user;
    EXPECT_THAT(as(user, "RENEW " + token + " 0"), StartsWith("+OK\r\n-NOPERM")) << user;
  }
  EXPECT_THAT(as("some", "PLAN 1"), StartsWith("+OK\r\n-NOPERM"));
  EXPECT_THAT(as("reader", "READ " + token + " 0"), HasSubstr("secret"));
}

TEST_F(ParallelScan, ReadsNoOtherKeyspaceForAnEditedToken) {
  client_->command("SCRIPT LOAD return(1)");
  const codec::ScanToken token = codec::decode_scan_token(plan_one()).value();
  for (const std::uint32_t keyspace : {0U, 2U, 0xffff'0001U, 0xffff'0002U, 0xffff'ffffU}) {
    codec::ScanToken edited = token;
    edited.keyspace = model::KeyspaceId(keyspace);
    EXPECT_THAT(read(edited), StartsWith("-SCANEXPIRED the keyspace")) << keyspace;
  }
  codec::ScanToken timeless = token;
  timeless.timestamp = 0;
  EXPECT_THAT(read(timeless), StartsWith("-ERR invalid token"));
}

TEST_F(ParallelScan, RefusesACursorThatDoesNotFitTheData) {
  add_many("SADD large", "m", 300);
  client_->command("SADD small m");
  client_->command("SET string v");
  const std::string text = plan_one();
  const codec::ScanToken token = codec::decode_scan_token(text).value();
  for (const codec::ScanCursor& cursor :
       std::vector<codec::ScanCursor>{{"large", "\x80"},
                                      {"large", "\x01\xff\x7f"},
                                      {"large", "\x01\x01\xff\xff"},
                                      {"lar", "\x01\x01"},
                                      {"small", "\x01\x01"},
                                      {"string", "\x01\x01"},
                                      {"z", "\x01\x01"}}) {
    EXPECT_THAT(read(text, codec::encode_scan_cursor(token, cursor)), StartsWith("-ERR the cursor"))
        << cursor.position;
  }
  EXPECT_THAT(read(text), HasSubstr("string"));
}

TEST_F(ParallelScan, PlansNoScanOfAKeyspaceThatItsDatabaseHasLeft) {
  client_->command("SET k v");
  const std::string earlier = plan_one();
  for (const auto state :
       {codec::FenceState::leaving, codec::FenceState::closed, codec::FenceState::vacated}) {
    ScanStepCall call;
    call.command = base::Buffer::take(codec::set_fence_command(
        keyspace_of(0), {}, {.state = state, .epoch = 1, .attempt = 1, .round = 1}));
    world_.router.now_ms += 1;
    world_.router.open_session()->submit(call);
  }
  EXPECT_THAT(client_->command("OSTRAKA.SCAN PLAN 1"), StartsWith("-TRYAGAIN"));
  EXPECT_THAT(read(earlier), HasSubstr("$1\r\nk\r\n"));
}

TEST_F(ParallelScan, EstimatesDivideKeysWithALongCommonPrefixEvenly) {
  const std::string prefix(40, 'p');
  add_many("MSET", prefix, 2000);  // 1,000 keys and their values
  const codec::ScanToken token = codec::decode_scan_token(plan_one()).value();
  constexpr std::uint64_t kLimit = 2000;
  std::vector<std::uint64_t> sizes;
  std::string position;
  int steps = 0;
  for (bool is_last = false; !is_last && steps < 100; ++steps) {
    codec::CommandBuilder command;
    codec::add_scan_step({.keyspace = token.keyspace,
                          .timestamp = token.timestamp,
                          .mode = codec::ScanMode::estimated,
                          .limit = kLimit,
                          .position = position},
                         command);
    ScanStepCall call;
    call.command = base::Buffer::take(command.take());
    call.read_only = true;
    world_.router.open_session()->submit(call);
    const codec::ScanPage page = codec::read_scan_page(call.results).value();
    const auto samples = codec::read_scan_samples(page.items).value();
    for (const codec::ScanSample& sample : samples) {
      EXPECT_TRUE(sample.end.empty() || sample.end > position);
      sizes.push_back(sample.bytes);
    }
    position = page.position;
    is_last = page.is_last;
  }
  EXPECT_THAT(steps, AllOf(Ge(2), Le(60)));  // the work of a step is bounded
  sizes.pop_back();
  EXPECT_THAT(sizes, AllOf(SizeIs(Ge(25U)), Each(AllOf(Ge(kLimit), Le(2 * kLimit)))));
}

}  // namespace
}  // namespace ostraka::gateway::resp
