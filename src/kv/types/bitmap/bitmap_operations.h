// Bitmap operations: GETBIT, SETBIT, BITCOUNT, BITPOS, BITOP and BITFIELD.
//
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "kv/change_log/recorder.h"
#include "kv/state/live_keys.h"
#include "model/ids.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::kv {

class BitOperations {
 public:
  explicit BitOperations(LiveKeys& keys) : keys_(keys) {}

  [[nodiscard]] static bool has(codec::OpCode code);
  // Executes a read, or a write of the entry at `index`.
  [[nodiscard]] base::Status perform(const codec::Operation& operation, model::LogIndex index,
                                     codec::ResultWriter& out);

 private:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;

  [[nodiscard]] base::Status read(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status set(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status combine(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status write_fields(const Operation& operation, Writer& out);
  // Returns a slot whose string has at least `bytes` bytes. Returns null and writes the failure if
  // the key has another type or would become too long. `grown`: the string must be written even if
  // no bit changes. Begins `change`.
  [[nodiscard]] base::Result<Slot*> edit(const Operation& operation, std::uint64_t bytes,
                                         bool& grown, std::optional<StringEdit>& change,
                                         Writer& out);
  void written(Slot& slot, StringEdit& change) {
    change.finish();
    keys_.written(slot, index_, slot.expiry_ms);
  }

  LiveKeys& keys_;
  model::LogIndex index_;
  std::string items_;
};

}  // namespace ostraka::kv
