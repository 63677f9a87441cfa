// The writes of one simulated node that were issued and may not be durable yet. The invariant
// checkers rebuild each disk from them instead of trusting the engine.
//
// Threads: none. Bounded by the node's writes in flight.
#pragma once

#include "protocol/core/effects.h"
#include "protocol/core/event.h"
#include "protocol/core/protocol.h"

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

namespace ostraka::protocol {

// An append or a snapshot.
struct IssuedWrite {
  Append append;
  std::optional<SnapshotMeta> snapshot;
  // The shadow log's chain hash at the snapshot index (protocol/core/invariants/shadow_log.h).
  std::uint64_t snapshot_chain = 0;
};

class IssuedWrites {
 public:
  [[nodiscard]] bool empty() const { return writes_.empty(); }
  void push(IssuedWrite write) { writes_.push_back(std::move(write)); }
  void clear() { writes_.clear(); }

  // Takes the appends up to this token. A snapshot is written separately, so later appends may
  // become durable before it.
  [[nodiscard]] std::vector<IssuedWrite> take_durable(AppendToken token);
  // Takes everything up to and including the oldest snapshot.
  [[nodiscard]] std::vector<IssuedWrite> take_through_snapshot();
  // Takes the writes that survived a crash: a prefix of whole appends, with or without the
  // snapshot. Takes nothing if no such choice turns `disk` into the recovered state.
  template <typename Shadow>
  [[nodiscard]] std::vector<IssuedWrite> take_survivors(const Shadow& disk,
                                                        const Recovered& recovered);

 private:
  std::deque<IssuedWrite> writes_;
};

template <typename Shadow>
std::vector<IssuedWrite> IssuedWrites::take_survivors(const Shadow& disk,
                                                      const Recovered& recovered) {
  for (const bool with_snapshot : {false, true}) {
    Shadow after = disk;
    std::vector<IssuedWrite> survivors;
    for (auto write = writes_.begin(); write != writes_.end() && !after.equals(recovered);
         ++write) {
      if (with_snapshot || !write->snapshot) {
        after.apply(*write);
        survivors.push_back(*write);
      }
    }
    if (after.equals(recovered)) {
      writes_.clear();
      return survivors;
    }
  }
  return {};
}

}  // namespace ostraka::protocol
