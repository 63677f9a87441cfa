// Tests of the real reactor's durable writes: the contract with io_uring, without it, and in a
// sandbox that forbids it, and the handling of each kernel result. Also its file reads, which
// share the ring.
#include "platform/file/posix_file_system.h"
#include "platform/net/network.h"
#include "platform/net/reactor.h"
#include "port/durable_write_contract.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace ostraka::net {
namespace {

using base::Duration;

constexpr Duration kLimit = Duration::seconds(20);
constexpr unsigned kLane = 3;

class RealHarness final : public port::DurableWriteHarness {
 public:
  explicit RealHarness(bool ring) {
    std::string pattern = (std::filesystem::temp_directory_path() / "ostraka_XXXXXX").string();
    folder_ = ::mkdtemp(pattern.data());
    files_ = file::open_file_system(folder_).value();
    if (ring) {
      static_cast<void>(reactor_->open_ring());  // the contract also holds if io_uring is forbidden
    }
  }
  ~RealHarness() override { std::filesystem::remove_all(folder_); }
  port::Executor& executor() override { return *reactor_; }
  port::FileSystem& files() override { return *files_; }
  bool run_until(const std::function<bool()>& done) override {
    return reactor_->run_until(done, kLimit);
  }
  void destroy_executor() override { reactor_.reset(); }

 private:
  std::string folder_;
  std::unique_ptr<port::FileSystem> files_;
  std::unique_ptr<Reactor> reactor_ = std::make_unique<Reactor>();
};

std::unique_ptr<port::DurableWriteHarness> with_ring() {
  return std::make_unique<RealHarness>(true);
}
std::unique_ptr<port::DurableWriteHarness> with_threads() {
  return std::make_unique<RealHarness>(false);
}

// A file with a fixed descriptor, whose interpretation of kernel results is set by the test.
class ScriptedFile final : public port::File {
 public:
  explicit ScriptedFile(int descriptor) : descriptor_(descriptor) {}
  base::Result<std::size_t> read_at(std::uint64_t, std::span<char>) override { return 0; }
  base::Status write_at(std::uint64_t, std::span<const base::ByteView>) override { return {}; }
  base::Status write_durably_at(std::uint64_t, std::span<const base::ByteView>) override {
    ++thread_writes;
    return {};
  }
  std::optional<port::DirectWrite> prepare_direct(std::uint64_t offset,
                                                  std::span<const base::ByteView> pieces) override {
    if (on_prepare) {
      on_prepare();
    }
    port::DirectWrite write;
    write.descriptor = descriptor_;
    write.offset = offset;
    write.bytes = pieces[0].size();
    write.buffer.reset(static_cast<char*>(std::malloc(write.bytes)));
    pieces[0].copy(write.buffer.get(), write.bytes);
    return write;
  }
  std::optional<base::Status> outcome_of(const port::DirectWrite&, std::int64_t result) override {
    results += std::to_string(result) + " ";
    return outcome;
  }
  base::Status sync() override { return {}; }
  base::Status preallocate(std::uint64_t) override { return {}; }
  base::Status truncate(std::uint64_t) override { return {}; }
  base::Result<std::uint64_t> size() override { return 0; }

  std::optional<base::Status> outcome = base::Status();
  std::function<void()> on_prepare;
  std::string results;
  int thread_writes = 0;

 private:
  int descriptor_;
};

class Pipe {
 public:
  Pipe() { EXPECT_EQ(::pipe2(ends.data(), O_CLOEXEC), 0); }
  ~Pipe() {
    ::close(ends[0]);
    ::close(ends[1]);
  }
  Pipe(const Pipe&) = delete;
  Pipe& operator=(const Pipe&) = delete;
  std::array<int, 2> ends = {};
};

class RingTest : public ::testing::Test {
 protected:
  void SetUp() override {
    const base::Status opened = reactor->open_ring();
    if (!opened.has_value()) {
      GTEST_SKIP() << opened.error().to_string();
    }
  }
  void start(ScriptedFile& file, const std::string& bytes) {
    contents = bytes;
    piece = contents;
    write.file = &file;
    write.pieces = {&piece, 1};
    write.status = base::fail(base::ErrorCode::cancelled);
    reactor->write_durably(kLane, write, [this] { ++ends; });
  }
  void turn() {
    int asked = 0;
    reactor->run_until([&asked] { return asked++ > 0; }, kLimit);
  }
  void finish() {
    const int before = ends;
    EXPECT_TRUE(reactor->run_until([&] { return ends > before; }, kLimit));
    EXPECT_EQ(ends, before + 1);
  }

  Pipe pipe;
  std::string contents;
  base::ByteView piece;
  port::DurableWrite write;
  int ends = 0;
  std::unique_ptr<Reactor> reactor = std::make_unique<Reactor>();
};

TEST_F(RingTest, TheKernelWritesWhatTheFileHandsOut) {
  ScriptedFile file(pipe.ends[1]);
  for (int i = 1; i <= 200; ++i) {  // more writes than the ring has entries
    start(file, "hello");
    EXPECT_EQ(ends, i - 1);
    finish();
    EXPECT_TRUE(write.status.has_value());
    std::string got(6, '?');
    EXPECT_EQ(::read(pipe.ends[0], got.data(), got.size()), 5);
    EXPECT_EQ(got, "hello?");
  }
  EXPECT_EQ(file.thread_writes, 0);
  EXPECT_EQ(reactor->stats().ring_writes, 200U);
}

class Silent final : public port::StreamHandler {
 public:
  std::size_t on_bytes(base::ByteView bytes) override { return bytes.size(); }
  void on_closed(const base::Error&) override {}
};

// "peer" must reach the kernel before the disk write starts, and "client" after it.
TEST_F(RingTest, AWriteBeginsAfterEarlierSends) {
  const std::unique_ptr<port::Network> network = make_network(*reactor);
  std::vector<std::unique_ptr<port::Stream>> accepted;
  const auto listener =
      network->listen("127.0.0.1:0", [&](auto stream) { accepted.push_back(std::move(stream)); });
  ASSERT_TRUE(listener.has_value());
  std::vector<std::unique_ptr<port::Stream>> streams;
  Silent handler;
  for (int i = 0; i < 2; ++i) {
    network->connect((*listener)->address(), reactor->now() + kLimit, [&](auto stream) {
      streams.push_back(std::move(stream).value());
      streams.back()->start(handler);
    });
  }
  ASSERT_TRUE(reactor->run_until([&] { return streams.size() == 2; }, kLimit));
  ScriptedFile file(pipe.ends[1]);
  std::string waiting;
  file.on_prepare = [&] {
    waiting = std::to_string(streams[0]->pending_bytes()) + " " +
              std::to_string(streams[1]->pending_bytes());
  };
  streams[1]->send_first();
  start(file, "x");
  streams[0]->write(base::ByteView("client"));
  streams[1]->write(base::ByteView("peer"));
  finish();
  EXPECT_EQ(waiting, "6 0");
  EXPECT_EQ(streams[0]->pending_bytes(), 0U);
}

TEST_F(RingTest, AnErrorIsWhatTheFileMakesOfTheKernels) {
  ScriptedFile file(pipe.ends[0]);  // a read-only descriptor
  file.outcome = base::fail(base::ErrorCode::disk_full);
  start(file, "x");
  finish();
  EXPECT_EQ(file.results, std::to_string(-EBADF) + " ");
  ASSERT_FALSE(write.status.has_value());
  EXPECT_EQ(write.status.error().code, base::ErrorCode::disk_full);
  EXPECT_EQ(file.thread_writes, 0);
}

TEST_F(RingTest, WhatTheFileCannotJudgeIsWrittenAgainByAThread) {
  ScriptedFile file(pipe.ends[1]);
  file.outcome = std::nullopt;
  start(file, "x");
  finish();
  EXPECT_EQ(file.results, "1 ");
  EXPECT_TRUE(write.status.has_value());
  EXPECT_EQ(file.thread_writes, 1);
  file.outcome = base::Status();  // the lane is free again
  start(file, "x");
  finish();
  EXPECT_EQ(file.thread_writes, 1);
}

TEST_F(RingTest, DestroyingTheReactorWaitsForTheKernel) {
  ScriptedFile file(pipe.ends[1]);
  const int capacity = ::fcntl(pipe.ends[1], F_SETPIPE_SZ, 4096);
  ASSERT_GE(capacity, 4096);
  const auto full = static_cast<std::size_t>(capacity);
  ASSERT_EQ(::write(pipe.ends[1], std::string(full, '-').data(), full), capacity);
  start(file, std::string("kept"));
  turn();
  std::atomic<bool> drained = false;
  std::thread reader([&] {
    std::string old(full, '?');
    drained = true;
    EXPECT_EQ(::read(pipe.ends[0], old.data(), old.size()), capacity);
  });
  reactor.reset();
  EXPECT_TRUE(drained) << "there was no room for the write before";
  reader.join();
  EXPECT_EQ(ends, 0);
  ASSERT_EQ(file.results, "4 ") << "else there is nothing to read";
  std::string got(4, '?');
  EXPECT_EQ(::read(pipe.ends[0], got.data(), got.size()), 4);
  EXPECT_EQ(got, "kept");
}

TEST_F(RingTest, ReadsAreBoundedAndSpreadOverTurns) {
  if (!reactor->can_read()) {
    GTEST_SKIP() << "the kernel is too old";
  }
  const int file = ::memfd_create("digits", MFD_CLOEXEC);
  const base::ByteView digits = "0123456789";
  ASSERT_EQ(::write(file, digits.data(), digits.size()), 10);
  reactor->read(-1, 0, 1, [this](base::ByteView bytes) {
    EXPECT_EQ(bytes, "");
    ++ends;
  });
  int started = 1;
  for (; reactor->can_read() && started < 10'000; ++started) {
    const std::size_t offset = static_cast<std::size_t>(started) % digits.size();
    reactor->read(file, offset, 3, [this, digits, offset](base::ByteView bytes) {
      EXPECT_EQ(bytes, digits.substr(offset, 3));
      ++ends;
    });
  }
  EXPECT_EQ(started, 1024);
  EXPECT_EQ(ends, 0);
  int before = 0;
  EXPECT_TRUE(reactor->run_until(
      [&] {
        EXPECT_LE(ends - std::exchange(before, ends), 32);
        return ends == started;
      },
      kLimit));
  EXPECT_EQ(reactor->stats().ring_reads, 1024U);
  ::close(file);
}

// A read of the empty pipe stands for a disk that does not answer.
TEST_F(RingTest, AReadHoldsUpNoWriteButTheDestructor) {
  if (!reactor->can_read()) {
    GTEST_SKIP() << "the kernel is too old";
  }
  reactor->read(pipe.ends[0], 0, 1, [](base::ByteView) { ADD_FAILURE() << "called back"; });
  const Pipe other;
  ScriptedFile file(other.ends[1]);
  start(file, "x");
  finish();
  std::atomic<bool> answered = false;
  std::thread disk([&] {
    answered = true;
    EXPECT_EQ(::write(pipe.ends[1], "x", 1), 1);
  });
  reactor.reset();
  EXPECT_TRUE(answered);
  disk.join();
}

// Makes a system call fail with EPERM on this thread and on the threads that it starts.
bool forbid(int call) {
  std::array<sock_filter, 4> program = {
      {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
       BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, static_cast<unsigned>(call), 0, 1),
       BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
       BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)}};
  const sock_fprog filter = {.len = program.size(), .filter = program.data()};
  return ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
         ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0;
}

class Taker final : public port::StreamHandler {
 public:
  std::size_t on_bytes(base::ByteView bytes) override {
    received += bytes;
    return bytes.size();
  }
  void on_closed(const base::Error& reason) override { ADD_FAILURE() << reason.to_string(); }
  std::string received;
};

void expect_sockets_work(Reactor& reactor) {
  const std::unique_ptr<port::Network> network = make_network(reactor);
  Taker taker;
  std::vector<std::unique_ptr<port::Stream>> streams;
  const auto start = [&](std::unique_ptr<port::Stream> stream) {
    stream->start(taker);
    streams.push_back(std::move(stream));
  };
  const auto listener = network->listen("127.0.0.1:0", start);
  ASSERT_TRUE(listener.has_value()) << listener.error().to_string();
  for (int i = 0; i < 2; ++i) {
    network->connect((*listener)->address(), reactor.now() + kLimit,
                     [&](auto stream) { start(std::move(*stream)); });
  }
  EXPECT_TRUE(reactor.run_until([&] { return streams.size() == 4; }, kLimit));
  for (std::size_t bytes = 4; bytes <= 12; bytes += 4) {
    for (const auto& stream : streams) {
      stream->write("x");
    }
    EXPECT_TRUE(reactor.run_until([&] { return taker.received.size() == bytes; }, kLimit));
  }
}

void expect_reads_are_given_up(Reactor& reactor) {
  int waiting = 0;
  for (; waiting < 100 && reactor.can_read(); ++waiting) {  // more than get a slot
    reactor.read(-1, 0, 1, [&waiting](base::ByteView bytes) { waiting -= bytes.empty() ? 1 : 0; });
  }
  EXPECT_TRUE(reactor.run_until([&] { return waiting == 0; }, kLimit));
  EXPECT_FALSE(reactor.can_read());
  EXPECT_EQ(reactor.stats().ring_reads, 0U);
}

TEST(RingSandboxTest, AnySystemCallOfItMayBeForbidden) {
  bool skipped = false;
  for (const int call : {__NR_io_uring_setup, __NR_io_uring_enter}) {
    std::thread([&skipped, call] {
      if (!forbid(call)) {
        skipped = true;
        return;
      }
      Reactor reactor;
      const base::Status opened = reactor.open_ring();
      if (call == __NR_io_uring_setup) {
        ASSERT_FALSE(opened.has_value());
        EXPECT_EQ(opened.error().code, base::ErrorCode::unsupported);
        EXPECT_EQ(opened.error().context, "Operation not permitted");
      }
      Pipe pipe;
      ScriptedFile file(pipe.ends[1]);
      const base::ByteView piece = "x";
      port::DurableWrite write{.file = &file, .offset = 0, .pieces = {&piece, 1}, .status = {}};
      int ends = 0;
      for (int i = 1; i <= 3; ++i) {
        reactor.write_durably(kLane, write, [&ends] { ++ends; });
        EXPECT_TRUE(reactor.run_until([&] { return ends == i; }, kLimit));
        EXPECT_EQ(file.thread_writes, i);
      }
      EXPECT_EQ(reactor.stats().ring_writes, 0U);
      EXPECT_EQ(file.results, "");
      expect_sockets_work(reactor);
      Reactor reader;
      static_cast<void>(reader.open_ring());
      expect_reads_are_given_up(reader);
    }).join();
  }
  if (skipped) {
    GTEST_SKIP() << "no seccomp filters here";
  }
}

}  // namespace
}  // namespace ostraka::net

namespace ostraka::port {
INSTANTIATE_TEST_SUITE_P(Ring, DurableWriteContract, ::testing::Values(&net::with_ring));
INSTANTIATE_TEST_SUITE_P(Threads, DurableWriteContract, ::testing::Values(&net::with_threads));
}  // namespace ostraka::port
