// Chooses the kind and the key of each request: a mix of reads and updates, the inserts of a load,
// or a core workload of YCSB (Cooper et al., "Benchmarking cloud serving systems with YCSB", 2010,
// table 2). It does no I/O. Threads: one.
#pragma once

#include "base/prng.h"
#include "cli/bench/load.h"
#include "cli/bench/workload/key_chooser.h"

#include <cstdint>
#include <set>
#include <vector>

namespace ostraka::bench::internal {

inline constexpr std::uint32_t kScanLengthMax = 100;  // YCSB's default

enum class RequestKind : std::uint8_t { read, update, insert, scan, read_modify_write };

struct Request {
  RequestKind kind = RequestKind::read;
  std::uint64_t key = 0;
  std::uint32_t scan_length = 0;

  [[nodiscard]] bool is_write() const {
    return kind != RequestKind::read && kind != RequestKind::scan;
  }
};

class RequestMix {
 public:
  explicit RequestMix(const LoadOptions& options);

  // False once a load has issued all of its keys.
  [[nodiscard]] bool has_next() const { return !again_.empty() || next_insert_ < insert_end_; }
  [[nodiscard]] Request next();
  // Reports the end of an insert. With `again`, its key is the next to be inserted.
  void insert_ended(std::uint64_t key, bool again);

 private:
  // A request is of the kind `often` with the probability `share`.
  struct Shares {
    RequestKind often = RequestKind::read;
    double share = 1;
    RequestKind otherwise = RequestKind::update;
  };

  static Shares shares_of(const LoadOptions& options);
  std::uint64_t next_insert();
  std::uint64_t recent_key();

  Shares shares_;
  bool reads_latest_;
  KeyChooser keys_;
  base::Prng prng_;
  std::uint64_t next_insert_;
  std::uint64_t insert_end_;
  std::vector<std::uint64_t> again_;
  // With reads_latest_: the inserts that are not acknowledged. A read must not choose their keys.
  std::set<std::uint64_t> unacknowledged_;
};

}  // namespace ostraka::bench::internal
