// Contract tests of ReactorGroup, run by the real and the simulated implementations.
//
// Each implementation instantiates ReactorGroupContract with a factory for a GroupHarness. The
// tests share plain variables between reactors wherever the contract allows it, so that
// ThreadSanitizer checks the synchronisation.
#pragma once

#include "base/time.h"
#include "port/network.h"
#include "port/reactor_group.h"

#include <gtest/gtest.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::port {

inline constexpr std::size_t kContractReactors = 4;

class GroupHarness {
 public:
  GroupHarness() = default;
  GroupHarness(const GroupHarness&) = delete;
  GroupHarness& operator=(const GroupHarness&) = delete;
  virtual ~GroupHarness() = default;
  virtual ReactorGroup& group() = 0;  // of kContractReactors
  virtual std::string listen_address() = 0;
  // Runs the main reactor until `done` or `limit`; returns done().
  virtual bool run_until(const std::function<bool()>& done, base::Duration limit) = 0;
};

using GroupHarnessFactory = std::unique_ptr<GroupHarness> (*)();

class ReactorGroupContract : public ::testing::TestWithParam<GroupHarnessFactory> {
 protected:
  static constexpr base::Duration kLimit = base::Duration::seconds(20);
  bool run_until(const std::function<bool()>& done) { return harness->run_until(done, kLimit); }
  // Runs `work` in a callback of the main reactor.
  void on_main(const std::function<void()>& work) {
    bool is_done = false;
    group.executor(kMainReactor).post([&] {
      work();
      is_done = true;
    });
    ASSERT_TRUE(run_until([&] { return is_done; }));
  }
  [[nodiscard]] std::string usable_reactors() const {
    std::string usable;
    for (std::size_t reactor = 0; reactor < group.size(); ++reactor) {
      usable += group.may_use(reactor) ? std::to_string(reactor) : "";
    }
    return usable;
  }

  std::unique_ptr<GroupHarness> harness = GetParam()();
  ReactorGroup& group = harness->group();
};
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(ReactorGroupContract);

TEST_P(ReactorGroupContract, TheMessagesOfEachSenderArriveOnceAndInOrder) {
  constexpr int kMessages = 2000;
  // By receiver and sender. Each row is used only on its receiver.
  std::array<std::array<int, kContractReactors>, kContractReactors> next = {};
  std::size_t finished = 0;
  const auto receive = [&](std::size_t from, std::size_t to, int number) {
    EXPECT_EQ(next[to][from]++, number);
    if (number == kMessages - 1) {
      group.send(kMainReactor, [&finished] { ++finished; });
    }
  };
  for (std::size_t from = 0; from < kContractReactors; ++from) {
    group.send(from, [this, &receive, from] {
      for (int number = 0; number < kMessages; ++number) {
        for (std::size_t to = 0; to < kContractReactors; ++to) {
          group.send(to, [&receive, from, to, number] { receive(from, to, number); });
        }
      }
    });
  }
  EXPECT_TRUE(run_until([&] { return finished == kContractReactors * kContractReactors; }));
}

// Only one message exists at a time, so a lost wakeup stops the round for good.
TEST_P(ReactorGroupContract, AMessageWakesASleepingReactor) {
  constexpr std::size_t kHops = 500 * kContractReactors;
  bool is_done = false;
  std::function<void(std::size_t)> pass = [&](std::size_t hop) {
    if (hop == kHops) {
      is_done = true;
    } else {
      group.send((hop + 1) % kContractReactors, [&pass, hop] { pass(hop + 1); });
    }
  };
  pass(0);
  EXPECT_TRUE(run_until([&] { return is_done; }));
  group.run_exclusively([] {});  // the last sender has left `pass`
}

TEST_P(ReactorGroupContract, AReactorMayUseOnlyItselfExceptInExclusiveWork) {
  std::vector<std::string> seen;
  on_main([&] {
    seen.push_back(usable_reactors());
    group.run_exclusively([&] {
      group.run_exclusively([&] { seen.push_back(usable_reactors()); });
      seen.push_back(usable_reactors());
    });
    seen.push_back(usable_reactors());
    group.send(2, [&] {
      group.send(kMainReactor, [&seen, usable = usable_reactors()] { seen.push_back(usable); });
    });
  });
  ASSERT_TRUE(run_until([&] { return seen.size() == 5; }));
  EXPECT_EQ(seen, (std::vector<std::string>{"0", "0123", "0123", "0", "2"}));
}

TEST_P(ReactorGroupContract, ExclusiveWorkSeesBusyReactorsBetweenCallbacks) {
  struct Counters {
    std::uint64_t entered = 0;
    std::uint64_t left = 0;
  };
  std::array<Counters, kContractReactors> counters;
  bool should_stop = false;  // read by all reactors, and changed only in exclusive work
  std::size_t stopped = 0;
  std::function<void(std::size_t)> spin = [&](std::size_t reactor) {
    ++counters[reactor].entered;
    if (should_stop) {
      group.send(kMainReactor, [&stopped] { ++stopped; });
    } else {
      group.send(reactor, [&spin, reactor] { spin(reactor); });
    }
    ++counters[reactor].left;
  };
  // Exclusive work may use another reactor's executor.
  on_main([&] {
    group.run_exclusively([&] {
      for (std::size_t reactor = 1; reactor < kContractReactors; ++reactor) {
        group.executor(reactor).post([&spin, reactor] { spin(reactor); });
      }
    });
  });
  const auto check = [&] {
    for (const Counters& each : counters) {
      EXPECT_EQ(each.entered, each.left);
    }
  };
  for (int round = 0; round < 20; ++round) {
    on_main([&] { group.run_exclusively(check); });
  }
  group.run_exclusively([&] { should_stop = true; });
  ASSERT_TRUE(run_until([&] { return stopped == kContractReactors - 1; }));
  group.run_exclusively(check);
}

TEST_P(ReactorGroupContract, AStopLastsUntilItIsEnded) {
  std::string ran;  // on reactor 1
  bool is_done = false;
  on_main([&] {
    group.stop_others();
    group.send(1, [&ran] { ran += 'a'; });
    group.send(1, [&] {
      ran += 'b';
      group.send(kMainReactor, [&is_done] { is_done = true; });
    });
  });
  EXPECT_FALSE(harness->run_until([&] { return is_done; }, base::Duration::milliseconds(20)));
  on_main([&] {
    EXPECT_EQ(usable_reactors(), "0123");
    EXPECT_EQ(ran, "");
    group.resume_others();
  });
  ASSERT_TRUE(run_until([&] { return is_done; }));
  EXPECT_EQ(ran, "ab");
}

// Records its input and the end of the stream. With `echoes`, it also writes the input back.
class GroupContractPeer final : public StreamHandler {
 public:
  std::size_t on_bytes(base::ByteView bytes) override {
    received.append(bytes);
    if (echoes) {
      stream->write(bytes);
    }
    return bytes.size();
  }
  void on_closed(const base::Error& /*reason*/) override { on_end(); }

  std::unique_ptr<Stream> stream;
  std::string received;
  bool echoes = false;
  std::function<void()> on_end = [] {};
};

TEST_P(ReactorGroupContract, AStreamWorksOnTheReactorThatItWasHandedTo) {
  GroupContractPeer server;
  GroupContractPeer client;
  std::string ended_on;
  server.echoes = true;
  server.on_end = [&] {
    server.stream.reset();
    group.send(kMainReactor, [&ended_on, usable = usable_reactors()] { ended_on = usable; });
  };
  const auto listener = group.network().listen(harness->listen_address(), [&](auto accepted) {
    group.hand_over(std::move(accepted), 3, [&](std::unique_ptr<Stream> arrived) {
      server.stream = std::move(arrived);
      server.stream->start(server);
    });
  });
  ASSERT_TRUE(listener.has_value());
  const base::Instant deadline = group.executor(kMainReactor).now() + kLimit;
  group.network().connect((*listener)->address(), deadline, [&](auto dialled) {
    ASSERT_TRUE(dialled.has_value());
    client.stream = std::move(*dialled);
    client.stream->start(client);
    client.stream->write("hello");
  });
  EXPECT_TRUE(run_until([&] { return client.received == "hello"; }));
  client.stream.reset();
  EXPECT_TRUE(run_until([&] { return !ended_on.empty(); }));
  EXPECT_EQ(ended_on, "3");
  group.run_exclusively([] {});  // reactor 3 has left `server`
}

}  // namespace ostraka::port
