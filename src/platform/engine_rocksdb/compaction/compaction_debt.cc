#include "platform/engine_rocksdb/compaction/compaction_debt.h"

#include "platform/engine_rocksdb/internal/db_options.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <string>
#include <thread>
#include <tuple>

namespace ostraka::engine_rocksdb {
namespace {

// A tenth of a normal thread's share. At 19 a compaction gets 1.5 % of a busy core.
constexpr int kNicenessWithoutDebt = 10;
// A third of a normal thread's share, as flushes get.
constexpr int kFixedNiceness = 5;
// The first limit is above what most disks sustain. It halves twice with every three files, and
// reaches 256 KiB per second before writes stop.
constexpr std::uint64_t kWriteLimitFirst = std::uint64_t{256} << 20;

int niceness_of(pid_t thread) { return ::getpriority(PRIO_PROCESS, static_cast<id_t>(thread)); }

bool set_niceness(pid_t thread, int niceness) {
  return ::setpriority(PRIO_PROCESS, static_cast<id_t>(thread), niceness) == 0;
}

}  // namespace

int compaction_niceness(int level0_files) {
  return std::clamp(kNicenessWithoutDebt - (level0_files - kLevel0Files), 0, kNicenessWithoutDebt);
}

std::uint64_t write_limit(int level0_files) {
  if (level0_files < kLevel0FilesSlowdown) {
    return 0;
  }
  const int excess = std::min(level0_files, kLevel0FilesStop) - kLevel0FilesSlowdown;
  return kWriteLimitFirst >> (excess * 2 / 3);
}

int count_level0_files(rocksdb::DB& db, std::span<rocksdb::ColumnFamilyHandle* const> families) {
  static const std::string kProperty = rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0";
  int most = 0;
  std::string text;
  for (rocksdb::ColumnFamilyHandle* family : families) {
    int files = 0;  // stays zero if RocksDB cannot report it
    if (db.GetProperty(family, kProperty, &text)) {
      std::ignore = std::from_chars(text.data(), text.data() + text.size(), files);
    }
    // Copying the options is slow, and fewer files have no effect anyway.
    if (files > most &&
        (files <= kLevel0Files || !db.GetOptions(family).disable_auto_compactions)) {
      most = files;
    }
  }
  return most;
}

// Tried on a thread of its own, which keeps the low priority if the attempt fails.
bool may_regain_priority() {
  static const bool kMayRegain = [] {
    bool has_regained = false;
    std::thread([&has_regained] {
      const int usual = niceness_of(::getpid());
      has_regained = set_niceness(::gettid(), usual + 1) && set_niceness(::gettid(), usual);
    }).join();
    return has_regained;
  }();
  return kMayRegain;
}

CompactionPriority::CompactionPriority() : process_niceness_(niceness_of(::getpid())) {}

void CompactionPriority::begin_compaction() {
  const std::scoped_lock lock(mutex_);
  apply(threads_.emplace_back(::gettid()));
}

void CompactionPriority::end_compaction() {
  const std::scoped_lock lock(mutex_);
  std::erase(threads_, ::gettid());
}

void CompactionPriority::set_level0_files(int files) {
  const std::scoped_lock lock(mutex_);
  if (const int wanted = compaction_niceness(files); wanted != niceness_) {
    niceness_ = wanted;
    for (const pid_t thread : threads_) {
      apply(thread);
    }
  }
}

// After a failure the thread keeps its priority.
void CompactionPriority::apply(pid_t thread) const {
  std::ignore = set_niceness(
      thread, process_niceness_ + (may_regain_priority() ? niceness_ : kFixedNiceness));
}

}  // namespace ostraka::engine_rocksdb
