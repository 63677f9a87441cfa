#include "base/budget.h"
#include "base/bytes.h"
#include "base/prng.h"
#include "codec/etcd/internal_messages.h"
#include "gateway/etcd/kv/count_cache.h"
#include "gateway/etcd/testing/test_node.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::etcd_api::testing {
namespace {

constexpr const char* kRange = "/etcdserverpb.KV/Range";
constexpr const char* kRangeStream = "/etcdserverpb.KV/RangeStream";
constexpr const char* kTxn = "/etcdserverpb.KV/Txn";

std::string numbered_key(int number) { return "k" + std::to_string(1000 + number); }

void put_directly(TestNode& node, const std::string& key, const std::string& value) {
  const std::string request = etcd::encode(etcd::PutRequest{.key = key, .value = value});
  node.router.execute({.kind = etcd::CommandKind::put, .request = request});
}

// A step of the store ends after `step_rows` rows.
void fill(TestNode& node, int keys, std::uint64_t step_rows, const std::string& value = "v") {
  node.router.limit_steps(step_rows);
  for (int i = 0; i < keys; ++i) {
    put_directly(node, numbered_key(i), value);
  }
}

etcd::RangeRequest all_keys() { return {.key = "k", .range_end = "l"}; }

etcd::RangeResponse read(TestNode& node, const etcd::RangeRequest& request) {
  return node.call<etcd::RangeResponse>(kRange, request);
}

// Runs `action` just before the router receives each step after the first.
template <typename Action>
void between_steps(TestNode& node, Action action) {
  node.router.fault = [action](const etcd::Command& command) mutable {
    const bool is_later =
        command.kind == etcd::CommandKind::range_step &&
        !etcd::decode<etcd::RangeStepRequest>(command.request)->resume_key.empty();
    return is_later ? action() : Fault{};
  };
}

etcd::RangeRequest random_range(base::Prng& prng, std::int64_t revision) {
  const auto sometimes = [&] { return prng.chance(1, 5) ? prng.between(1, revision) : 0; };
  const bool sorts = prng.chance(1, 2);
  return {.key = numbered_key(static_cast<int>(prng.below(10))),
          .range_end = numbered_key(static_cast<int>(prng.below(40))),
          .limit = prng.between(-1, 8),
          .revision = prng.chance(1, 2) ? revision - prng.between(0, 1) * 20 : 0,
          .sort_order = static_cast<etcd::SortOrder>(prng.below(sorts ? 3 : 2)),
          .sort_target = static_cast<etcd::SortTarget>(sorts ? prng.below(5) : 0),
          .keys_only = prng.chance(1, 3),
          .count_only = prng.chance(1, 10),
          .min_mod_revision = sometimes(),
          .max_create_revision = sometimes()};
}

// Inside a transaction the store reads a range at once, by code that shares nothing with the steps.
TEST(Range, InStepsEqualsTheSameRangeInATransaction) {
  TestNode node;
  node.router.limit_steps(4);
  base::Prng prng(7);
  std::int64_t revision = 0;
  for (int i = 0; i < 80; ++i) {
    const std::string key = numbered_key(static_cast<int>(prng.below(30)));
    revision = prng.chance(1, 6) ? node.remove(key) : node.put(key, std::to_string(prng.below(5)));
  }
  for (int i = 0; i < 400; ++i) {
    const etcd::RangeRequest request = random_range(prng, revision);
    etcd::TxnRequest txn;
    txn.success.push_back({.request = request});
    const auto expected = std::get<etcd::RangeResponse>(
        node.call<etcd::TxnResponse>(kTxn, txn).responses.at(0).response);
    const etcd::RangeResponse actual = read(node, request);
    ASSERT_EQ(actual.kvs, expected.kvs) << etcd::to_json(request);
    ASSERT_EQ(actual.count, expected.count) << etcd::to_json(request);
    ASSERT_EQ(actual.more, expected.more) << etcd::to_json(request);
    ASSERT_EQ(actual.header.revision, revision);
  }
  EXPECT_GT(node.services.context().stats.count_cache_hits, 0U);
}

TEST(Range, SortsBeforeTheLimit) {
  TestNode node;
  fill(node, 20, 3);
  node.put(numbered_key(4), "newest");
  etcd::RangeRequest request = all_keys();
  request.limit = 2;
  request.sort_order = etcd::SortOrder::descend;
  request.sort_target = etcd::SortTarget::mod;
  const etcd::RangeResponse response = read(node, request);
  ASSERT_EQ(response.kvs.size(), 2U);
  EXPECT_EQ(response.kvs[0].value, "newest");
  EXPECT_EQ(response.kvs[1].key, numbered_key(19));
  EXPECT_TRUE(response.more);
  EXPECT_EQ(response.count, 20);
  EXPECT_EQ(response.header.cluster_id, FakeHost::kClusterId);
  EXPECT_EQ(response.header.member_id, FakeHost::kMemberId);
}

TEST(Range, IgnoresWritesBetweenItsSteps) {
  TestNode node;
  fill(node, 10, 3);
  between_steps(node, [&] {
    put_directly(node, numbered_key(9), "later");
    return Fault{};
  });
  const etcd::RangeResponse response = read(node, all_keys());
  ASSERT_EQ(response.kvs.size(), 10U);
  EXPECT_EQ(response.kvs.back().value, "v");
  EXPECT_EQ(response.header.revision, 11);
  EXPECT_EQ(node.router.seen.front().consistency, router::ConsistencyKind::linearizable);
  EXPECT_EQ(node.router.seen.back().consistency, router::ConsistencyKind::stale);
}

TEST(Range, AsksTheLeaderIfTheLocalReplicaLacksTheRevision) {
  TestNode node;
  fill(node, 10, 3);
  between_steps(node, [&] {
    const bool is_local = node.router.seen.back().consistency == router::ConsistencyKind::stale;
    return Fault{.refusal = is_local ? etcd::Error::future_revision : etcd::Error::none};
  });
  EXPECT_EQ(read(node, all_keys()).kvs.size(), 10U);
  EXPECT_EQ(std::ranges::count(node.router.seen, router::ConsistencyKind::stale,
                               &StoreRouter::Seen::consistency),
            1);
}

TEST(Range, OfTheCurrentRevisionNeverFailsAsCompacted) {
  TestNode node;
  fill(node, 10, 3);
  std::int64_t revision = 11;
  int compactions = 1;
  between_steps(node, [&] {
    if (compactions-- > 0) {
      put_directly(node, "other", "");
      const std::string request = etcd::encode(etcd::CompactionRequest{.revision = ++revision});
      node.router.execute({.kind = etcd::CommandKind::compact, .request = request});
    }
    return Fault{};
  });
  const etcd::RangeResponse restarted = read(node, all_keys());
  EXPECT_EQ(restarted.kvs.size(), 10U);
  EXPECT_EQ(restarted.count, 10);
  EXPECT_EQ(restarted.header.revision, 12);

  compactions = 100;
  EXPECT_EQ(node.status(kRange, all_keys()).code, grpc::Code::unavailable);
  etcd::RangeRequest pinned = all_keys();
  pinned.revision = revision;
  EXPECT_EQ(node.status(kRange, pinned).message,
            "etcdserver: mvcc: required revision has been compacted");
}

TEST(Range, PagesOverThreeNodesTakeLinearTime) {
  constexpr int kKeys = 400;
  TestNode node;
  fill(node, kKeys, 20);
  Services second(node.executor, node.router, node.host, {.secrets = &node.secrets});
  Services third(node.executor, node.router, node.host, {.secrets = &node.secrets});
  const std::array<Services*, 3> nodes = {&node.services, &second, &third};
  etcd::RangeRequest request = all_keys();
  request.limit = 10;
  for (int listed = 0; listed < kKeys; listed += 10) {
    FakeCall call(node.executor, {});
    const Methods& methods = nodes.at(static_cast<std::size_t>(listed / 10 % 3))->methods();
    call.start(*std::ranges::find(methods, kRange, &grpc::Method::path));
    call.write(etcd::encode(request));
    node.run();
    const etcd::RangeResponse page = call.take<etcd::RangeResponse>().at(0);
    ASSERT_EQ(page.count, kKeys - listed);
    ASSERT_EQ(page.more, listed + 10 < kKeys);
    ASSERT_EQ(page.kvs.at(0).key, numbered_key(listed));
    request.key = page.kvs.back().key + '\0';
    request.revision = listed == 0 ? page.header.revision : request.revision;
    put_directly(node, "kz" + request.key, "invisible at the revision of the list");
  }
  // A step for each page, and two counts of the range on each node. Counting the rest for each page
  // would take 420 steps.
  EXPECT_LE(node.router.seen.size(), std::size_t{(kKeys / 10) + (3 * 2 * kKeys / 20)});
}

TEST(Range, JoinsALargeResponseFromItsParts) {
  TestNode node;
  fill(node, 12, 2, std::string(100'000, 'v'));
  const etcd::RangeResponse response = read(node, all_keys());
  ASSERT_EQ(response.kvs.size(), 12U);
  EXPECT_TRUE(std::ranges::is_sorted(response.kvs, {}, &etcd::KeyValue::key));
  EXPECT_EQ(response.count, 12);
  EXPECT_EQ(response.header.revision, 13);
}

TEST(Range, RefusesAResponseAboveTheLimits) {
  base::Budget budget(1'000'000);
  TestNode node({.response_bytes_max = 500'000, .response_budget = &budget});
  fill(node, 12, 1, std::string(100'000, 'v'));
  const grpc::Status too_large = node.status(kRange, all_keys());
  EXPECT_EQ(too_large.code, grpc::Code::resource_exhausted);
  EXPECT_NE(too_large.message.find("setting a limit"), std::string::npos);

  etcd::RangeRequest newest = all_keys();
  newest.limit = 2;
  newest.sort_order = etcd::SortOrder::descend;
  EXPECT_EQ(read(node, newest).kvs.at(0).key, numbered_key(11));
  EXPECT_EQ(budget.used(), 0U);

  base::BudgetShare other_calls(&budget);
  other_calls.hold(1'000'000);
  EXPECT_EQ(node.status(kRange, newest).message, "etcdserver: too many requests");
  newest.keys_only = true;
  EXPECT_EQ(read(node, newest).kvs.size(), 2U);
}

TEST(CountCache, FindsTheNearestEarlierKeyAndEvictsTheOldest) {
  CountCache cache(/*bytes_max=*/400);
  cache.add({.revision = 5, .range_end = "z", .key = "b"}, 9);
  cache.add({.revision = 5, .range_end = "z", .key = "d"}, 7);
  EXPECT_EQ(cache.find({.revision = 5, .range_end = "z", .key = "c"}).value().count, 9);
  EXPECT_EQ(cache.find({.revision = 5, .range_end = "z", .key = "d"}).value().count, 7);
  EXPECT_FALSE(cache.find({.revision = 5, .range_end = "z", .key = "a"}));
  EXPECT_FALSE(cache.find({.revision = 5, .range_end = "zz", .key = "e"}));
  EXPECT_FALSE(cache.find({.revision = 6, .range_end = "z", .key = "e"}));
  cache.add({.revision = 6, .range_end = "z", .key = "b"}, 1);
  cache.add({.revision = 7, .range_end = "z", .key = "b"}, 1);
  EXPECT_FALSE(cache.find({.revision = 5, .range_end = "z", .key = "c"}));
  EXPECT_TRUE(cache.find({.revision = 5, .range_end = "z", .key = "e"}));
}

// The RangeResponse in a RangeStreamResponse.
std::string chunk_in(const std::string& message) {
  base::Reader reader(message);
  EXPECT_EQ(reader.u8(), 0x0a);
  return std::string(reader.bytes());
}

// A stream whose client does not read.
std::unique_ptr<FakeCall> stalled_stream(TestNode& node) {
  std::unique_ptr<FakeCall> stream = node.open(kRangeStream);
  stream->set_writable(false);
  stream->write(etcd::encode(all_keys()));
  node.run();
  return stream;
}

TEST(RangeStream, MergesIntoTheResponseOfRange) {
  TestNode node;
  fill(node, 20, 3);
  for (const std::int64_t limit : {0, 1, 3, 7, 20, 21}) {
    etcd::RangeRequest request = all_keys();
    request.limit = limit;
    const std::unique_ptr<FakeCall> stream = node.begin(kRangeStream, etcd::encode(request));
    EXPECT_EQ(stream->status.value().code, grpc::Code::ok);
    std::string merged;
    for (const std::string& message : stream->responses) {
      EXPECT_EQ(etcd::decode<etcd::RangeResponse>(merged).value().header.revision, 0);
      EXPECT_FALSE(etcd::decode<etcd::RangeResponse>(chunk_in(message)).value().kvs.empty());
      merged += chunk_in(message);
    }
    EXPECT_EQ(etcd::encode(etcd::decode<etcd::RangeResponse>(merged).value()),
              etcd::encode(read(node, request)));
  }
  const etcd::RangeRequest sorted{.key = "k", .sort_order = etcd::SortOrder::descend};
  EXPECT_EQ(node.status(kRangeStream, sorted).code, grpc::Code::unimplemented);
}

TEST(RangeStream, SendsMoreThanOneResponseMayHold) {
  constexpr std::size_t kValueBytes = std::size_t{300} << 10;
  TestNode node({.response_bytes_max = 3 * kValueBytes});
  fill(node, 4, 1, std::string(kValueBytes, 'v'));
  EXPECT_EQ(node.status(kRange, all_keys()).code, grpc::Code::resource_exhausted);
  EXPECT_EQ(node.status(kRangeStream, all_keys()).code, grpc::Code::ok);
}

TEST(RangeStream, WaitsForItsClientAndKeepsItsRevision) {
  TestNode node;
  fill(node, 20, 3);
  const std::unique_ptr<FakeCall> stream = stalled_stream(node);
  EXPECT_EQ(stream->responses.size(), 1U);
  EXPECT_EQ(node.router.seen.size(), 1U);
  node.put(numbered_key(20), "later");
  stream->set_writable(true);
  node.run();
  EXPECT_EQ(stream->status.value().code, grpc::Code::ok);
  const auto last = etcd::decode<etcd::RangeResponse>(chunk_in(stream->responses.back())).value();
  EXPECT_EQ(last.count, 20);
  EXPECT_EQ(last.header.revision, 21);
}

TEST(RangeStream, FailsIfItsRevisionIsCompacted) {
  TestNode node;
  fill(node, 20, 3);
  const std::unique_ptr<FakeCall> stream = stalled_stream(node);
  node.call<etcd::CompactionResponse>("/etcdserverpb.KV/Compact",
                                      etcd::CompactionRequest{.revision = node.put("x", "")});
  stream->set_writable(true);
  node.run();
  EXPECT_EQ(stream->status.value().message, etcd::text_of(etcd::Error::compacted));
  EXPECT_EQ(stream->responses.size(), 1U);
}

TEST(Kv, RefusesInvalidRequestsWithTheTextsOfEtcd) {
  TestNode node;
  EXPECT_EQ(node.status(kRange, etcd::RangeRequest{}).message, "etcdserver: key is not provided");
  // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): an unknown value on purpose
  EXPECT_EQ(node.status(kRange, etcd::RangeRequest{.key = "k", .sort_target = etcd::SortTarget{9}})
                .message,
            "etcdserver: invalid sort option");
  EXPECT_EQ(node.begin(kRange, "\x0a\x05k")->status.value().code, grpc::Code::invalid_argument);
  const etcd::PutRequest large{.key = "k", .value = std::string(std::size_t{3} << 19, 'v')};
  EXPECT_EQ(node.status("/etcdserverpb.KV/Put", large).message, "etcdserver: request is too large");
  EXPECT_TRUE(node.router.seen.empty());

  etcd::TxnRequest txn;
  for (int i = 0; i < 128; ++i) {
    txn.success.push_back({.request = etcd::PutRequest{.key = numbered_key(i)}});
  }
  EXPECT_EQ(node.status(kTxn, txn).code, grpc::Code::ok);
  txn.success.push_back(txn.success.back());
  EXPECT_EQ(node.status(kTxn, txn).message, "etcdserver: too many operations in txn request");
  txn.success.erase(txn.success.begin());
  EXPECT_EQ(node.status(kTxn, txn).message, "etcdserver: duplicate key given in txn request");
}

TEST(Kv, SendsOnlyWritingTransactionsThroughTheLog) {
  TestNode node;
  const auto sent = [&node](const auto& request, const char* path) {
    EXPECT_EQ(node.status(path, request).code, grpc::Code::ok);
    return std::pair(node.router.seen.back().kind, node.router.seen.back().consistency);
  };
  constexpr auto kLocal = router::ConsistencyKind::stale;
  constexpr auto kLeader = router::ConsistencyKind::linearizable;
  const etcd::RangeRequest serializable{.key = "k", .serializable = true};
  EXPECT_EQ(sent(serializable, kRange), std::pair(etcd::CommandKind::range_step, kLocal));
  etcd::TxnRequest txn;
  EXPECT_EQ(sent(txn, kTxn), std::pair(etcd::CommandKind::read_txn, kLeader));
  txn.success.push_back({.request = serializable});
  EXPECT_EQ(sent(txn, kTxn), std::pair(etcd::CommandKind::read_txn, kLocal));
  txn.failure.push_back({.request = etcd::RangeRequest{.key = "k"}});
  EXPECT_EQ(sent(txn, kTxn), std::pair(etcd::CommandKind::read_txn, kLeader));
  etcd::TxnRequest nested;
  nested.failure.push_back({.request = etcd::DeleteRangeRequest{.key = "k"}});
  txn.failure.push_back({.request = nested});
  EXPECT_EQ(sent(txn, kTxn), std::pair(etcd::CommandKind::txn, kLeader));
}

}  // namespace
}  // namespace ostraka::gateway::etcd_api::testing
