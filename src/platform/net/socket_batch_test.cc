// Tests of the results of batched socket calls.
#include "platform/net/internal/socket_batch.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::net::internal {
namespace {

class SocketBatchTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto opened = SocketBatch::open();
    if (!opened.has_value()) {
      GTEST_SKIP() << opened.error().to_string();
    }
    batch = std::move(*opened);
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()), 0);
  }
  void TearDown() override {
    ::close(ends[0]);
    ::close(ends[1]);
  }
  void send(int fd, const std::vector<std::string_view>& texts) {
    const std::span<iovec> pieces = batch->pieces();
    for (std::size_t i = 0; i < texts.size(); ++i) {
      pieces[i] = {.iov_base = const_cast<char*>(texts[i].data()), .iov_len = texts[i].size()};
    }
    batch->add_send(fd, texts.size());
  }
  std::vector<int> run() {
    const std::span<const int> results = batch->run();
    return {results.begin(), results.end()};
  }

  std::unique_ptr<SocketBatch> batch;
  std::array<int, 2> ends = {-1, -1};
  std::array<char, 16> room = {};
};

TEST_F(SocketBatchTest, ResultsAreInTheOrderOfTheCalls) {
  batch->add_receive(ends[1], room);  // the calls do not wait, even on blocking sockets
  send(ends[0], {"one"});
  send(ends[0], {" two", " three"});
  EXPECT_EQ(run(), (std::vector<int>{-EAGAIN, 3, 10}));
  batch->add_receive(ends[0], room);
  batch->add_receive(ends[1], room);
  EXPECT_EQ(run(), (std::vector<int>{-EAGAIN, 13}));
  EXPECT_EQ(std::string_view(room.data(), 13), "one two three");
}

TEST_F(SocketBatchTest, AFullSocketTakesAPartAndThenNothing) {
  const std::string much(16U << 20, 'x');
  send(ends[0], {much});
  send(ends[0], {much});
  const std::vector<int> sent = run();
  EXPECT_GT(sent[0], 0);
  EXPECT_LT(sent[0], 16 << 20);
  EXPECT_EQ(sent[1], -EAGAIN);
}

TEST_F(SocketBatchTest, EndAndErrorAreResultsToo) {
  ::shutdown(ends[1], SHUT_RDWR);
  batch->add_receive(ends[0], room);
  send(ends[0], {"x"});
  batch->add_receive(-1, room);
  EXPECT_EQ(run(), (std::vector<int>{0, -EPIPE, -EBADF}));
  EXPECT_FALSE(batch->is_refused());
}

TEST_F(SocketBatchTest, EachCallHasRoomForOneChunk) {
  const std::vector<std::string_view> texts(batch->pieces().size(), "x");
  send(ends[0], texts);
  std::vector<int> expected = {static_cast<int>(texts.size())};
  while (expected.size() < SocketBatch::kCallsMax) {
    ASSERT_FALSE(batch->pieces().empty());
    send(ends[0], {"y"});
    expected.push_back(1);
  }
  EXPECT_EQ(run(), expected);
}

}  // namespace
}  // namespace ostraka::net::internal
