// The checksum that replicas compare in a consistency check: docs/design/0028.
//
// Applying a `consistency_check` entry takes an engine snapshot and hands a ChecksumScan over it to
// the listener. The scan reads the snapshot in bounded steps while the shard keeps applying.
// docs/formats/state.md lists what it covers. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/engine.h"

#include <cstddef>
#include <cstdint>
#include <memory>

namespace ostraka::kv {

// Raise this with every change to what is hashed or how. Checksums of different versions are never
// compared, so a rolling upgrade cannot raise a false alarm.
inline constexpr std::uint32_t kChecksumVersion = 1;

// One hash per kind of state, so that a report can say which kind differs.
struct Checksum {
  std::uint64_t metadata = 0;  // configuration, bounds, clocks, write intents, fences
  std::uint64_t sessions = 0;
  std::uint64_t keys = 0;     // live keys and the elements of their collections
  std::uint64_t history = 0;  // old versions that can still be read, and the change log
  std::uint64_t key_count = 0;
  // The shard is being merged. Its keys are left out: on some nodes the neighbour owns them.
  bool frozen = false;
  friend bool operator==(const Checksum&, const Checksum&) = default;
};

// Holds an engine snapshot: it may outlive the state machine, but not the engine.
class ChecksumScan {
 public:
  ChecksumScan() = default;
  ChecksumScan(const ChecksumScan&) = delete;
  ChecksumScan& operator=(const ChecksumScan&) = delete;
  virtual ~ChecksumScan() = default;

  // Hashes up to 1,024 more rows, or 256 KiB and one row, and returns the bytes read. Requires
  // !done(). Errors: corruption, io_error (also after the engine was reopened); they end the scan.
  // After not_in_memory the step had no effect, and can be repeated.
  [[nodiscard]] virtual base::Result<std::size_t> step() = 0;
  [[nodiscard]] virtual port::Engine& engine() const = 0;
  [[nodiscard]] virtual bool done() const = 0;
  // Requires done().
  [[nodiscard]] virtual const Checksum& result() const = 0;
};

class ChecksumListener {
 public:
  ChecksumListener() = default;
  ChecksumListener(const ChecksumListener&) = delete;
  ChecksumListener& operator=(const ChecksumListener&) = delete;
  virtual ~ChecksumListener() = default;

  // Called from within apply, also when the log is replayed. Error: busy (the engine is stalled and
  // does not hold the state at `index`).
  virtual void on_check_entry(model::ShardId shard, model::LogIndex index, std::uint64_t check,
                              base::Result<std::unique_ptr<ChecksumScan>> scan) = 0;
};

}  // namespace ostraka::kv
