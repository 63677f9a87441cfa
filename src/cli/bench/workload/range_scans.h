// The range scans of YCSB's workload E, as SCAN for the keys and MGET for their values.
//
// SCAN cannot start at a given key, but Ostraka's cursors are positions in key order. A walk over
// the database therefore collects cursors before the run, and each scan starts at one of them.
// Threads: one.
#pragma once

#include "base/result.h"
#include "cli/bench/load.h"
#include "cli/bench/wire/codec.h"
#include "cli/bench/wire/connection.h"
#include "cli/bench/workload/request_mix.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::bench::internal {

// Blocks until the walk ends. The cursors are at most kScanLengthMax keys apart, so that scans
// reach all of the data. Errors: as run_load(), and not_found if SCAN fails.
[[nodiscard]] base::Result<std::vector<std::string>> collect_cursors(const LoadOptions& options,
                                                                     Poll& poll);

// One scan. A page may be shorter than requested, so a scan can need several pages.
class RangeScan {
 public:
  void start(std::uint32_t slot, std::string cursor, std::uint32_t length, Codec& codec,
             std::string& out);
  // Takes a successful answer and encodes the next command. Returns false if the scan is complete.
  [[nodiscard]] bool advance(const Answer& answer, Codec& codec, std::string& out);

 private:
  void ask_keys(std::uint32_t slot, Codec& codec, std::string& out);

  std::string cursor_;
  std::uint32_t left_ = 0;
  bool awaits_keys_ = false;
};

}  // namespace ostraka::bench::internal
