// One collection in Redis' file format, element by element. It must not change meanwhile.
//
// Errors: io_error; corruption, also when it has not as many elements as were announced.
// Threads: as Collection.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/types/collection.h"
#include "kv/state/live_keys.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace ostraka::kv {

class ValueDump {
 public:
  struct Step {
    bool is_last = false;
    std::size_t bytes_passed = 0;  // read, and not written
  };

  ValueDump() = default;
  ValueDump(const ValueDump&) = delete;
  ValueDump& operator=(const ValueDump&) = delete;
  virtual ~ValueDump() = default;

  // Of a key that is there. Both append; the value begins with its form.
  [[nodiscard]] virtual base::Status open(model::KeyspaceId keyspace, base::ByteView key,
                                          std::string& out) = 0;
  [[nodiscard]] virtual base::Result<Step> write_next(std::string& out) = 0;

 protected:
  // At the end of a walk.
  [[nodiscard]] static base::Status check_end(const base::Status& scanned, std::uint64_t left);
};

[[nodiscard]] std::unique_ptr<ValueDump> make_value_dump(LiveKeys& keys, codec::DataType type);
[[nodiscard]] std::unique_ptr<ValueDump> make_stream_dump(LiveKeys& keys);

}  // namespace ostraka::kv
