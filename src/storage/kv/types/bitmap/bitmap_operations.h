// Bitmap operations: GETBIT, SETBIT, BITCOUNT, BITPOS, BITOP and BITFIELD.
//
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/types/string/string_writer.h"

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
  [[nodiscard]] base::Status read_fields(const Operation& operation, const StoredString& string,
                                         Writer& out);
  [[nodiscard]] base::Status set(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status combine(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status write_fields(const Operation& operation, Writer& out);
  // Opens `string`. Leaves it empty and writes the failure if the key has another type or would
  // become too long.
  [[nodiscard]] base::Status edit(const Operation& operation, const StringWriter::Needs& needs,
                                  std::optional<StringWriter>& string, Writer& out);

  LiveKeys& keys_;
  model::LogIndex index_;
  std::string items_;
};

}  // namespace ostraka::kv
