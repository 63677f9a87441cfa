// Tests of complete runs against an in-process server that can lose writes.
#include "cli/bench/load.h"

#include "base/assert.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace ostraka::bench {
namespace {

// Serves SET and GET with 16-byte keys and 8-byte values, so each request has a known length. It
// handles one connection at a time, on its own thread. It loses every `forget`-th write, and closes
// the connection instead of sending the `drop`-th reply (0: never).
class ForgetfulRedis {
 public:
  ForgetfulRedis(std::uint64_t forget, std::uint64_t drop) : forget_(forget), drop_(drop) {
    listener_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    OSTRAKA_ASSERT(listener_ >= 0, "no socket");
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(::bind(listener_, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
    EXPECT_EQ(::listen(listener_, 8), 0);
    socklen_t length = sizeof address;
    ::getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &length);
    port_ = ntohs(address.sin_port);
    thread_ = std::thread([this] { serve(); });
  }
  ~ForgetfulRedis() { stop(); }
  ForgetfulRedis(const ForgetfulRedis&) = delete;
  ForgetfulRedis& operator=(const ForgetfulRedis&) = delete;

  std::string endpoint() const { return "127.0.0.1:" + std::to_string(port_); }
  // Rejects everything after the first write as busy. Call it before the run.
  void be_busy() { busy_ = true; }
  // Rejects every `nth` request as busy. Call it before the run.
  void be_busy_at_every(std::uint64_t nth) { busy_every_ = nth; }
  // Answers every request with MOVED to this endpoint. Call it before the run.
  void redirect_to(std::string endpoint) { owner_ = std::move(endpoint); }
  // Simulates a server with only database 0. Call it before the run.
  void have_one_database() { one_database_ = true; }
  // Stops the server and returns the number of acknowledged writes that it lost.
  std::uint64_t stop() {
    if (thread_.joinable()) {
      ::shutdown(listener_, SHUT_RDWR);
      thread_.join();
      ::close(listener_);
    }
    return forgotten_;
  }
  // Call these after stop().
  std::size_t keys() const { return keys_.size(); }
  std::uint64_t answers() const { return answers_; }

 private:
  static constexpr std::size_t kGet = sizeof("*2\r\n$3\r\nGET\r\n$16\r\n") - 1 + 18;
  static constexpr std::size_t kSet = kGet + sizeof("$8\r\n") - 1 + 10;
  static constexpr std::size_t kKeyAt = kGet - 18;

  void serve() {
    for (int client = 0; (client = ::accept(listener_, nullptr, nullptr)) >= 0;) {
      std::array<char, 4096> chunk{};
      std::string in;
      for (ssize_t got = 0; (got = ::recv(client, chunk.data(), chunk.size(), 0)) > 0;) {
        in.append(chunk.data(), static_cast<std::size_t>(got));
        if (!answer_all(client, in)) {
          break;
        }
      }
      ::close(client);
    }
  }
  bool answer_all(int client, std::string& in) {
    if (in.starts_with("*2\r\n$6\r\nSELECT\r\n")) {
      const std::string reply = one_database_ ? "-ERR DB index is out of range\r\n" : "+OK\r\n";
      ::send(client, reply.data(), reply.size(), MSG_NOSIGNAL);
      in.clear();  // the client sends nothing more before the reply
    }
    while (in.size() > 1 && in.size() >= (in[1] == '3' ? kSet : kGet)) {
      const bool is_write = in[1] == '3';
      const std::string key = in.substr(kKeyAt, 16);
      in.erase(0, is_write ? kSet : kGet);
      if (drop_ != 0 && ++requests_ == drop_) {
        return false;
      }
      std::string reply = "+OK\r\n";
      ++answers_;
      if (!owner_.empty()) {
        reply = "-MOVED 0 " + owner_ + "\r\n";
      } else if ((busy_ && !(is_write && keys_.empty())) ||
                 (busy_every_ != 0 && answers_ % busy_every_ == 0)) {
        reply = "-BUSY try later\r\n";
      } else if (!is_write) {
        reply = keys_.contains(key) ? "$8\r\nvvvvvvvv\r\n" : "$-1\r\n";
      } else if (forget_ != 0 && ++writes_ % forget_ == 0) {
        ++forgotten_;
      } else {
        keys_.insert(key);
      }
      ::send(client, reply.data(), reply.size(), MSG_NOSIGNAL);
    }
    return true;
  }

  std::uint64_t forget_;
  std::uint64_t drop_;
  bool busy_ = false;
  std::uint64_t busy_every_ = 0;
  std::uint64_t answers_ = 0;
  std::string owner_;
  bool one_database_ = false;
  int listener_ = -1;
  std::uint16_t port_ = 0;
  std::uint64_t requests_ = 0;
  std::uint64_t writes_ = 0;
  std::uint64_t forgotten_ = 0;
  std::set<std::string> keys_;
  std::thread thread_;
};

LoadOptions small(const ForgetfulRedis& server) {
  LoadOptions options;
  options.endpoints = {server.endpoint()};
  options.clients = 1;
  options.pipeline = 4;
  options.value_bytes = 8;
  options.keys = 100;
  options.seconds = 0.3;
  options.check_writes = true;
  return options;
}

TEST(CheckWrites, EveryAcknowledgedWriteIsReadBack) {
  ForgetfulRedis server(0, 0);
  const auto report = run_load(small(server));
  ASSERT_TRUE(report.has_value());
  EXPECT_GT(report->writes, 0U);
  EXPECT_EQ(report->reads, 0U);  // the read-back is not measured
  EXPECT_GE(report->checked, report->writes);
  EXPECT_EQ(report->lost, 0U);
  EXPECT_EQ(report->unchecked, 0U);
}

TEST(CheckWrites, FindsEveryWriteThatWasForgotten) {
  ForgetfulRedis server(3, 0);
  const auto report = run_load(small(server));
  ASSERT_TRUE(report.has_value());
  EXPECT_GT(report->lost, 0U);
  EXPECT_EQ(report->unchecked, 0U);
  EXPECT_EQ(report->lost, server.stop());
}

TEST(CheckWrites, AWriteWithoutAnAnswerIsNotAsked) {
  ForgetfulRedis server(0, 2);  // the second write is neither applied nor answered
  const auto report = run_load(small(server));
  ASSERT_TRUE(report.has_value());
  EXPECT_EQ(report->disconnects, 1U);
  EXPECT_EQ(report->lost, 0U);
  EXPECT_EQ(report->unchecked, 0U);
}

TEST(Load, ARunShorterThanOneRoundTripWaitsForItsFirstReply) {
  ForgetfulRedis server(0, 0);
  LoadOptions options = small(server);
  options.seconds = 1e-9;
  options.check_writes = false;
  const base::Result<LoadReport> report = run_load(options);
  ASSERT_TRUE(report.has_value());
  EXPECT_GT(report->operations, 0U);
}

TEST(Load, WritesEveryKeyOnceAndReadsWhatIsThere) {
  ForgetfulRedis server(10, 0);
  LoadOptions options = small(server);
  options.check_writes = false;
  options.load_keys = true;
  const auto loaded = run_load(options);
  ASSERT_TRUE(loaded.has_value());
  EXPECT_EQ(loaded->writes, 100U);
  options.load_keys = false;
  options.read_ratio = 1;
  options.distribution = Distribution::sequential;
  const auto read = run_load(options);
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->writes, 0U);
  // Every tenth key was lost, and keys are read in order.
  EXPECT_GE(read->absent, read->reads / 10);
  EXPECT_LE(read->absent, read->reads / 10 + 1);
}

LoadOptions loading(const ForgetfulRedis& server) {
  LoadOptions options = small(server);
  options.check_writes = false;
  options.load_keys = true;
  return options;
}

TEST(Load, AKeyThatWasRefusedAsBusyIsWrittenAgain) {
  ForgetfulRedis server(0, 0);
  server.be_busy_at_every(3);
  const auto report = run_load(loading(server));
  ASSERT_TRUE(report.has_value());
  EXPECT_GT(report->busy, 0U);
  EXPECT_EQ(report->writes, 100U);
  server.stop();
  EXPECT_EQ(server.keys(), 100U);
}

TEST(Load, ARedirectedRequestIsSentToTheOwnerAndCountedOnce) {
  ForgetfulRedis other(0, 0);
  ForgetfulRedis owner(0, 0);
  other.redirect_to(owner.endpoint());
  LoadOptions options = loading(other);
  options.endpoints.push_back(owner.endpoint());
  options.routes_by_slot = true;
  const auto report = run_load(options);
  ASSERT_TRUE(report.has_value());
  EXPECT_EQ(report->errors, 0U);
  EXPECT_EQ(report->endpoints[1].operations, 100U);
  other.stop();
  EXPECT_EQ(other.answers(), options.pipeline);
}

TEST(Load, EndlessRedirectsAreErrors) {
  ForgetfulRedis server(0, 0);
  server.redirect_to(server.endpoint());
  LoadOptions options = loading(server);
  options.routes_by_slot = true;
  EXPECT_EQ(run_load(options).value().errors, 100U);
}

TEST(Load, AReadModifyWriteIsOneOperationOfTwoCommands) {
  ForgetfulRedis server(0, 0);
  LoadOptions options = loading(server);
  ASSERT_TRUE(run_load(options).has_value());
  options.load_keys = false;
  options.ycsb = YcsbWorkload::f;
  const auto report = run_load(options);
  ASSERT_TRUE(report.has_value());
  EXPECT_EQ(report->absent, 0U);
  server.stop();
  const std::uint64_t commands = 100 + report->reads + 2 * report->writes;
  EXPECT_GE(server.answers(), commands);
  EXPECT_LE(server.answers(), commands + std::uint64_t{2} * options.pipeline);
}

TEST(Load, TheTimeAfterTheLastAcknowledgedWriteIsAnOutage) {
  ForgetfulRedis server(0, 0);
  server.be_busy();
  LoadOptions options = small(server);
  options.check_writes = false;
  const auto report = run_load(options);
  ASSERT_TRUE(report.has_value());
  // The one write divides the 300 ms into two gaps, of which one can be too short to count.
  EXPECT_GE(report->write_outage, 300'000'000 - kOutageGap - 1);
  EXPECT_GE(report->write_outage, report->longest_write_gap);
}

TEST(Load, AnOpenLoopAccountsForEverythingThatWasDue) {
  ForgetfulRedis server(0, 0);
  LoadOptions options = small(server);
  options.check_writes = false;
  options.stages = {{.rate = 1000, .seconds = 0.1}, {.rate = 3000, .seconds = 0.2}};
  const auto report = run_load(options);
  ASSERT_TRUE(report.has_value());
  const std::uint64_t known = report->operations + report->unsent;
  EXPECT_LE(known, 700U);
  EXPECT_GE(known, 700U - options.pipeline);  // requests in flight at the end get no reply
}

TEST(Load, WithRoomForEverythingNothingIsUnsent) {
  ForgetfulRedis server(0, 0);
  LoadOptions options = small(server);
  options.check_writes = false;
  options.pipeline = 4096;  // more than are due
  options.seconds = 0.1;
  options.stages = {{.rate = 40'000, .seconds = 0.1}};
  const auto report = run_load(options);
  ASSERT_TRUE(report.has_value());
  EXPECT_EQ(report->unsent, 0U);
}

TEST(Load, BusyIsNoError) {
  ForgetfulRedis server(0, 0);
  server.be_busy();
  LoadOptions options = small(server);
  options.check_writes = false;
  const auto report = run_load(options);
  ASSERT_TRUE(report.has_value());
  EXPECT_EQ(report->operations, 1U);
  EXPECT_EQ(report->errors, 0U);
  EXPECT_GT(report->busy, 0U);
  EXPECT_EQ(report->busy_latency.count(), report->busy);
  std::uint64_t busy = 0;
  for (const SecondReport& second : report->per_second) {
    busy += second.busy;
  }
  EXPECT_EQ(busy, report->busy);
  EXPECT_EQ(report->per_second.size(), 1U);
}

TEST(Load, EndsWithTheServersErrorWhenThereIsNoSuchDatabase) {
  ForgetfulRedis server(0, 0);
  LoadOptions options = small(server);
  options.database = 18;
  EXPECT_TRUE(run_load(options).has_value());
  ForgetfulRedis other(0, 0);
  other.have_one_database();
  options.endpoints = {other.endpoint()};
  const auto report = run_load(options);
  ASSERT_FALSE(report.has_value());
  EXPECT_EQ(report.error().code, base::ErrorCode::not_found);
  EXPECT_EQ(report.error().context,
            other.endpoint() + ": database 18: ERR DB index is out of range");
}

// One request at a time, so that the shares do not depend on how fast the servers are.
TEST(Load, RequestsAreSpreadByThePolicy) {
  const ForgetfulRedis a(0, 0);
  const ForgetfulRedis b(0, 0);
  const ForgetfulRedis c(0, 0);
  LoadOptions options = small(a);
  options.endpoints = {a.endpoint(), b.endpoint(), c.endpoint()};
  options.check_writes = false;
  options.load_keys = true;
  options.pipeline = 1;
  const auto shares = [&options] {
    std::vector<std::uint64_t> operations;
    for (const EndpointReport& one : run_load(options).value().endpoints) {
      operations.push_back(one.operations);
    }
    return operations;
  };
  EXPECT_EQ(shares(), (std::vector<std::uint64_t>{100, 0, 0}));  // a client keeps its endpoint
  for (const auto policy :
       {base::ChoicePolicy::round_robin, base::ChoicePolicy::least_connections}) {
    options.balance = policy;
    EXPECT_EQ(shares(), (std::vector<std::uint64_t>{34, 33, 33}));
  }
  options.balance = base::ChoicePolicy::weighted_round_robin;
  options.weights = {3, 1, 1};
  EXPECT_EQ(shares(), (std::vector<std::uint64_t>{60, 20, 20}));
}

// One connection breaks instead of replying. The other connections continue, and the broken one
// reconnects.
TEST(Load, ABalancedLoadOutlivesABrokenConnection) {
  const ForgetfulRedis good(0, 0);
  const ForgetfulRedis drops(0, 20);
  LoadOptions options = small(good);
  options.endpoints = {good.endpoint(), drops.endpoint()};
  options.balance = base::ChoicePolicy::round_robin;
  options.check_writes = false;
  options.load_keys = true;
  const auto report = run_load(options);
  ASSERT_TRUE(report.has_value());
  EXPECT_EQ(report->disconnects, 1U);
  EXPECT_GE(report->writes, 100U - options.pipeline);
  EXPECT_GT(report->endpoints[1].operations, 0U);
}

TEST(Load, ReadsAndLoadingAreNotChecked) {
  LoadOptions options;
  options.endpoints = {"127.0.0.1:1"};
  options.check_writes = true;
  options.read_ratio = 0.5;
  EXPECT_EQ(run_load(options).error().code, base::ErrorCode::invalid_argument);
}

}  // namespace
}  // namespace ostraka::bench
