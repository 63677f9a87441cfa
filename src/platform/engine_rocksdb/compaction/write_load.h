// Tracks what was written to the engine in the current `idle_interval`. This sets the rate of
// flushes and compactions, and decides when removed ranges are compacted.
//
// The log shares the disk, and a flush at full speed delays every log batch by a tenth of a second.
// Background work therefore writes at a multiple of the incoming rate, and is unlimited only when
// it has fallen behind.
//
// Threads: the reactor.
#pragma once

#include "base/time.h"
#include "port/engine.h"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ostraka::engine_rocksdb {

class WriteLoad {
 public:
  explicit WriteLoad(base::Duration interval) : interval_(interval) {}

  void add(std::size_t bytes, const std::vector<port::FamilyRange>& removed_ranges);
  void begin_interval() { written_bytes_ = 0; }
  // So little was written that eager compaction is cheap.
  [[nodiscard]] bool is_light() const;
  // For background work, in bytes per second.
  [[nodiscard]] std::int64_t wanted_rate() const;
  // The removed ranges that are due for compaction; all of them if `at_once`. Call once per
  // interval.
  [[nodiscard]] std::vector<port::FamilyRange> take_removed(bool at_once);

 private:
  base::Duration interval_;
  std::size_t written_bytes_ = 0;
  std::vector<port::FamilyRange> removed_ranges_;  // not taken yet
  int removed_quiet_ = 0;                          // intervals since the last removal
  int removed_age_ = 0;                            // intervals since the first removal
};

}  // namespace ostraka::engine_rocksdb
