// Read commands that are answered as of a moment, once nothing can change what was there.
//
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "kv/state/shard_state.h"

#include <memory>
#include <span>
#include <string>

namespace ostraka::kv {

class MvccReads {
 public:
  explicit MvccReads(ShardState& state);
  MvccReads(const MvccReads&) = delete;
  MvccReads& operator=(const MvccReads&) = delete;
  ~MvccReads();

  [[nodiscard]] static bool begins(codec::OpCode code) {
    return code == codec::OpCode::as_of || code == codec::OpCode::mvcc_rows;
  }
  // Answers `first` and all that `rest` has, or gives one failure for all. Errors: as
  // StateMachine::read(); busy.
  [[nodiscard]] base::Status read(const codec::Operation& first, codec::CommandReader& rest,
                                  std::string& results);

 private:
  struct Reader;

  // False, with the failure in `out`.
  [[nodiscard]] bool admits(std::span<const codec::Operation> operations,
                            codec::ResultWriter& out) const;
  [[nodiscard]] bool is_undecided(const codec::Operation& operation,
                                  codec::Timestamp timestamp) const;

  ShardState& state_;
  std::unique_ptr<Reader> reader_;  // made by the first of them
};

}  // namespace ostraka::kv
