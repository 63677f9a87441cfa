// The lock's client against servers that send prepared responses. The responses have the form that
// etcd's gateway gives them.
#include "base/plant_bug.h"
#include "cluster/standby/lock/lock_lease.h"
#include "cluster/standby/lock/lock_seizure.h"
#include "codec/etcd/json.h"
#include "codec/http/http.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_network.h"
#include "platform/sim_ports/sim_scheduler.h"
#include "port/task/task_group.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::standby {
namespace {

using base::Duration;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(LockUrlTest, NamesOnlyAHostAndAPort) {
  EXPECT_EQ(parse_lock_url("https://[::1]:2379/"), (HttpEndpoint{"[::1]:2379", true}));
  EXPECT_EQ(parse_lock_url("http://c1:9"), (HttpEndpoint{"c1:9", false}));
  for (const char* url : {"c1:9", "http://c1", "http://c1:", "http://:9", "http://c1:65536",
                          "http://c1:9/v3", "http://u:p@c1:9", "http://c1\r\nX:9"}) {
    EXPECT_FALSE(parse_lock_url(url).has_value()) << url;
  }
}

TEST(LockStateTest, HasOneSpelling) {
  const LockState state{.term = 3, .epoch = 12, .phase = LockPhase::armed};
  EXPECT_EQ(to_text(state), "v1 term=3 epoch=12 armed");
  EXPECT_EQ(parse_lock_state(to_text(state)), state);
  for (const char* text : {"", "v2 term=3 epoch=12 armed", "v1 term=03 epoch=12 armed"}) {
    EXPECT_FALSE(parse_lock_state(text).has_value()) << text;
  }
}

struct ScriptedLockServer {
  struct Client final : port::StreamHandler {
    Client(ScriptedLockServer& owner, std::unique_ptr<port::Stream> accepted)
        : server(owner), stream(std::move(accepted)) {}

    std::size_t on_bytes(base::ByteView bytes) override {
      base::ByteView rest = bytes;
      if (parser.next(rest).value()) {
        const codec::HttpRequest& request = parser.request();
        server.seen.push_back(std::string(request.path.substr(request.path.rfind('/') + 1)) + " " +
                              std::string(request.header("authorization")));
        if (!server.responses.empty()) {
          std::string response;
          codec::append_http_response(server.responses.front(), {}, response);
          server.responses.pop_front();
          stream->write(response);
        }
      }
      return bytes.size() - rest.size();
    }
    void on_closed(const base::Error& /*reason*/) override {}

    ScriptedLockServer& server;
    std::unique_ptr<port::Stream> stream;
    codec::HttpRequestParser parser;
  };

  ScriptedLockServer(sim_ports::SimFabric& fabric, sim_ports::SimExecutor& executor,
                     const std::string& host)
      : network(fabric, executor, host),
        listener(network
                     .listen(host + ":9",
                             [this](std::unique_ptr<port::Stream> stream) {
                               Client& client = clients.emplace_back(*this, std::move(stream));
                               client.stream->start(client);
                             })
                     .value()) {}

  void answer(std::string body, int status = 200) {
    responses.push_back({.status = status, .body = std::move(body)});
  }
  void answer_read(LockPhase phase, std::int64_t holders) {
    const etcd::KeyValue state{.mod_revision = 5, .value = to_text({.term = 1, .phase = phase})};
    etcd::TxnResponse response;
    response.responses = {{etcd::RangeResponse{.kvs = {state}}},
                          {etcd::RangeResponse{.count = holders}}};
    answer(etcd::to_json(response));
  }
  void answer_acquisition() {
    answer_read(LockPhase::armed, 0);
    answer(R"({"ID":"77", "TTL":"10"})");
    answer(R"({"succeeded":true})");
  }

  sim_ports::SimNetwork network;
  std::unique_ptr<port::Listener> listener;
  std::deque<Client> clients;
  std::deque<codec::HttpResponse> responses;  // without one, the server is silent
  std::vector<std::string> seen;
};

class LockLeaseTest : public ::testing::Test {
 protected:
  static constexpr const char* kRenewed = "{\"result\":{\"ID\":\"77\", \"TTL\":\"10\"}}\n";

  void run_until(std::int64_t ms) { scheduler_.run_until(began_ + Duration::milliseconds(ms)); }
  std::string renew() { return outcome_of(lease_.renew()); }
  std::string seize() {
    return outcome_of(seize_lock(
        {executor_, network_, nullptr}, &options_,
        {.pair = {.id = 7, .term = 1}, .lock = {.urls = {"http://c1:9"}, .ttl_seconds = 10}}));
  }
  std::string outcome_of(port::Task<base::Status> task) {
    std::optional<std::string> outcome;
    port::TaskGroup tasks(executor_);
    tasks.spawn(std::move(task), [&outcome](const base::Status& status) {
      outcome = status.has_value() ? "held" : status.error().to_string();
    });
    while (!outcome.has_value()) {
      scheduler_.run_until(scheduler_.now() + Duration::milliseconds(1));
    }
    return *outcome;
  }

  sim_ports::SimScheduler scheduler_;
  const base::Instant began_ = scheduler_.now();
  sim_ports::SimClock clock_;
  sim_ports::SimFabric fabric_{scheduler_, 1};
  sim_ports::SimExecutor executor_{scheduler_, clock_, 1};
  sim_ports::SimNetwork network_{fabric_, executor_, "a1"};
  ScriptedLockServer c1_{fabric_, executor_, "c1"};
  ScriptedLockServer c2_{fabric_, executor_, "c2"};
  Options options_;
  LockLease lease_{{executor_, network_, nullptr},
                   options_,
                   {.pair = {.id = 7, .term = 1},
                    .lock = {.urls = {"http://c1:9", "http://c2:9"}, .ttl_seconds = 10}},
                   "a1"};
};

TEST_F(LockLeaseTest, CountsFromTheRequestAndEndsBeforeTheLease) {
  fabric_.options().chunk_bytes_max = 5;
  EXPECT_FALSE(lease_.is_held());
  c1_.answer_acquisition();
  ASSERT_EQ(renew(), "held");
  run_until(1000);
  fabric_.options().chunk_bytes_max = 4096;
  fabric_.slow("c1", "a1", Duration::milliseconds(1500));
  c1_.answer(kRenewed);
  c1_.answer_read(LockPhase::armed, 1);
  ASSERT_EQ(renew(), "held");
  run_until(10'250);
  EXPECT_TRUE(lease_.is_held());
  run_until(10'350);
  EXPECT_FALSE(lease_.is_held());
  EXPECT_EQ(c1_.clients.size(), 1U);

  const base::PlantBug bug(base::PlantedBug::standby_serves_without_lock);
  EXPECT_TRUE(lease_.is_held());
}

TEST_F(LockLeaseTest, EndsByEitherClock) {
  c1_.answer_acquisition();
  ASSERT_EQ(renew(), "held");
  clock_.jump_wall(Duration::seconds(10));  // as after a suspension
  EXPECT_FALSE(lease_.is_held());
  clock_.jump_wall(Duration::seconds(-100));
  run_until(10'000);
  EXPECT_FALSE(lease_.is_held());
}

TEST_F(LockLeaseTest, IsGivenUpWhenTheLockIsTakenOrItsKeyIsGone) {
  for (const bool is_taken : {false, true}) {
    c1_.answer_acquisition();
    ASSERT_EQ(renew(), "held");
    c1_.answer(kRenewed);
    c1_.answer_read(is_taken ? LockPhase::taken : LockPhase::armed, is_taken ? 1 : 0);
    c1_.answer("{}");
    EXPECT_THAT(renew(), HasSubstr(is_taken ? "taken over" : "deleted"));
    EXPECT_FALSE(lease_.is_held());
    EXPECT_EQ(c1_.seen.back(), "revoke ");
  }
}

TEST_F(LockLeaseTest, IsNotHeldWithAnExpiredOrShortLeaseOrAfterALostRace) {
  c1_.answer_acquisition();
  ASSERT_EQ(renew(), "held");
  c1_.answer(R"({"result":{"ID":"77"}})");
  c1_.answer_read(LockPhase::armed, 0);
  c1_.answer(R"({"ID":"78","TTL":"9"})");
  EXPECT_THAT(renew(), HasSubstr("granted no lease"));
  EXPECT_FALSE(lease_.is_held());
  c1_.answer_acquisition();
  c1_.responses.back().body = "{}";
  EXPECT_THAT(renew(), HasSubstr("has just changed"));
  EXPECT_FALSE(lease_.is_held());
}

TEST_F(LockLeaseTest, TurnsToTheNextServerAfterSilenceOrAServerError) {
  EXPECT_THAT(renew(), HasSubstr("http://c1:9"));
  c2_.answer("{\"message\":\n\"etcdserver: no leader\"}", 503);
  EXPECT_THAT(renew(), HasSubstr(R"({"message":"etcdserver: no leader"})"));
  c1_.answer_acquisition();
  EXPECT_EQ(renew(), "held");
}

TEST_F(LockLeaseTest, ASeizureWaitsForTheHoldersForThreeSeconds) {
  c1_.answer_read(LockPhase::armed, 1);
  c1_.answer(R"({"succeeded":true})");
  for (int reads = 0; reads < 20; ++reads) {  // the next is in flight at the deadline
    c1_.answer_read(LockPhase::taken, 1);
  }
  EXPECT_THAT(seize(), HasSubstr("until its lease ends"));
  EXPECT_LT(scheduler_.now() - began_, Duration::milliseconds(3100));
  c1_.answer_read(LockPhase::taken, 0);
  EXPECT_EQ(seize(), "held");
}

TEST_F(LockLeaseTest, LogsInAgainWhenItsTokenIsRejected) {
  options_.lock_user = "lock";
  c1_.answer(R"({"token":"t1"})");
  c1_.answer(R"({"message":"etcdserver: invalid auth token"})", 401);
  EXPECT_THAT(renew(), HasSubstr("invalid auth token"));
  c1_.answer(R"({"token":"t\r\n2"})");
  EXPECT_THAT(renew(), HasSubstr("token"));
  c1_.answer(R"({"token":"t3"})");
  c1_.answer_acquisition();
  EXPECT_EQ(renew(), "held");
  EXPECT_THAT(c1_.seen, ElementsAre("authenticate ", "txn t1", "authenticate ", "authenticate ",
                                    "txn t3", "grant t3", "txn t3"));
}

}  // namespace
}  // namespace ostraka::standby
