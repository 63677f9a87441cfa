#include "cluster/link/resp_link.h"

#include "codec/resp/resp_parser.h"
#include "codec/standby/link_reply.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_network.h"
#include "platform/sim_ports/sim_scheduler.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::link {
namespace {

using base::Duration;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr codec::RespLimits kLinkTestLimits;

// A node of the other cluster. It answers a request with its own name.
struct LinkTestNode {
  struct Client final : port::StreamHandler {
    Client(LinkTestNode& owner, std::unique_ptr<port::Stream> accepted)
        : node(owner), stream(std::move(accepted)) {}

    std::size_t on_bytes(base::ByteView bytes) override {
      codec::RespRequestParser parser(kLinkTestLimits);
      if (parser.parse(bytes) != codec::RespRequestParser::Status::request) {
        return 0;
      }
      const auto words = parser.arguments();
      const std::string last(words.back());
      node.seen.push_back(words.size() == 3 ? std::string(words[1]) + ":" + last : last);
      const std::string usual = words[0] == "AUTH" ? "+OK\r\n" : "$2\r\n" + node.name + "\r\n";
      stream->write(node.replies.contains(last) ? node.replies.at(last) : usual);
      return parser.consumed();
    }
    void on_closed(const base::Error& /*reason*/) override { is_closed = true; }

    LinkTestNode& node;
    std::unique_ptr<port::Stream> stream;
    bool is_closed = false;
  };

  LinkTestNode(sim_ports::SimFabric& fabric, sim_ports::SimExecutor& executor, std::string host)
      : name(std::move(host)), network(fabric, executor, name) {
    listener = network
                   .listen(name + ":6",
                           [this](std::unique_ptr<port::Stream> stream) {
                             Client& client = clients.emplace_back(*this, std::move(stream));
                             client.stream->start(client);
                           })
                   .value();
  }

  std::string name;
  sim_ports::SimNetwork network;
  std::unique_ptr<port::Listener> listener;
  std::deque<Client> clients;
  std::vector<std::string> seen;
  std::map<std::string, std::string> replies;  // by the last word of a command
};

class RespLinkTest : public ::testing::Test {
 protected:
  RespLinkTest() { link_->set_addresses({"p1:6", "p2:6"}); }

  void run(Duration span) { scheduler_.run_until(scheduler_.now() + span); }
  // The string stays empty until the call ends. An error is its name and its context.
  const std::string& start(const std::string& request) {
    std::string& outcome = outcomes_.emplace_back();
    link_->call(request, executor_.now() + Duration::seconds(1), [&outcome](const auto& reply) {
      EXPECT_EQ(outcome, "");
      outcome = reply.has_value()
                    ? *reply
                    : std::string(base::name_of(reply.error().code)) + " " + reply.error().context;
    });
    EXPECT_EQ(outcome, "") << "the callback runs in a later turn";
    return outcome;
  }
  std::string call(const std::string& request) {
    const std::string& outcome = start(request);
    run(Duration::seconds(2));
    return outcome;
  }

  sim_ports::SimScheduler scheduler_;
  sim_ports::SimClock clock_;
  sim_ports::SimFabric fabric_{scheduler_, 1};
  sim_ports::SimExecutor executor_{scheduler_, clock_, 1};
  sim_ports::SimNetwork network_{fabric_, executor_, "s1"};
  LinkTestNode p1_{fabric_, executor_, "p1"};
  LinkTestNode p2_{fabric_, executor_, "p2"};
  Login login_;
  std::deque<std::string> outcomes_;
  std::unique_ptr<Link> link_ = make_resp_link(executor_, network_, login_);
};

TEST_F(RespLinkTest, LogsInOncePerConnectionWithTheCurrentPassword) {
  fabric_.options().chunk_bytes_max = 1;
  login_.user = "copy";
  login_.password = "old";
  EXPECT_EQ(call("a"), "p1");
  login_.password = "new";
  EXPECT_EQ(call("b"), "p1");
  run(Duration::seconds(31));
  EXPECT_TRUE(p1_.clients.at(0).is_closed) << "it was idle";
  EXPECT_EQ(call("c"), "p1");
  EXPECT_THAT(p1_.seen, ElementsAre("copy:old", "a", "b", "copy:new", "c"));
}

TEST_F(RespLinkTest, SendsNoRequestAfterAFailedLogin) {
  login_.password = "s3cret";
  p1_.replies["s3cret"] = "-WRONGPASS invalid password\r\n";
  EXPECT_EQ(call("a"),
            "unauthenticated p1:6: the login as 'default' failed: WRONGPASS invalid password");
  EXPECT_THAT(p1_.seen, ElementsAre("default:s3cret"));
  EXPECT_EQ(call("a"), "p2");
}

TEST_F(RespLinkTest, CarriesTheCodeAndContextOfAnError) {
  p1_.replies["a"] =
      "-" + codec::link_error_text({base::ErrorCode::cursor_too_old, "k 7"}) + "\r\n";
  EXPECT_EQ(call("a"), "cursor_too_old k 7");
  EXPECT_EQ(call("b"), "p1");
  EXPECT_EQ(p1_.clients.size(), 1U);
}

TEST_F(RespLinkTest, TriesAnotherNodeAfterARefusalOrAStrangeReply) {
  for (const auto& [reply, outcome] : std::vector<std::pair<std::string, std::string>>{
           {"-STANDBY 12 cut off\r\n", "no_leader cut off"},
           {"-STANDBY 65548 \x1b[2J\r\n", "unknown_outcome  [2J"},
           {"-NOAUTH Authentication required.\r\n", "unauthenticated p1:6: NOAUTH"},
           {"-NOPERM no\r\n", "permission_denied p1:6"},
           {"-TRYAGAIN this node was removed\r\n", "busy p1:6"},
           {"-ERR unknown command 'OSTRAKA.STANDBY'\r\n", "unsupported p1:6"},
           {"-ERR other\r\n", "unknown_outcome p1:6: ERR other"},
           {"HTTP/1.1 400", "malformed p1:6"},
           {"+OK\r\n", "malformed p1:6"},
           {"$-1\r\n", "malformed p1:6"},
           {"$1\r\nabc", "malformed p1:6"},
           {"-" + std::string(10'000, 'e'), "malformed p1:6"},
           {"$" + std::to_string(kLinkReplyBytesMax + 1) + "\r\n", "too_large p1:6"},
           {"$536870912\r\n", "deadline_exceeded p1:6"},
           {"", "deadline_exceeded p1:6"}}) {
    link_->set_addresses({});
    link_->set_addresses({"p1:6", "p2:6"});
    p1_.replies["a"] = reply;
    EXPECT_THAT(call("a"), StartsWith(outcome));
    EXPECT_EQ(call("a"), "p2") << outcome;
  }
}

TEST_F(RespLinkTest, DoesNotReportDamageAtTheSourceAsDamageOfTheCopy) {
  const std::string data_request = "\x01";
  p1_.replies[data_request] =
      "-" + codec::link_error_text({base::ErrorCode::corruption, "table 7"}) + "\r\n";
  EXPECT_EQ(call(data_request), "io_error p1:6: stored data is damaged: table 7");
  EXPECT_EQ(call(data_request), "p2");
}

TEST_F(RespLinkTest, CallsThatFailTogetherAdvanceTheAddressOnce) {
  fabric_.partition("s1", "p1");
  const std::string& first = start("a");
  EXPECT_THAT(call("b"), HasSubstr("p1:6"));
  EXPECT_THAT(first, StartsWith("deadline_exceeded"));
  fabric_.heal_all();
  EXPECT_EQ(call("c"), "p2");
  fabric_.reject("s1", "p2");
  run(Duration::seconds(1));
  EXPECT_THAT(call("d"), StartsWith("connection_refused"));
  EXPECT_EQ(call("e"), "p1");
  EXPECT_THAT(p1_.seen, ElementsAre("e")) << "a request is never sent after its deadline";
}

TEST_F(RespLinkTest, ReportsALostConnectionOnlyToACallInFlight) {
  EXPECT_EQ(call("a"), "p1");
  fabric_.reset_connections("s1", "p1");
  run(Duration::milliseconds(10));
  p1_.replies["b"] = "";
  const std::string& outcome = start("b");
  run(Duration::milliseconds(10));
  EXPECT_EQ(outcome, "");
  fabric_.reset_connections("s1", "p1");
  run(Duration::milliseconds(10));
  EXPECT_THAT(outcome, StartsWith("connection_closed p1:6"));
  EXPECT_THAT(p1_.seen, ElementsAre("a", "b"));
}

TEST_F(RespLinkTest, DataCallsDoNotDelayAControlCall) {
  p1_.replies["\x01"] = "";
  for (std::size_t i = 0; i < kDataCallsMax; ++i) {
    start("\x01");
  }
  const std::string& refused = start("\x01");
  const std::string& control = start("control");
  run(Duration::milliseconds(10));
  EXPECT_THAT(refused, StartsWith("busy"));
  EXPECT_EQ(control, "p1");
}

TEST_F(RespLinkTest, OnlyDataThatKeepsArrivingOutlastsTheDeadline) {
  fabric_.options().bytes_per_ms = 100;
  const std::string value(300'000, 'v');
  p1_.replies["\x01"] = p1_.replies["control"] = "$300000\r\n" + value + "\r\n";
  const std::string& data = start("\x01");
  EXPECT_THAT(call("control"), StartsWith("deadline_exceeded"));
  run(Duration::seconds(2));
  EXPECT_TRUE(data == value);
}

TEST_F(RespLinkTest, NewAddressesApplyToTheNextCall) {
  const std::string& first = start("a");
  link_->set_addresses({"p2:6"});
  EXPECT_EQ(call("b"), "p2");
  EXPECT_EQ(first, "p1");
  EXPECT_EQ(call("c"), "p2");
  link_->set_addresses({});
  EXPECT_THAT(call("d"), StartsWith("connection_refused"));
}

TEST_F(RespLinkTest, DestructionRunsNoCallback) {
  p1_.replies["slow"] = "";
  const std::string& slow = start("slow");
  link_->call("a", base::Instant::never(), [this](const auto& /*reply*/) {
    start("connecting");
    start("connecting");
    link_->set_addresses({});
    start("refused");
    link_.reset();
  });
  run(Duration::seconds(2));
  ASSERT_EQ(link_, nullptr);
  EXPECT_EQ(slow, "");
  EXPECT_THAT(outcomes_, ::testing::Each(""));
}

}  // namespace
}  // namespace ostraka::link
