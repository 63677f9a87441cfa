// Reads entries back from the segments of a log stream, in blocking jobs. A read that overlaps
// changes that are not durable yet waits for them, because the index is ahead of the disk.
//
// Threads: the reactor. No callback is called after destruction.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/log_store.h"
#include "port/task/callback_guard.h"
#include "storage/wal/internal/entry_reader.h"
#include "storage/wal/internal/segment.h"
#include "storage/wal/internal/stream_shard.h"
#include "storage/wal/wal.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

namespace ostraka::wal {

class StreamReader {
 public:
  // All arguments must outlive the reader. `segments` is oldest first.
  StreamReader(port::FileSystem& files, port::Executor& executor, const Options& options,
               const std::deque<Segment>& segments)
      : files_(files), executor_(executor), options_(options), segments_(segments) {}
  ~StreamReader() = default;
  StreamReader(const StreamReader&) = delete;
  StreamReader& operator=(const StreamReader&) = delete;

  // As port::LogStore::read. `shard` must stay at its address.
  void read(const StreamShard& shard, model::LogIndex first, model::LogIndex end,
            std::size_t max_bytes, port::LogStore::OnRead on_read);
  // Starts the reads whose changes have become durable. Call it only between batches.
  void resume_reads();
  // Reads entries whose positions are known. Their segments are not recycled meanwhile.
  void run_read(std::vector<EntryToRead> wanted,
                std::move_only_function<void(base::Result<std::vector<port::LogEntry>>)> then);
  [[nodiscard]] std::shared_ptr<SegmentFile> file_of(std::uint64_t generation) const;

 private:
  struct WaitingRead {
    const StreamShard* shard;
    std::uint64_t needs;  // the shard's `completed` must reach this
    model::LogIndex first;
    model::LogIndex end;
    std::size_t max_bytes;
    port::LogStore::OnRead on_read;
  };

  void start_read(WaitingRead read);

  port::FileSystem& files_;
  port::Executor& executor_;
  const Options& options_;
  const std::deque<Segment>& segments_;
  std::vector<WaitingRead> waiting_reads_;
  port::CallbackGuard guard_;
};

}  // namespace ostraka::wal
