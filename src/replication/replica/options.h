// Limits and intervals of one replica, with the trade-off behind each production default.
#pragma once

#include "base/time.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

namespace ostraka::replica {

struct Options {
  // Bytes of commands that are accepted but not yet applied; further commands fail with busy.
  // Leaves room for small commands next to the largest, which might otherwise never be admitted.
  // Higher: longer bursts are absorbed, and more memory is held while the log or the engine is
  // slow.
  std::size_t proposal_bytes_max = 120U << 20;
  // Whether the node can allocate this many more bytes. Large requests fail with busy otherwise.
  // Called on any reactor. Empty: it always can.
  std::function<bool(std::size_t)> has_free_memory = {};
  // Size of one request; larger requests fail with too_large. The entry must fit in a peer frame
  // (peer::TransportOptions::frame_bytes_max), or no follower could ever receive it. Clients may
  // send commands of 96 MiB, and the encoding of each operation adds to that.
  std::size_t request_bytes_max = 104U << 20;
  // The same limit at cluster version 1, where a member may run a release that accepts frames of at
  // most 72 MiB (peer::kFrameBytesFirst).
  std::size_t request_bytes_first = 71U << 20;
  // Payload bytes of one log entry; a turn with more commands produces several entries. Higher:
  // less work per command under load. Lower: entries reach the followers sooner.
  std::size_t entry_bytes_max = 512U << 10;
  // Group commit: commands are held while more commands are in flight in the log than are waiting,
  // up to this delay and this many bytes. Under load this halves the cost of a command; without
  // load nothing waits. Zero: every turn produces an entry.
  base::Duration batch_delay_max = base::Duration::milliseconds(1);
  std::size_t batch_delay_bytes_max = 128U << 10;
  // A script that runs longer is aborted without effect, because it blocks the shard's writes. A
  // script that has written gets more time, since it may be about to finish work that a client
  // waits for, but less than the session idle timeout. Shorter: slow scripts fail. Longer: a hung
  // script blocks writes for longer.
  base::Duration script_time_max = base::Duration::seconds(5);
  base::Duration script_written_time_max = base::Duration::seconds(20);
  // Bytes of reads that wait for an index; further reads fail with busy. Lower: a leader change
  // rejects reads that could have waited.
  std::size_t read_bytes_max = 8U << 20;
  // Payload bytes in the log cache. Entries that are not yet durable or committed are always kept;
  // the protocol's own limits bound those. Lower: a lagging follower makes the leader read from
  // disk sooner.
  std::size_t log_cache_bytes = 32U << 20;
  // Size of the log cache once everything is applied and acknowledged. Higher: more memory per idle
  // shard. Lower: a new leader reads from disk sooner for a lagging follower.
  std::size_t log_cache_idle_bytes = 64U << 10;
  // Payload bytes applied in one turn; the rest waits for the next turn. Higher: clients and
  // heartbeats wait longer for the reactor; lower: more turns to catch up.
  std::size_t apply_bytes_per_turn = 1U << 20;
  std::size_t apply_entries_per_turn = 4096;
  // Messages per peer that wait for a log read. Further messages are dropped, and the protocol
  // retries. Lower: a lagging follower catches up more slowly.
  std::size_t waiting_messages_max = 256;
  // The leader's background work: how often it looks for expired keys, and how many keys one entry
  // removes. Less often or fewer: the space of expired keys is reclaimed later.
  base::Duration expiry_interval = base::Duration::milliseconds(100);
  std::size_t expired_keys_max = 512;
  std::size_t garbage_keys_max = 256;
  // Waiting bounded-staleness reads; further reads fail with busy. Higher: more memory on a
  // partitioned node.
  std::size_t stale_reads_max = 65536;
  // A read that waits for a fresh enough state fails with too_stale after this time. Shorter: a
  // brief lag fails reads. Longer: clients of a partitioned node get the error later.
  base::Duration stale_read_timeout = base::Duration::milliseconds(1000);
  // As in protocol::Settings. After its monotonic clock has stalled, a leader relies on no promise
  // for this long.
  base::Duration lease = base::Duration::milliseconds(250);
  // Whether linearizable reads may rely on leases, and so on clocks (docs/design/0064). The store
  // sets it for each shard.
  bool lease_reads = true;
  // A voter does not count towards the lease if its monotonic clock's rate differs from this node's
  // by more. Allows for two clocks that are each within protocol::Settings::clock_drift_per_mille.
  std::int64_t clock_difference_per_mille = 20;
  // How far the log time may run ahead of the monotonic clock before a quorum's clocks must confirm
  // it. Higher: a single wrong wall clock can expire keys that much too early.
  base::Duration log_time_step_max = base::Duration::milliseconds(500);
  // A leader whose disk stays full this long (two election timeouts) transfers leadership, if a
  // quorum has space. Longer: writes are rejected for longer. Shorter: a briefly full disk costs a
  // leader change.
  base::Duration disk_full_step_down = base::Duration::milliseconds(1600);
  // A log write that takes longer (one election timeout) makes this node unfit to lead. Shorter:
  // one slow sync costs a leader change. Longer: clients wait longer for a bad disk.
  base::Duration log_slow_min = base::Duration::milliseconds(800);
  // The node is fit again once all writes have been faster for this long. Shorter: a disk that
  // stalls intermittently may lead in between. Longer: fewer nodes can take over.
  base::Duration log_recovery_period = base::Duration::seconds(10);
  // A shard that is unused for this long quiesces: no messages, no timers. Its next use costs an
  // extra round trip. The delay shrinks when many shards are active (ActiveShards). Shorter: rarely
  // used shards wake more often. Longer: more shards stay active. Unset: never quiesce. The meta
  // shard never quiesces.
  std::optional<base::Duration> quiesce_after = std::nullopt;
  // While more replicas than this are active on the reactor, a shard that could quiesce pauses its
  // heartbeats once it has had no read for the given time. Lower: fewer messages. But more shards
  // take a second longer to fail over after a partition, and more reads wait for a round trip.
  std::int64_t pause_heartbeats_above = 16;
  base::Duration pause_heartbeats_after = base::Duration::seconds(10);
};

}  // namespace ostraka::replica
