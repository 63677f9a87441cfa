// One stream of the write-ahead log: its append queue, batch in flight and chain of segments.
//
// An append is queued (append), put into a batch and with that into the index (form_batch), and
// becomes durable (complete_batch). The index therefore always shows the log as of the last batch
// formed. The shard states and the floor (the oldest generation still needed) in a batch take
// effect only if that batch becomes durable. At most one batch is in flight.
// Threads: the reactor; jobs see only the Io object and SegmentFile.
#pragma once

#include "base/pointer_index.h"
#include "base/result.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/log_store.h"
#include "storage/wal/internal/batch_builder.h"
#include "storage/wal/internal/entry_reader.h"
#include "storage/wal/internal/recovery.h"
#include "storage/wal/internal/segment.h"
#include "storage/wal/internal/segment_pool.h"
#include "storage/wal/internal/shard_log.h"
#include "storage/wal/internal/stream_reader.h"
#include "storage/wal/internal/stream_shard.h"
#include "storage/wal/wal.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::wal {

class LogStream {
 public:
  struct Setup {
    port::FileSystem& files;
    port::Executor& executor;
    const Options& options;  // copied
    std::uint32_t stream = 0;
    std::function<void(const base::Error&)> on_fatal;
  };

  // Blocking; see Wal::open.
  [[nodiscard]] static base::Result<std::unique_ptr<LogStream>> open(Setup setup);
  ~LogStream();
  LogStream(const LogStream&) = delete;
  LogStream& operator=(const LogStream&) = delete;

  [[nodiscard]] base::Result<port::RecoveredLog> take_recovered(model::ShardId shard);
  [[nodiscard]] std::vector<model::ShardId> shards() const;
  void attach(model::ShardId shard, port::DurableListener& listener);
  void remove_listener(model::ShardId shard) { state_of(shard).listener = nullptr; }
  void append(model::ShardId shard, std::uint64_t cookie, port::LogWrite write);
  void read(model::ShardId shard, model::LogIndex first, model::LogIndex end, std::size_t max_bytes,
            port::LogStore::OnRead on_read);
  void compact(model::ShardId shard, model::LogIndex index, model::Term term);
  void start_after(model::ShardId shard, std::uint64_t cookie, model::LogIndex index,
                   model::Term term);
  void reset(model::ShardId shard, std::uint64_t cookie, model::LogIndex index, model::Term term,
             const protocol::HardState& hard_state);
  [[nodiscard]] std::uint64_t pinned_bytes(model::ShardId shard) const;
  void add_stats(port::LogStoreStats& stats) const;
  [[nodiscard]] const SyncDurations& sync_durations() const { return counters_.sync_durations; }

 private:
  enum class Kind : std::uint8_t { write, reset, start_after, copy };

  // One queued change of one shard.
  struct Pending {
    Kind kind = Kind::write;
    model::ShardId shard;
    std::uint64_t cookie = 0;
    port::LogWrite write;               // reset: hard_state only; copy: entries only
    model::LogIndex start;              // reset, start_after
    model::Term start_term;             // reset, start_after
    std::vector<IndexedEntry> sources;  // copy: where each entry was read
    std::uint64_t bytes = 0;            // upper bound in a batch
  };

  // The state needed to write a batch. May outlive the stream.
  struct Io {
    std::shared_ptr<SegmentFile> file;
    BatchBuilder batch;
    port::DurableWrite write;
  };

  struct Queues {
    std::deque<Pending> urgent;  // hard states alone: small, may overtake other shards' entries
    std::deque<Pending> bulk;
    std::uint64_t bytes = 0;      // in both queues and in flight
    std::uint64_t in_flight = 0;  // the part that is in the batch
    std::uint32_t copies = 0;     // queued or in flight
  };

  // The batch in flight, and what its completion affects.
  struct InFlightBatch {
    bool active = false;
    base::Instant submitted_at;
    std::uint64_t floor = 0;
    std::vector<StreamShard*> shards;
    std::uint32_t copies = 0;
  };

  struct Flags {
    bool writable = false;  // the last segment was opened by this process
    bool form_scheduled = false;
    bool is_due = false;       // something in the queues cannot wait any longer
    bool is_delaying = false;  // Timers::delay is armed
    bool want_batch = false;   // a batch must be written although nothing is queued
    bool sealed = true;        // the last batch is empty
    bool failed = false;
    bool is_full_reported = false;
    bool seal_armed = false;
    bool collection_stuck = false;  // the oldest segment cannot be read
    bool reading_copies = false;
  };

  LogStream(Setup setup, SegmentPool::Settings pool);
  [[nodiscard]] base::Status write_again(const Segment& segment, std::uint64_t offset);
  [[nodiscard]] base::Status adopt(RecoveredStream recovered, const std::string& folder);

  StreamShard& state_of(model::ShardId shard);
  void enqueue(Pending pending);
  void make_due();
  void schedule_form();

  // log_stream_batch.cc
  void form_batch();
  [[nodiscard]] bool has_work() const;
  [[nodiscard]] std::uint64_t overhead_bytes() const;
  [[nodiscard]] bool open_segment(std::uint64_t bytes);
  void add_states();
  void add_compactions();
  // Moves the changes that fit within `limit` into the batch, and adds their number to `taken`.
  void take_from(std::deque<Pending>& queue, std::uint64_t limit, std::size_t& taken);
  void put_in_batch(Pending& pending);
  static void drop_moved(Pending& pending, const ShardLog& log);
  void submit();
  void start_io();
  void finish_io();
  void complete_batch();
  void notify_durable();
  void fail(const base::Error& error);

  // Space: floors, garbage collection, full disks, sealing.
  void release_segments(std::uint64_t floor);
  void want_floor();
  void maybe_collect();
  void read_copies(const std::vector<EntryToRead>& wanted,
                   const std::vector<model::ShardId>& owners);
  void enqueue_copies(const std::vector<EntryToRead>& wanted,
                      const std::vector<model::ShardId>& owners,
                      std::vector<port::LogEntry> entries);
  void on_pool_change();
  void notify_space(bool full);
  void arm_seal();
  void on_seal_timer();

  port::FileSystem& files_;
  port::Executor& executor_;
  const Options options_;
  const StreamFormat format_;
  std::function<void(const base::Error&)> on_fatal_;
  SegmentPool pool_;
  std::unique_ptr<LiveTable> live_;
  std::map<model::ShardId, StreamShard> shards_;
  base::PointerIndex<StreamShard> by_id_;  // of shards_
  std::deque<Segment> segments_;           // oldest first; the last is written when flags_.writable
  std::uint64_t next_generation_ = 1;
  Queues queues_;
  std::set<model::ShardId> moved_starts_;  // compactions not yet recorded in a batch
  InFlightBatch in_flight_;
  Flags flags_;
  std::shared_ptr<Io> io_ = std::make_shared<Io>();
  codec::LogRecord record_;  // reused
  StreamReader reader_{files_, executor_, options_, segments_};
  struct Timers {
    std::unique_ptr<port::Timer> seal;
    std::unique_ptr<port::Timer> retry;
    std::unique_ptr<port::Timer> delay;  // of writes that can wait
    base::Duration backoff;
    base::Instant last_write;
  } timers_;
  struct Counters {
    std::uint64_t syncs = 0;
    std::uint64_t bytes_written = 0;
    SyncDurations sync_durations;
  } counters_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::wal
