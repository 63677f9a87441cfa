#include "replication/replica_store/reactors/mailbox.h"

#include "platform/sim_ports/sim_reactor_group.h"
#include "platform/sim_ports/sim_scheduler.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace ostraka::store {
namespace {

class MailboxTest : public ::testing::Test {
 protected:
  void send(const std::string& text) {
    mailbox_->send(text, [](std::string& log, const base::Buffer& bytes) { log += bytes.view(); });
  }
  // Ends the sender's turn. Its messages take at least a microsecond.
  void end_turn() { scheduler_.run_until(scheduler_.now()); }
  void run() { scheduler_.run_until(scheduler_.now() + base::Duration::seconds(1)); }

  sim_ports::SimScheduler scheduler_;
  sim_ports::SimFabric fabric_{scheduler_, 1};
  sim_ports::SimClock clock_;
  sim_ports::SimExecutor main_{scheduler_, clock_, 1};
  sim_ports::SimNetwork network_{fabric_, main_, "n"};
  sim_ports::SimReactorGroup reactors_{main_, network_, 2, 1};
  std::string received_;
  std::unique_ptr<Mailbox<std::string>> mailbox_ =
      std::make_unique<Mailbox<std::string>>(reactors_, 0, 1, received_);
};

TEST_F(MailboxTest, KeepsTheOrderAcrossMessages) {
  std::string sent;
  for (int i = 0; i < 1000; ++i) {
    const std::string text = i % 3 == 0 ? "" : std::to_string(i) + ",";
    send(text);
    sent += text;
  }
  EXPECT_EQ(received_, "");
  run();
  EXPECT_EQ(received_, sent);
}

TEST_F(MailboxTest, ABypassRunsTheCallsInTransitFirstAndOnlyOnce) {
  send("a");
  end_turn();
  mailbox_->send([this] { send("c"); });
  send("b");
  mailbox_->begin_bypass();
  EXPECT_EQ(received_, "abc");
  send("d");
  EXPECT_EQ(received_, "abcd");
  mailbox_->end_bypass();
  send("e");
  EXPECT_EQ(received_, "abcd");
  run();
  EXPECT_EQ(received_, "abcde");
}

TEST_F(MailboxTest, CountsTheBytesInTransit) {
  send("abc");
  end_turn();
  EXPECT_TRUE(mailbox_->holds_more_than(2));
  EXPECT_FALSE(mailbox_->holds_more_than(3));
  run();
  EXPECT_FALSE(mailbox_->holds_more_than(0));
}

// A call may own objects of the node, which must not outlive it in a reactor's queue.
TEST_F(MailboxTest, DestructionDestroysTheCallsInTransit) {
  const auto owned = std::make_shared<int>();
  mailbox_->send([this, owned] { received_ = "called"; });
  end_turn();
  mailbox_.reset();
  EXPECT_EQ(owned.use_count(), 1);
  run();
  EXPECT_EQ(received_, "");
}

}  // namespace
}  // namespace ostraka::store
