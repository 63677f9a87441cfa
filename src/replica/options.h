// Bounds and intervals of one replica. Defaults are the product's.
#pragma once

#include "base/time.h"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace ostraka::replica {

struct Options {
  // Bytes of commands accepted and not yet applied; beyond: busy at once. There is room for small
  // ones beside the largest, which would never find the shard idle. Higher: longer bursts are
  // taken, and more memory waits while the log or the engine is slow.
  std::size_t proposal_bytes_max = 120U << 20;
  // Of one request; beyond: too_large. Its entry must fit into a frame between nodes
  // (peer::TransportOptions::frame_bytes_max), or no follower would ever get it. Clients may send
  // commands of 96 MiB, which are longer here by the form of each operation.
  std::size_t request_bytes_max = 104U << 20;
  // The same while the cluster is at its first version: a member may be of a program that takes
  // frames of 72 MiB at most (peer::kFrameBytesFirst).
  std::size_t request_bytes_first = 71U << 20;
  // Payload bytes of one log entry; a turn that brings more makes several. Larger: less work for
  // each command under load; smaller ones reach the followers sooner.
  std::size_t entry_bytes_max = 512U << 10;
  // Commands wait for company while more than they are on their way through the log, but for no
  // longer than this, and not beyond so many bytes: under load that halves the cost of a command,
  // without load nothing waits. Zero: each turn makes an entry.
  base::Duration batch_delay_max = base::Duration::milliseconds(1);
  std::size_t batch_delay_bytes_max = 128U << 10;
  // A script that runs for longer is ended, and has done nothing: writes of the shard wait for it.
  // One that has written has more time, since it may be about to finish what somebody waits for;
  // less than a session may be idle. Shorter: slow scripts fail; longer: one that hangs holds up
  // writes for longer.
  base::Duration script_time_max = base::Duration::seconds(5);
  base::Duration script_written_time_max = base::Duration::seconds(20);
  // Bytes of reads that wait for an index; beyond: busy at once. Lower: a change of leader refuses
  // reads that could have waited.
  std::size_t read_bytes_max = 8U << 20;
  // Payload bytes of log entries kept in memory (entries that are not durable or not committed are
  // kept in any case; the protocol's own bounds limit those). Lower: a follower that lags makes its
  // leader read from the disk sooner.
  std::size_t log_cache_bytes = 32U << 20;
  // What is kept of that when everything is applied and acknowledged. Higher: more memory for each
  // idle shard; lower: a new leader reads from the disk sooner for a follower that lags.
  std::size_t log_cache_idle_bytes = 64U << 10;
  // Payload bytes applied in one turn; the rest waits for the next turn. Higher: clients and
  // heartbeats wait longer for the reactor; lower: more turns to catch up.
  std::size_t apply_bytes_per_turn = 1U << 20;
  std::size_t apply_entries_per_turn = 4096;
  // Messages with entries that wait for a log read, per peer; beyond: dropped (the protocol's retry
  // covers it). Lower: a follower that lags catches up more slowly.
  std::size_t waiting_messages_max = 256;
  // Background work of a leader: how often expired keys are looked for, how many one entry removes.
  // Rarer or fewer: the space of what expired comes back later.
  base::Duration expiry_interval = base::Duration::milliseconds(100);
  std::size_t expired_keys_max = 512;
  std::size_t garbage_keys_max = 256;
  // Reads of bounded staleness that wait; beyond: busy at once. Higher: more memory on a node that
  // is cut off.
  std::size_t stale_reads_max = 65536;
  // A read that waits for a fresh enough state ends with too_stale after this. Shorter: a brief lag
  // fails reads; longer: clients of a node that is cut off hear of it later.
  base::Duration stale_read_timeout = base::Duration::milliseconds(1000);
  // As in protocol::Settings: for so long a leader relies on no promise after its monotonic clock
  // stood still.
  base::Duration lease = base::Duration::milliseconds(250);
  // A voter whose monotonic clock differs by more from this node's has no part in the lease: two
  // clocks that are each within protocol::Settings::clock_drift_per_mille.
  std::int64_t clock_difference_per_mille = 20;
  // How far the log time may run ahead of the monotonic clock before a quorum's clocks must agree.
  // Higher: one wrong wall clock expires keys so much too early.
  base::Duration log_time_step_max = base::Duration::milliseconds(500);
  // A leader whose disk is full for so long hands leadership to a node with space, if a quorum has
  // it (two election timeouts). Longer: writes are refused for longer; shorter: a disk that fills
  // for a moment costs a change of leader.
  base::Duration disk_full_step_down = base::Duration::milliseconds(1600);
  // A write of the log that takes longer makes this node unfit to lead (an election timeout).
  // Shorter: one slow sync costs a change of leader; longer: clients wait longer for a bad disk.
  base::Duration log_slow_min = base::Duration::milliseconds(800);
  // It is fit again when all have been faster for so long. Shorter: a disk that hangs now and then
  // may lead in between; longer: fewer nodes can take over.
  base::Duration log_recovery_period = base::Duration::seconds(10);
  // A shard that nobody has used for so long sleeps: no message, no timer. Its first use then costs
  // a round trip more. Where many are awake they sleep sooner (ActiveShards). Shorter: shards that
  // are used now and then wake more often; longer: more of them are awake. None: never. The home
  // shard never sleeps.
  std::optional<base::Duration> quiesce_after = std::nullopt;
};

}  // namespace ostraka::replica
