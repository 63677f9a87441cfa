// Writes one collection or chunked string in RDB format, part by part. The value must not change
// meanwhile.
//
// Errors: io_error; corruption, also if the number of elements differs from the announced size.
// Threads: as Collection.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/types/collection.h"
#include "storage/kv/state/live_keys.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::kv {

class ValueDump {
 public:
  struct Step {
    bool is_last = false;
    std::size_t bytes_passed = 0;  // read but not written
  };

  ValueDump() = default;
  ValueDump(const ValueDump&) = delete;
  ValueDump& operator=(const ValueDump&) = delete;
  virtual ~ValueDump() = default;

  // Requires that the key exists. Both functions append to `out`, starting with the RDB type byte.
  [[nodiscard]] virtual base::Status open(model::KeyspaceId keyspace, base::ByteView key,
                                          std::string& out) = 0;
  [[nodiscard]] virtual base::Result<Step> write_next(std::string& out) = 0;
  // Reads the rows of the next write_next() that no open iterator leads to, without effect.
  virtual void read_ahead() {}

 protected:
  // Verifies that a scan succeeded and found all announced elements.
  [[nodiscard]] static base::Status check_end(const base::Status& scanned, std::uint64_t left);
};

[[nodiscard]] std::unique_ptr<ValueDump> make_value_dump(LiveKeys& keys, codec::DataType type);
[[nodiscard]] std::unique_ptr<ValueDump> make_stream_dump(LiveKeys& keys);

}  // namespace ostraka::kv
