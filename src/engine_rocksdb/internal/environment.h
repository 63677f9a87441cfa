// What RocksDB reaches the machine through: its own Env, with one difference. Files of large values
// (blob files) are written past the page cache where the file system allows it. The values lie
// in memory when they are written; the page cache would take a copy of each, in pages that it has
// to find first: 0.8 ms for 1 MiB, four times what the write itself costs. The price is that the
// first read of such a value comes from the disk.
//
// Merges stop before the disk is full: the log, flushes and removals need what is left, and what a
// merge wrote is gone when it fails.
//
// And each thread knows which file it read last: of a damaged large value RocksDB does not say
// where it lies. Read errors are reported to read_errors.h, and the manifest that CURRENT names
// cannot be deleted.
#pragma once

#include <rocksdb/env.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::engine_rocksdb {

// One for the process; never destroyed.
[[nodiscard]] rocksdb::Env& environment();
// The same on top of another file system.
[[nodiscard]] std::unique_ptr<rocksdb::Env> make_environment(
    const std::shared_ptr<rocksdb::FileSystem>& files);

// Of the file system with that path. A path that is none has room for everything.
struct DiskSpace {
  std::uint64_t free = UINT64_MAX;
  std::uint64_t total = 0;
  // Then nothing is left lying that a merge could give back.
  [[nodiscard]] bool is_short() const { return free < total / 4; }
};
[[nodiscard]] DiskSpace disk_space_at(const std::string& path);

// From now on the files that this thread makes are the output of a merge, which leaves so much more
// to others: what is in memory has to go to the disk, too. Null: they are not.
void set_compaction_thread(const std::atomic<std::uint64_t>* left_to_others);

// The name of the table, or file of large values, that this thread read last; empty = none.
[[nodiscard]] std::string last_file_read();

}  // namespace ostraka::engine_rocksdb
