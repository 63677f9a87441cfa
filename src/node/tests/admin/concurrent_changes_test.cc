// Tests administrative requests that change the directory at the same time, on slow links.
#include "cluster/directory/directory_access.h"
#include "node/tests/fixtures/keyspaces_world_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::node::testing {
namespace {

using ::testing::HasSubstr;

constexpr Duration kOneWay = Duration::milliseconds(100);

std::string label_change(int number) {
  return R"({"name":"n1","labels":{"rack":")" + std::to_string(number) + R"("}})";
}

class ConcurrentChangesTest : public KeyspacesTest {
 protected:
  void slow_down_links() {
    for (std::size_t a = 0; a < machines_.size(); ++a) {
      for (std::size_t b = 0; b < a; ++b) {
        fabric_.set_latency(machines_[a]->name, machines_[b]->name, kOneWay);
      }
    }
  }
  // Unlike leader(), needs no lease, which on slow links expires between two heartbeats.
  std::optional<std::size_t> meta_leader() {
    for (std::size_t i = 0; i < machines_.size(); ++i) {
      if (replica(i) != nullptr && replica(i)->leads()) {
        return i;
      }
    }
    return std::nullopt;
  }
  void pass(Duration span) { scheduler_.run_until(scheduler_.now() + span); }

  // As post(), but does not wait for the reply.
  const Post& send(std::size_t index, const std::string& path, const std::string& body) {
    Post& call = calls_.emplace_back();
    Machine& machine = *machines_[index];
    const std::string request = "POST /admin/" + path + " HTTP/1.1\r\nHost: n\r\nContent-Length: " +
                                std::to_string(body.size()) + "\r\n\r\n" + body;
    machine.network->connect(machine.name + ":8", base::Instant::never(),
                             [&call, request](base::Result<std::unique_ptr<port::Stream>> stream) {
                               ASSERT_TRUE(stream.has_value());
                               call.stream = *std::move(stream);
                               call.stream->start(call);
                               call.stream->write(request);
                             });
    return call;
  }
  bool await_replies(Duration limit = Duration::seconds(30)) {
    return run_until([this] { return std::ranges::all_of(calls_, &Post::ended); }, limit);
  }
  std::ptrdiff_t replies_with(const std::string& text) const {
    return std::ranges::count_if(calls_,
                                 [&text](const Post& call) { return call.answer.contains(text); });
  }
  std::uint64_t directory_version() {
    return cluster::local_directory_version(*replica(*meta_leader()));
  }

  std::deque<Post> calls_;
};

TEST_F(ConcurrentChangesTest, KeyspacesAreCreatedWhileNodesAnnounceTheirUrls) {
  slow_down_links();
  for (std::size_t i = 0; i < 5; ++i) {
    Options options = member();
    options.cluster.push_back({.name = "n4", .address = "n4:7"});
    options.cluster.push_back({.name = "n5", .address = "n5:7"});
    options.etcd.listen["etcd"] = machines_[i]->name + ":2";
    start(i, std::move(options));
  }
  ASSERT_TRUE(run_until([this] { return meta_leader().has_value() && directory_version() != 0; }));
  for (const std::string number : {"17", "18", "19"}) {
    send(*meta_leader(), "keyspace/create",
         R"({"partition":"range","name":"k)" + number + R"(","database":)" + number + "}");
    pass(kOneWay);
  }
  ASSERT_TRUE(await_replies());
  for (const Post& call : calls_) {
    EXPECT_THAT(call.answer, HasSubstr(" 200 "));
  }
  EXPECT_TRUE(run_until(
      [this] { return cluster::local_directory(*replica(0))->directory.nodes.size() == 5; }));
}

TEST_F(ConcurrentChangesTest, ChangesCommitInOrderOfArrival) {
  constexpr int kChanges = 8;
  start_cluster();
  slow_down_links();
  pass(Duration::seconds(3));
  const std::size_t leading = *meta_leader();
  for (int i = 1; i <= kChanges; ++i) {
    send(leading, "node/change", label_change(i));
    pass(Duration::milliseconds(70));
  }
  int number = 0;
  for (const Post& call : calls_) {
    ASSERT_TRUE(run_until([&call] { return call.ended(); }));
    EXPECT_THAT(call.answer, HasSubstr(" 200 "));
    const model::Directory directory = cluster::local_directory(*replica(leading))->directory;
    ++number;
    EXPECT_GE(std::stoi(directory.nodes.at(0).labels.at("rack")), number);
  }
}

TEST_F(ConcurrentChangesTest, ExcessChangesAreRejectedAndNeverTakeEffect) {
  constexpr int kChanges = 300;
  start_cluster();
  slow_down_links();
  pass(Duration::seconds(3));
  for (int i = 0; i < kChanges; ++i) {
    send(*meta_leader(), "node/change", label_change(i));
  }
  pass(kOneWay);
  EXPECT_GT(replies_with(R"("error":"busy")"), 0) << "the queue is bounded";
  EXPECT_THAT(ask(*meta_leader(), "GET", "nodes"), HasSubstr(" 200 ")) << "a query does not queue";

  ASSERT_TRUE(await_replies(Duration::seconds(6)));
  EXPECT_GT(replies_with(" 200 "), 0);
  EXPECT_EQ(replies_with(" 200 ") + replies_with(R"("error":"busy")"), kChanges);
  const std::uint64_t version = directory_version();
  pass(Duration::seconds(10));
  EXPECT_EQ(directory_version(), version);
}

// The creation of a leaderless keyspace waits until every node knows the keyspace.
TEST_F(ConcurrentChangesTest, ASlowRequestDoesNotDelayOtherChanges) {
  start_cluster();
  pass(Duration::seconds(3));
  const std::size_t leading = *meta_leader();
  const std::string& isolated = machines_[(leading + 1) % 3]->name;
  fabric_.partition(isolated, machines_[leading]->name);
  fabric_.partition(isolated, machines_[(leading + 2) % 3]->name);
  const Post& slow = send(leading, "keyspace/create",
                          R"({"name":"carts","database":17,"replication":"leaderless"})");
  pass(Duration::milliseconds(10));
  EXPECT_THAT(post(leading, "node/change", label_change(1)), HasSubstr(" 200 "));
  EXPECT_EQ(slow.answer, "");
  ASSERT_TRUE(await_replies());
  EXPECT_THAT(slow.answer, HasSubstr(" 200 "));
}

TEST_F(ConcurrentChangesTest, ARepeatedAnnouncementWritesNothing) {
  start_cluster();
  const auto writes = [this](const std::string& body) {
    const std::uint64_t before = directory_version();
    EXPECT_THAT(post(*meta_leader(), "node/change", body), HasSubstr(" 200 "));
    return directory_version() != before;
  };
  const std::string announcement = R"({"name":"n1","redis_cluster":{},"labels":{"zone":"a"}})";
  EXPECT_TRUE(writes(announcement));
  EXPECT_FALSE(writes(announcement));
  EXPECT_TRUE(writes(R"({"name":"n1","draining":false})")) << "fences a drain that has timed out";
}

}  // namespace
}  // namespace ostraka::node::testing
