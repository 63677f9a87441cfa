// Spare files for the next segments: recycled, or created and zero-filled in advance.
//
// A full disk is a state, not an error: the pool retries with backoff and calls back when it has a
// file. Any other failure goes to Hooks::on_error.
// Threads: the reactor; jobs run on the background lane.
#pragma once

#include "base/result.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/task/callback_guard.h"
#include "storage/wal/internal/segment.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::wal {

class SegmentPool {
 public:
  struct Settings {
    std::string folder;
    StreamFormat format;
    std::uint64_t segment_bytes = 0;
    std::uint32_t spares = 0;
    std::uint32_t spares_max = 0;  // of recycled files, if that many were taken within `rest`
    base::Duration rest;
    unsigned lane = 0;
    bool has_lane_alone = false;  // if not, jobs are not throttled: another pool may be waiting
    base::Duration retry_min;
    base::Duration retry_max;
  };
  struct Hooks {
    std::function<void()> on_change;  // a file became ready, or is_full() changed
    std::function<void(const base::Error&)> on_error;
  };

  SegmentPool(port::FileSystem& files, port::Executor& executor, Settings settings, Hooks hooks);
  ~SegmentPool();
  SegmentPool(const SegmentPool&) = delete;
  SegmentPool& operator=(const SegmentPool&) = delete;

  void set_next_number(std::uint64_t number) { next_number_ = number; }
  // Blocking, at start-up: keeps the file as a spare if it fits, else removes it.
  [[nodiscard]] base::Status adopt(const std::string& path, std::uint64_t bytes);
  // Blocking, at start-up: creates one file immediately. A full disk is not an error.
  [[nodiscard]] base::Status prepare_now(std::uint64_t bytes);

  // Returns a file of at least `bytes`. If null, a file is prepared and on_change follows.
  [[nodiscard]] std::shared_ptr<SegmentFile> take(std::uint64_t bytes);
  // The next file may be needed soon. Until this call, zero-filling after take() is throttled.
  void hurry();
  // Returns a file that is no longer part of the log.
  void give_back(std::shared_ptr<SegmentFile> file);
  // Starts preparing a file if there are too few spares.
  void top_up();
  // take() found nothing because the disk is full.
  [[nodiscard]] bool is_full() const { return full_ && wanted_bytes_ > 0; }
  [[nodiscard]] std::uint64_t spare_bytes() const;
  [[nodiscard]] std::uint64_t segment_bytes() const { return settings_.segment_bytes; }

 private:
  struct Job;
  void start_job(std::uint64_t bytes);
  void finish_job(Job& job);
  // As many as were recently taken, within the limits.
  [[nodiscard]] std::uint32_t wanted_spares() const;
  void remove(std::shared_ptr<SegmentFile> file);
  // Ends a period, and removes the spares left over from an earlier load.
  void on_idle_period();

  port::FileSystem& files_;
  port::Executor& executor_;
  Settings settings_;
  Hooks hooks_;
  std::vector<std::shared_ptr<SegmentFile>> spares_;
  std::unique_ptr<port::Timer> retry_;
  std::unique_ptr<port::Timer> rest_;
  base::Duration backoff_;
  port::CallbackGuard guard_;
  std::uint64_t next_number_ = 1;
  std::uint64_t wanted_bytes_ = 0;  // take() asked for this and is waiting
  std::uint32_t taken_ = 0;         // in this period
  std::uint32_t taken_before_ = 0;  // in the previous period
  std::shared_ptr<Job> job_;
  bool is_early_ = false;  // the segment that was taken last has much room left
  bool full_ = false;
};

}  // namespace ostraka::wal
