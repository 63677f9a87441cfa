// Whether this node can do a leader's work for the shard. A replica is unfit when its log writes
// hang, its data is damaged, or it lacks a shard that its log merges; separately, its disk can be
// full. The protocol reports both with its heartbeats, and a leader in either condition transfers
// leadership to a healthy voter. Otherwise a leader with a hung disk would keep leading, because
// heartbeats need no disk. A leader that cannot serve at all also tries the unfit voters, which may
// only be slow.
//
// Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "protocol/core/protocol.h"
#include "replication/replica/driver/apply_loop.h"
#include "replication/replica/driver/driver.h"
#include "replication/replica/driver/leader_maintenance.h"
#include "replication/replica/driver/replica_state.h"
#include "replication/replica/driver/snapshot_installer.h"
#include "replication/replica/log/log_writer.h"
#include "replication/replica/options.h"
#include "replication/replica/reads/reads.h"
#include "replication/replica/replica.h"
#include "storage/kv/state_machine.h"

#include <map>
#include <memory>
#include <optional>
#include <span>

namespace ostraka::replica {

class Health {
 public:
  struct Environment {
    model::ShardId shard;
    model::NodeId self;
    port::Executor& executor;
    Driver& driver;
    Host& host;
    const ReplicaState& state;
    StepTime& time;
    const protocol::Protocol& protocol;
    const kv::StateMachine& state_machine;
    LogWriter& log_writer;
    const SnapshotInstaller& snapshots;
    ApplyLoop& apply_loop;
    Reads& reads;
    const LeaderMaintenance& work;
    Counters& counters;
    const Options& options;
  };
  explicit Health(const Environment& environment) : env_(environment) {}

  void start();
  void stop();
  void on_role_change();
  // Evaluates the fitness again in a later turn.
  void check_soon();
  // As last reported to the protocol and the host.
  [[nodiscard]] const LeaderHealth& leader_health() const { return reported_; }

  // Slow logs. Call watch_log() when a write begins.
  void watch_log();
  void on_write_durable(base::Instant begun);

  // Damaged data. on_damage() returns the error for the client, as Driver::on_damage describes.
  [[nodiscard]] base::ErrorCode on_damage(const base::Error& error);
  void set_damaged(bool damaged);
  [[nodiscard]] bool is_damaged() const { return damage_.has_value(); }
  [[nodiscard]] bool has_other_voters() const;

  // A replica without data is unfit for the other members, but that is no fault to report.
  void set_log_only(bool is_log_only);
  [[nodiscard]] bool is_log_only() const { return is_log_only_; }

  // The log merges a shard whose replica on this node is not ready for that.
  void on_merge_source_missing();

  // Disk space, as reported by the log store, the storage engine and the file system.
  void set_log_full(bool full);
  void set_engine_full(bool full);
  void set_space(Space space);
  [[nodiscard]] bool is_engine_full() const { return engine_full_; }
  // True if any of the three is short of space.
  [[nodiscard]] bool is_disk_full() const { return disk_full_; }
  // Whether a full disk still accepts these commands: they only delete, and reserve is left.
  [[nodiscard]] bool fits_reserve(std::span<const base::ByteView> commands) const;

 private:
  void check();
  void probe_log();
  void report_fitness();
  void tell_protocol();
  [[nodiscard]] bool lacks_shard() const;
  void transfer_if_unhealthy();
  [[nodiscard]] bool leads_without_data() const;
  [[nodiscard]] model::NodeId untried_voter() const;
  void try_unfit_voter();
  [[nodiscard]] bool is_transfer_stuck(model::NodeId transferee) const;
  [[nodiscard]] bool has_reserve() const;
  void report_disk_full();
  void transfer_if_disk_full();

  Environment env_;

  LeaderHealth reported_;
  std::optional<base::Error> damage_;
  base::Instant role_since_;
  std::optional<base::Instant> transferring_since_;  // the first of a series of attempts
  std::map<model::NodeId, base::Instant> tried_at_;  // by try_unfit_voter()
  bool is_log_only_ = false;
  bool is_slow_ = false;
  base::Instant slow_at_;        // when a log write was last seen to be slow
  base::Instant measured_from_;  // earlier time does not count towards the duration of a write
  base::Instant lacks_since_;    // the first of a series of on_merge_source_missing()
  base::Instant lacked_at_;      // the last of that series
  bool is_watching_ = false;     // check_timer_ is armed
  base::Instant check_due_;
  std::unique_ptr<port::Timer> check_timer_;

  Space space_ = Space::enough;  // of the file system
  bool log_full_ = false;
  bool engine_full_ = false;
  bool disk_full_ = false;
  std::unique_ptr<port::Timer> disk_full_timer_;
};

}  // namespace ostraka::replica
