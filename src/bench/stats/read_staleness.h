// How old reads are. Each write carries a stamp in front of its value. A read is as old as the time
// from the first answer to a write that certainly replaced its value, to its own sending. Writes
// that overlap count as neither older, so an age is never overstated.
//
// Pure: times come in, in nanoseconds of one clock. Threads: one.
#pragma once

#include "base/bytes.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

namespace ostraka::bench::internal {

inline constexpr std::size_t kStampBytes = 15;

class ReadStaleness {
 public:
  // After `writes_max` writes it forgets them, and counts as from a new start.
  explicit ReadStaleness(std::uint64_t start, std::size_t writes_max = std::size_t{4} << 20U)
      : known_from_(start), writes_max_(writes_max) {}

  // Of a write that is about to be sent. Requires a value of kStampBytes or more.
  std::uint64_t stamp(std::string& value, std::uint64_t now);
  void acknowledged(std::uint64_t key, std::uint64_t stamp, std::uint64_t now);
  // `value`: its beginning; empty when there was none. 0: nothing is known to have replaced it.
  [[nodiscard]] std::uint64_t age_of(std::uint64_t key, base::ByteView value,
                                     std::uint64_t sent) const;

 private:
  struct Write {
    std::uint64_t stamp = 0;  // when it was sent, and unique
    std::uint64_t acknowledged = 0;
  };

  std::uint64_t known_from_;
  std::size_t writes_max_;
  std::size_t count_ = 0;
  std::uint64_t last_stamp_ = 0;
  std::unordered_map<std::uint64_t, std::vector<Write>> writes_;  // by key, as acknowledged
};

}  // namespace ostraka::bench::internal
