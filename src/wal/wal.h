// The write-ahead log of a node: port::LogStore on files, with group commit.
//
// Everything appended while the last sync ran leaves as one batch: one write and one sync. Batches
// are formed at the end of a turn when the log is idle; nothing ever waits for more to come. The
// format and the rules of recovery are in docs/formats/wal.md.
//
// Threads: one reactor, as port::LogStore. Files are touched only inside Executor::run_blocking
// jobs and in open(). Ownership: file system and executor outlive the Wal; pending jobs may outlive
// it. Bounds: the caller bounds what it appends by stats().queued_bytes. Errors: a failed write or
// sync is never retried, it goes to the FatalHandler and the Wal takes no further step; a full disk
// is not an error (DurableListener::on_space).
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/log_store.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::wal {

struct Options {
  std::string folder = "wal";
  // Of the data directory (its incarnation): a log of another directory is refused.
  std::uint64_t identity = 0;
  // Streams for new shards; streams found on disk are opened in any case.
  std::uint32_t streams = 1;
  // Lowered on small disks, so that a segment takes at most 1/16 of the free space at open().
  // Larger: fewer files to prepare, but spares take more disk and space comes back in larger steps.
  std::uint64_t segment_bytes = 64ULL << 20;
  // The first segment of a new log, so that a fresh node starts at once.
  // Larger: open() takes longer; smaller: the first writes may wait for the second segment.
  std::uint64_t initial_segment_bytes = 1ULL << 20;
  // Preallocated or recycled segments held ready. Fewer: a burst of writes waits for a new one
  // sooner; more: more disk lies idle.
  std::uint32_t spare_segments = 2;
  // Recycled ones, while the log takes so many within `spare_idle_period`: several come back at
  // once when a checkpoint frees them, and a new one costs each byte twice. Fewer on small disks:
  // those beyond spare_segments take at most 1/64 of the free space at open().
  std::uint32_t spare_segments_max = 8;
  base::Duration spare_idle_period = base::Duration::seconds(10);
  // Bytes of one batch; a larger single LogWrite goes alone. Larger: fewer syncs under load, and
  // what came first waits longer for the last byte.
  std::uint64_t max_batch_bytes = 4ULL << 20;
  // Collection starts when the segments hold more than twice the live bytes and so many segments.
  // Lower: less disk, and more bytes of idle shards are written again.
  std::uint32_t slack_segments = 4;
  // After so much idleness an empty batch seals the last one: damage to it is then known from a
  // torn tail. Longer: the last write is without that for longer.
  base::Duration seal_after = base::Duration::milliseconds(200);
  // Back-off of a full disk, doubled from the first to the second. Longer: writes go on later once
  // there is room; shorter: more attempts in vain.
  base::Duration retry_min = base::Duration::milliseconds(50);
  base::Duration retry_max = base::Duration::seconds(2);
  // Lanes of Executor::run_blocking: background, reads, then one per stream.
  unsigned first_lane = 16;
};

// Called once, on the reactor, when the log cannot go on (a write or a sync failed). The server
// prints one line and ends the process; the simulator crashes the node.
using FatalHandler = std::move_only_function<void(const base::Error&)>;

class LogStream;

class Wal final : public port::LogStore {
 public:
  // Blocking: recovers every stream. Errors: corruption (names file and offset), format_unknown,
  // identity_mismatch, io_error. A full disk is none: the log opens and says so by on_space at the
  // first write.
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

 private:
  Wal() = default;
  [[nodiscard]] LogStream& stream_of(model::ShardId shard);

  std::vector<std::unique_ptr<LogStream>> streams_;
  std::map<model::ShardId, LogStream*> by_shard_;
  std::uint32_t streams_for_new_ = 1;
};

}  // namespace ostraka::wal
