#include "cluster/standby/sync/mode_watcher.h"

#include "cluster/standby/sync/fake_cluster_test.h"
#include "cluster/standby/sync/mode.h"
#include "platform/sim_ports/sim_disk.h"
#include "platform/sim_ports/sim_network.h"

#include <optional>

namespace ostraka::standby::testing {
namespace {

struct SilentLog final : cluster::Log {
  void write(cluster::LogLevel /*level*/, std::string_view /*line*/) override {}
};

class ModeWatcherTest : public FakeClusterTest {
 protected:
  // The parts of one process.
  struct Process {
    explicit Process(const SyncHost& host)
        : holder(host.cluster, [this](const ModeRecord& record) { watcher.on_record(record); }),
          gate(host.cluster, holder, [this] { return watcher.holds_lock(); }),
          watcher(host, gate) {}

    ReplyHolder holder;
    Gate gate;
    ModeWatcher watcher;
    std::unique_ptr<router::Session> session = gate.open_session();
  };

  ModeWatcherTest() { cluster_.record.pairing.pair = kPair; }

  void start() {
    process_.emplace(host_);
    process_->watcher.on_directory();
  }
  void start_mode(FailoverLock lock = {}) {
    start_sync(cluster_.record.pairing, std::move(lock));
    confirm(99);
    publish();
    process_->watcher.on_directory();
    run(Duration::seconds(1));
  }
  // The node restarts with a directory from before the mode.
  void restart_stale() {
    process_.reset();
    const ModeRecord current = std::exchange(cluster_.record, {});
    publish();
    cluster_.record = current;
    start();
  }
  const std::string& client(OpCode code, base::ByteView key = "k") {
    return send(*process_->session, code, kDatabase3, key);
  }
  [[nodiscard]] bool has_acknowledged() {
    return cluster_.stored[acknowledgement_key(host_.self)] ==
           acknowledgement_of(cluster_.record.pairing, {});
  }

  sim_ports::SimFabric fabric_{scheduler_, 1};
  sim_ports::SimNetwork network_{fabric_, executor_, "a1"};
  sim_ports::SimDisk disk_;
  std::unique_ptr<port::FileSystem> files_ = disk_.open_process();
  SilentLog log_;
  Options options_;
  bool is_admitted_ = true;
  const SyncHost host_{.cluster = local_,
                       .ports = {executor_, network_, nullptr},
                       .files = *files_,
                       .log = log_,
                       .options = options_,
                       .self = model::NodeId(1),
                       .node_name = "a1",
                       .members = [] { return std::vector<model::Member>(); },
                       .has_applied_admission = [this] { return is_admitted_; }};
  const FailoverLock unreachable_lock_{.urls = {"http://c1:9"}, .ttl_seconds = 5};
  std::optional<Process> process_;
};

TEST_F(ModeWatcherTest, AcknowledgesOnlyAfterTheCallsFromBeforeTheModeHaveEnded) {
  start();
  client(OpCode::set, "slow");
  start_mode();
  client(OpCode::set, "slow");
  run(Duration::seconds(1));
  EXPECT_FALSE(has_acknowledged());
  cluster_.finish_slow_call();
  run(Duration::seconds(1));
  EXPECT_TRUE(has_acknowledged());
}

TEST_F(ModeWatcherTest, ANodeWithAStaleDirectoryHoldsWritesUntilTheModeHasEnded) {
  start();
  start_mode();
  ASSERT_TRUE(has_acknowledged());
  restart_stale();
  const std::string& write = client(OpCode::set);
  run(Duration::seconds(2));
  EXPECT_EQ(write, "pending");

  end_sync(cluster_.record.pairing);
  run(Duration::seconds(2));
  EXPECT_EQ(write, "done");
  EXPECT_EQ(files_->exists(kModeFileName), false);
  EXPECT_EQ(client(OpCode::set), "done");
}

TEST_F(ModeWatcherTest, AnUnreachableLockStopsOnlyANodeThatMayHaveAcknowledged) {
  start();
  start_mode(unreachable_lock_);
  EXPECT_FALSE(has_acknowledged());
  EXPECT_EQ(client(OpCode::get), "done");
  EXPECT_NE(process_->watcher.problem(), "");

  restart_stale();
  EXPECT_EQ(client(OpCode::get), "lock_not_held");
  run(Duration::seconds(1));
  EXPECT_EQ(client(OpCode::get), "lock_not_held");
}

TEST_F(ModeWatcherTest, ANodeWhoseDirectoryLacksTheFencingStillNeedsTheLock) {
  start();
  start_mode(unreachable_lock_);
  cluster_.record.role = model::ClusterRole::fenced;
  cluster_.record.pairing.sync = SyncMode::on;
  run(Duration::seconds(3));
  EXPECT_EQ(client(OpCode::get), "lock_not_held");
  EXPECT_EQ(process_->watcher.problem(), "");

  cluster_.has_leader = false;
  restart_stale();
  EXPECT_EQ(client(OpCode::get), "lock_not_held");

  cluster_.has_leader = true;
  cluster_.record = {};  // detach --force
  run(Duration::seconds(3));
  EXPECT_EQ(client(OpCode::get), "done");
}

TEST_F(ModeWatcherTest, AJoiningNodeAnswersNothingBeforeItKnowsTheMode) {
  is_admitted_ = false;
  cluster_.has_leader = false;
  cluster_.record.pairing = {.pair = kPair, .sync = SyncMode::on, .lock = unreachable_lock_};
  start();
  const std::string& read = client(OpCode::get);
  run();
  EXPECT_EQ(read, "pending");
  cluster_.has_leader = true;
  run();
  EXPECT_EQ(read, "lock_not_held");
}

TEST_F(ModeWatcherTest, AJoiningNodeOfAnUnpairedClusterServesAfterOneRead) {
  is_admitted_ = false;
  cluster_.record = {};
  start();
  const std::string& write = client(OpCode::set);
  run(Duration::milliseconds(1));
  EXPECT_EQ(write, "done");
  EXPECT_EQ(client(OpCode::set), "done");
  EXPECT_TRUE(cluster_.queried.empty());
}

TEST(ModeTest, ALockThatMayBeArmedIsClosedBeforeTheModeChanges) {
  const FailoverLock lock{.urls = {"http://c1:9"}, .ttl_seconds = 5};
  const ModeOrder with_lock{.is_synchronous = true, .lock = lock};
  Pairing pairing = apply_order({}, with_lock);
  EXPECT_EQ(pairing, (Pairing{.sync = SyncMode::starting, .lock = lock, .sync_epoch = 1}));
  EXPECT_EQ(apply_order(pairing, {}), Pairing{.sync_epoch = 1});

  pairing.sync = SyncMode::on;
  EXPECT_EQ(apply_order(pairing, with_lock), pairing);
  EXPECT_EQ(apply_order(pairing, {.is_forced = true}), Pairing{.sync_epoch = 1});
  EXPECT_EQ(apply_order(pairing, {}),
            (Pairing{.sync = SyncMode::stopping, .lock = lock, .sync_epoch = 1}));
  const Pairing changing = apply_order(pairing, {.is_synchronous = true});
  EXPECT_EQ(changing.sync, SyncMode::stopping);
  EXPECT_EQ(changing.next_lock, FailoverLock());
  EXPECT_EQ(decode_pairing(encode(changing)), changing);
}

}  // namespace
}  // namespace ostraka::standby::testing
