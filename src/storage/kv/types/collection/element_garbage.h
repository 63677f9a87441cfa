// Incrementally deletes the rows of collections that no key refers to.
//
// Such rows are not part of the replicated state, so each replica collects them on its own
// schedule. Orphans that apply has noticed come first. Blind writes create orphans unnoticed; a
// sweep finds those with one seek per collection, and pauses in proportion to the length of the
// previous sweep. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "port/engine.h"
#include "storage/kv/state/shard_state.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::kv {

class ElementGarbageCollector {
 public:
  explicit ElementGarbageCollector(ShardState& state) : state_(state) {}

  void reset();
  // Whether there is work now. Each call counts as one step of a pause. Errors: as collect().
  [[nodiscard]] base::Result<bool> is_due();
  // Runs one step and adds its deletions to `batch`. Requires that no write is in flight, or a row
  // and its record could come from different states. Returns true if more work remains. Errors:
  // io_error, corruption, not_in_memory; `batch` must then be discarded.
  [[nodiscard]] base::Result<bool> collect(port::WriteBatch& batch);

 private:
  [[nodiscard]] base::Result<bool> has_rows() const;
  [[nodiscard]] bool has_known(std::size_t skipped = 0) const;
  // All three take the row prefix of one collection.
  [[nodiscard]] base::Result<bool> has_owner(base::ByteView rows);
  [[nodiscard]] base::Status dispose(base::ByteView rows, port::WriteBatch& batch);
  [[nodiscard]] base::Status remove(base::ByteView rows, port::WriteBatch& batch);
  [[nodiscard]] base::Status sweep(std::size_t budget, port::WriteBatch& batch);
  void end_sweep();

  ShardState& state_;
  bool sweeping_ = false;
  std::string from_;  // the row at which the sweep resumes
  bool found_any_ = false;
  std::uint64_t steps_ = 0;  // of this sweep
  std::uint64_t pause_ = 0;  // steps until the next sweep may begin
  std::string record_;
  std::string position_;
};

}  // namespace ostraka::kv
