// The rocksdb::Env through which RocksDB accesses the machine. It differs from the default Env in
// these ways:
//
// - Blob files are written with direct I/O where the file system allows it. The values are already
//   in memory, and copying them into newly allocated page cache takes 0.8 ms per MiB, four times
//   the write itself. In exchange, the first read of such a value goes to the disk.
// - Compactions stop before the disk is full, because the log, flushes and deletes need the
//   remaining space. A failed compaction's output is deleted.
// - Each thread remembers the last file that it read, because RocksDB does not name the file of a
//   damaged blob. Read errors are reported to read_errors.h.
// - Files follow the thread's DiskWaitScope (fetch/disk_wait.h).
// - The manifest that CURRENT names cannot be deleted.
#pragma once

#include "port/file_ciphers.h"

#include <rocksdb/env.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::engine_rocksdb {

// One per process; never destroyed.
[[nodiscard]] rocksdb::Env& environment();
// The same on top of another file system.
[[nodiscard]] std::unique_ptr<rocksdb::Env> make_environment(
    const std::shared_ptr<rocksdb::FileSystem>& files);
// Like environment(), for an encrypted data directory.
[[nodiscard]] std::unique_ptr<rocksdb::Env> make_encrypting_environment(
    std::shared_ptr<const port::FileCiphers> ciphers);

// The space on the file system that contains a path. Unlimited if the path does not exist.
struct DiskSpace {
  std::uint64_t free = UINT64_MAX;
  std::uint64_t total = 0;
  [[nodiscard]] bool is_mostly_used() const { return free < total / 4; }
  // When space is short, every flush starts a compaction to reclaim garbage. That multiplies the
  // disk writes, so it is not done while more is free than level 0 can hold.
  [[nodiscard]] bool is_short() const {
    constexpr std::uint64_t kLevel0BytesMax = std::uint64_t{4} << 30;
    return is_mostly_used() && free < kLevel0BytesMax;
  }
};
[[nodiscard]] DiskSpace disk_space_at(const std::string& path);

// Marks the files that this thread creates as compaction output, which must leave this many more
// bytes free for flushing the memtables. Null removes the mark.
void set_compaction_thread(const std::atomic<std::uint64_t>* left_to_others);

// The name of the table or blob file that this thread read last; empty if none.
[[nodiscard]] std::string last_file_read();

}  // namespace ostraka::engine_rocksdb
