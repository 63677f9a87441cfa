// The range scans of YCSB's workload E, as OSTRAKA.RANGE with values. Threads: one.
#pragma once

#include "base/bytes.h"
#include "cli/bench/wire/codec.h"

#include <cstdint>
#include <string>

namespace ostraka::bench::internal {

// One scan. A page may be shorter than requested, so a scan can need several pages.
class RangeScan {
 public:
  void start(std::uint32_t slot, base::ByteView key, std::uint32_t length, Codec& codec,
             std::string& out);
  // Takes a successful answer and encodes the next command. Returns false if the scan is complete.
  [[nodiscard]] bool advance(const Answer& answer, Codec& codec, std::string& out);

 private:
  std::uint32_t left_ = 0;
};

}  // namespace ostraka::bench::internal
