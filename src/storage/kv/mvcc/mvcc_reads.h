// Executes read commands as of an MVCC timestamp, once that timestamp is closed and no write intent
// can still commit at or before it.
//
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/state/shard_state.h"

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
    return code == codec::OpCode::as_of || code == codec::OpCode::mvcc_rows ||
           code == codec::OpCode::export_changes;
  }
  // Executes `first` and all operations in `rest`, or writes one failure for all of them. Errors:
  // as StateMachine::read(); busy.
  [[nodiscard]] base::Status read(const codec::Operation& first, codec::CommandReader& rest,
                                  std::string& results);

 private:
  struct Reader;

  // If the read is not admitted, writes the failure to `out` and returns false.
  [[nodiscard]] bool admits(std::span<const codec::Operation> operations,
                            codec::ResultWriter& out) const;
  [[nodiscard]] bool is_undecided(const codec::Operation& operation,
                                  codec::Timestamp timestamp) const;

  ShardState& state_;
  std::unique_ptr<Reader> reader_;  // created by the first read
};

}  // namespace ostraka::kv
