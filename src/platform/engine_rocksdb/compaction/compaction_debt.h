// Responds to compaction debt, measured as the largest number of level 0 files in a family. As the
// debt grows, compactions first get more CPU time, and then writes are slowed down. Both steps are
// gradual, so a long write load settles at the rate that compactions can sustain.
//
// Threads: any.
#pragma once

#include <rocksdb/db.h>
#include <sys/types.h>

#include <cstdint>
#include <mutex>
#include <span>
#include <vector>

namespace ostraka::engine_rocksdb {

// Writes are slowed down from the first number of level 0 files, and stop at the second.
inline constexpr int kLevel0FilesSlowdown = 24;
inline constexpr int kLevel0FilesStop = 40;

// The niceness of a compaction, relative to that of the process.
[[nodiscard]] int compaction_niceness(int level0_files);
// As port::EngineStats::write_limit.
[[nodiscard]] std::uint64_t write_limit(int level0_files);

// Families whose compactions are disabled do not count, because waiting would not help.
[[nodiscard]] int count_level0_files(rocksdb::DB& db,
                                     std::span<rocksdb::ColumnFamilyHandle* const> families);

// Sets the CPU priority of the threads that are compacting, also in the middle of a compaction.
//
// Linux lets a thread lower its niceness only with CAP_SYS_NICE or a sufficient RLIMIT_NICE.
// Without either, compactions run at one medium priority, because they could never leave a low
// priority.
class CompactionPriority {
 public:
  CompactionPriority();

  // Called by a compaction's thread.
  void begin_compaction();
  void end_compaction();
  void set_level0_files(int files);

 private:
  // Requires the mutex.
  void apply(pid_t thread) const;

  const int process_niceness_;
  std::mutex mutex_;  // guards everything below
  std::vector<pid_t> threads_;
  int niceness_ = compaction_niceness(0);
};

// Whether a thread of this process can regain the priority that it gave up.
[[nodiscard]] bool may_regain_priority();

}  // namespace ostraka::engine_rocksdb
