// Removes the rows of collections that no key has any more, in small steps.
//
// Rows are outside the state unless a record names them, so each replica does this when it likes.
// What apply knew to be left behind comes first. Blind writes overwrite keys unseen: what they
// leave is found by looking through all collections, one seek each, with pauses in proportion to
// what the last look took. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "kv/state/shard_state.h"
#include "port/engine.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::kv {

class ElementGarbageCollector {
 public:
  explicit ElementGarbageCollector(ShardState& state) : state_(state) {}

  void reset();
  // Whether there is something to do now; asked once for each step that could be taken.
  // Errors: as collect().
  [[nodiscard]] base::Result<bool> is_due();
  // One step; the removals go into `batch`. Requires that the engine is not being written to beside
  // the reactor: row and record would be of different states. True when there is more. Errors:
  // io_error, corruption.
  [[nodiscard]] base::Result<bool> collect(port::WriteBatch& batch);

 private:
  [[nodiscard]] base::Result<bool> has_rows() const;
  [[nodiscard]] bool has_known() const;
  // All three take what the rows of one collection begin with.
  [[nodiscard]] base::Result<bool> has_owner(base::ByteView rows);
  [[nodiscard]] base::Status dispose(base::ByteView rows, port::WriteBatch& batch);
  [[nodiscard]] base::Status remove(base::ByteView rows, port::WriteBatch& batch);
  [[nodiscard]] base::Status sweep(std::size_t budget, port::WriteBatch& batch);
  void end_sweep();

  ShardState& state_;
  bool sweeping_ = false;
  std::string from_;  // the row where the sweep goes on
  bool found_any_ = false;
  std::uint64_t steps_ = 0;  // of this sweep
  std::uint64_t pause_ = 0;  // steps until the next one may begin
  std::string record_;
  std::string position_;
};

}  // namespace ostraka::kv
