// The write-ahead log of a node: port::LogStore on files, with group commit.
//
// Everything appended during the previous sync leaves as one batch: one write and one sync. A batch
// is formed at the end of a turn if the log is idle, and never waits for more appends. The format
// and the recovery rules are in docs/formats/wal.md.
//
// Threads: one reactor, as port::LogStore. Files are accessed only in executor jobs and in open().
// Ownership: the file system and the executor outlive the Wal; pending jobs may outlive it too.
// Bounds: the caller limits its appends by stats().queued_bytes.
// Errors: a failed write or sync is never retried; it goes to the FatalHandler and the Wal stops. A
// full disk is not an error (DurableListener::on_space).
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/log_store.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::wal {

// How long the durable writes took, from their submission to their completion on the reactor.
struct SyncDurations {
  // Bucket i counts the writes of less than 2^i ms that no earlier bucket counts. The last bucket
  // has no upper bound.
  static constexpr std::size_t kBuckets = 15;

  std::array<std::uint64_t, kBuckets> counts = {};
  base::Duration sum;
};

struct Options {
  std::string folder = "wal";
  // The data directory's incarnation. A log from another directory is rejected.
  std::uint64_t identity = 0;
  // The number of streams for new shards. Streams found on disk are always opened.
  std::uint32_t streams = 1;
  // Lowered on small disks, so that a segment takes at most 1/16 of the free space at open().
  // Larger: fewer files to prepare, but spares use more disk and space is freed in larger steps.
  std::uint64_t segment_bytes = 64ULL << 20;
  // The first segment of a new log is small, so that a fresh node starts quickly. Larger: open()
  // takes longer. Smaller: the first writes may wait for the second segment.
  std::uint64_t initial_segment_bytes = 1ULL << 20;
  // Preallocated or recycled segments kept ready. Fewer: a burst of writes waits for a new segment
  // sooner. More: more disk space is unused.
  std::uint32_t spare_segments = 2;
  // Limit on recycled spares while the log uses that many segments per `spare_idle_period`. A
  // checkpoint frees several at once, and a new segment writes every byte twice. Lower on small
  // disks: spares beyond spare_segments take at most 1/64 of the free space at open().
  std::uint32_t spare_segments_max = 8;
  base::Duration spare_idle_period = base::Duration::seconds(10);
  // Size of one batch; a larger LogWrite forms its own batch. Larger: fewer syncs under load, and
  // the first append of a batch waits longer.
  std::uint64_t max_batch_bytes = 4ULL << 20;
  // Garbage collection starts when the segments exceed twice the live bytes plus this many
  // segments. Lower: less disk space, and more entries of idle shards are rewritten.
  std::uint32_t slack_segments = 4;
  // After this much idle time an empty batch seals the last batch, so that damage to it can be told
  // from a torn tail. Longer: the last write stays unsealed for longer.
  base::Duration seal_after = base::Duration::milliseconds(200);
  // Backoff on a full disk, doubling from the minimum to the maximum. Longer: writes resume later
  // once there is room. Shorter: more failed attempts.
  base::Duration retry_min = base::Duration::milliseconds(50);
  base::Duration retry_max = base::Duration::seconds(2);
  // Lanes of Executor::run_blocking: background, reads, then one per stream.
  unsigned first_lane = 16;
};

// Called once, on the reactor, when a write or a sync has failed. The server prints one line and
// exits; the simulator crashes the node.
using FatalHandler = std::move_only_function<void(const base::Error&)>;

class LogStream;

class Wal final : public port::LogStore {
 public:
  // Blocking; recovers every stream. Errors: corruption (names file and offset), format_unknown,
  // identity_mismatch, io_error. On a full disk the log opens, and calls on_space at the first
  // write.
  [[nodiscard]] static base::Result<std::unique_ptr<Wal>> open(port::FileSystem& files,
                                                               port::Executor& executor,
                                                               const Options& options,
                                                               FatalHandler on_fatal);
  ~Wal() override;

  [[nodiscard]] base::Result<port::RecoveredLog> take_recovered(model::ShardId shard) override;
  [[nodiscard]] std::vector<model::ShardId> shards() const override;
  void attach(model::ShardId shard, port::DurableListener& listener) override;
  void remove_listener(model::ShardId shard) override;
  void append(model::ShardId shard, std::uint64_t cookie, port::LogWrite write) override;
  void read(model::ShardId shard, model::LogIndex first, model::LogIndex end, std::size_t max_bytes,
            OnRead on_read) override;
  void compact(model::ShardId shard, model::LogIndex index, model::Term term) override;
  void start_after(model::ShardId shard, std::uint64_t cookie, model::LogIndex index,
                   model::Term term) override;
  void reset(model::ShardId shard, std::uint64_t cookie, model::LogIndex index, model::Term term,
             const protocol::HardState& hard_state) override;
  [[nodiscard]] std::uint64_t pinned_bytes(model::ShardId shard) const override;
  [[nodiscard]] port::LogStoreStats stats() const override;
  [[nodiscard]] SyncDurations sync_durations() const;

 private:
  Wal() = default;
  [[nodiscard]] LogStream& stream_of(model::ShardId shard);

  std::vector<std::unique_ptr<LogStream>> streams_;
  std::map<model::ShardId, LogStream*> by_shard_;
  std::uint32_t streams_for_new_ = 1;
};

}  // namespace ostraka::wal
