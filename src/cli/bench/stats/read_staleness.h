// Measures read staleness. Each written value starts with its send time. The staleness of a read is
// the time from the first acknowledgement of a write that certainly overwrote its value to the
// sending of the read. Concurrent writes are treated as unordered, so staleness is never
// overstated.
//
// The caller passes times in nanoseconds of one clock. Threads: one.
#pragma once

#include "base/bytes.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

namespace ostraka::bench::internal {

inline constexpr std::size_t kStampBytes = 15;

// Overwrites the first kStampBytes bytes of the value, which it must have.
void write_stamp(std::string& value, std::uint64_t stamp);
// 0 if the value does not start with a stamp.
[[nodiscard]] std::uint64_t read_stamp(base::ByteView value);

class ReadStaleness {
 public:
  // After `writes_max` writes, the history is cleared and the measurement restarts.
  explicit ReadStaleness(std::uint64_t start, std::size_t writes_max = std::size_t{4} << 20U)
      : known_from_(start), writes_max_(writes_max) {}

  // Stamps the value of a write that is about to be sent. Requires at least kStampBytes bytes.
  std::uint64_t stamp(std::string& value, std::uint64_t now);
  void acknowledged(std::uint64_t key, std::uint64_t stamp, std::uint64_t now);
  // `value` is the start of the value read, or empty if the key was absent. Returns 0 if no write
  // is known to have overwritten it.
  [[nodiscard]] std::uint64_t age_of(std::uint64_t key, base::ByteView value,
                                     std::uint64_t sent) const;

 private:
  struct Write {
    std::uint64_t stamp = 0;  // the send time, made unique
    std::uint64_t acknowledged = 0;
  };

  std::uint64_t known_from_;
  std::size_t writes_max_;
  std::size_t count_ = 0;
  std::uint64_t last_stamp_ = 0;
  // By key, in acknowledgement order.
  std::unordered_map<std::uint64_t, std::vector<Write>> writes_;
};

}  // namespace ostraka::bench::internal
