// The keys of acknowledged writes, which are read back after a run. It does no I/O. Threads: one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ostraka::bench::internal {

class ReadBack {
 public:
  void add(std::uint64_t key) { keys_.push_back(key); }
  // The read of this key failed.
  void retry(std::uint64_t key) { again_.push_back(key); }

  [[nodiscard]] std::size_t size() const { return keys_.size(); }
  [[nodiscard]] bool has_next() const { return next_ < keys_.size() || !again_.empty(); }
  // Requires has_next().
  [[nodiscard]] std::uint64_t next() {
    if (next_ < keys_.size()) {
      return keys_[next_++];
    }
    const std::uint64_t key = again_.back();
    again_.pop_back();
    return key;
  }

 private:
  std::vector<std::uint64_t> keys_;
  std::vector<std::uint64_t> again_;
  std::size_t next_ = 0;
};

}  // namespace ostraka::bench::internal
