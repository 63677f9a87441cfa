// Implements the product's ports (executor, log and transport) on a process's events and effects,
// for the leaderless service. The ports only collect requests; the process executes them.
//
// Threads: none.
#pragma once

#include "base/time.h"
#include "lab/core/process.h"
#include "port/executor.h"
#include "port/log_store.h"
#include "replication/peer/transport.h"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::lab::quorums {

// One process step is one reactor turn. All timers share a single process timer.
class StepExecutor final : public port::Executor {
 public:
  explicit StepExecutor(base::Instant now) : now_(now) {}

  void begin_step(base::Instant now) { now_ = now; }
  void fire_due();
  // Runs all posted closures. Returns the next timer's deadline on the process's clock.
  [[nodiscard]] base::Instant end_step();

  [[nodiscard]] base::Instant now() override;
  [[nodiscard]] base::WallTime wall_now() override;
  void post(port::Closure closure) override { posted_.push_back(std::move(closure)); }
  void post_end_of_turn(port::Closure closure) override { last_.push_back(std::move(closure)); }
  void post_remote(port::Closure closure) override { post(std::move(closure)); }
  [[nodiscard]] std::unique_ptr<port::Timer> make_timer(port::Closure on_fire) override;
  void run_blocking(unsigned lane, port::Closure job, port::Closure done) override;

 private:
  class StepTimer;
  using Due = std::pair<base::Instant, std::uint64_t>;  // time, sequence number

  base::Instant now_;
  std::deque<port::Closure> posted_;
  std::deque<port::Closure> last_;
  std::map<Due, port::Closure*> armed_;
  std::uint64_t armings_ = 0;
};

// An append-only log in the process's stable storage.
class StoredLog final : public port::LogStore {
 public:
  explicit StoredLog(const Storage& storage);

  // Valid until take_recovered().
  [[nodiscard]] const std::vector<port::LogEntry>& found() const { return found_.entries; }
  // Emits this step's appends as writes.
  void write(Effects& effects);
  // The entries that `token` makes durable. notify_durable() then informs the service.
  [[nodiscard]] std::vector<port::LogEntry> take_durable(WriteToken token);
  void notify_durable();

  [[nodiscard]] base::Result<port::RecoveredLog> take_recovered(model::ShardId) override {
    return std::exchange(found_, {});
  }
  void attach(model::ShardId, port::DurableListener& listener) override { listener_ = &listener; }
  void remove_listener(model::ShardId) override { listener_ = nullptr; }
  void append(model::ShardId shard, std::uint64_t cookie, port::LogWrite write) override;
  [[nodiscard]] port::LogStoreStats stats() const override { return {}; }

  // Unused: a run has no shards or checkpoints.
  [[nodiscard]] std::vector<model::ShardId> shards() const override { unused(); }
  void read(model::ShardId, model::LogIndex, model::LogIndex, std::size_t, OnRead) override {
    unused();
  }
  void compact(model::ShardId, model::LogIndex, model::Term) override { unused(); }
  void reset(model::ShardId, std::uint64_t, model::LogIndex, model::Term,
             const protocol::HardState&) override {
    unused();
  }
  void start_after(model::ShardId, std::uint64_t, model::LogIndex, model::Term) override {
    unused();
  }
  [[nodiscard]] std::uint64_t pinned_bytes(model::ShardId) const override { unused(); }

 private:
  struct Appended {
    std::uint64_t cookie = 0;
    std::vector<port::LogEntry> entries;
    WriteToken token = {};  // none until its step ends
  };
  [[noreturn]] static void unused();

  port::RecoveredLog found_;
  port::DurableListener* listener_ = nullptr;
  std::deque<Appended> appended_;
  std::uint64_t durable_ = 0;
};

// All peers always count as connected; the laboratory's network decides each frame's fate.
class FrameCollector final : public peer::Transport {
 public:
  struct Frame {
    model::NodeId to;
    std::string body;
  };
  [[nodiscard]] std::vector<Frame> take() { return std::exchange(frames_, {}); }

  bool send_frame(model::NodeId to, peer::Channel, peer::FrameType, model::ShardId,
                  base::ByteView body) override {
    frames_.push_back({to, std::string(body)});
    return true;
  }

  // Unused: a run has no node around the service.
  [[nodiscard]] base::Status start(const std::string&, peer::TransportHandler&) override {
    unused();
  }
  [[nodiscard]] base::Status listen(const std::string&) override { unused(); }
  void set_members(std::span<const model::Member>) override { unused(); }
  void set_cluster_version(model::ClusterVersion) override { unused(); }
  void try_address(model::NodeId, const std::string&) override { unused(); }
  bool send(model::ShardId, const protocol::Message&, std::span<const base::Buffer>) override {
    unused();
  }
  void call_address(const std::string&, peer::FrameType, base::ByteView, base::Instant,
                    OnReply) override {
    unused();
  }
  [[nodiscard]] std::vector<peer::PeerConnectionStatus> status() const override { unused(); }
  void stop() override { unused(); }

 private:
  [[noreturn]] static void unused();

  std::vector<Frame> frames_;
};

}  // namespace ostraka::lab::quorums
