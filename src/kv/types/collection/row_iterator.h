// Walks over rows in order, in either direction: those of the engine, and a layer of writes over
// another walk. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "port/engine.h"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>

namespace ostraka::kv {

// [lower, upper)
struct RowRange {
  std::string lower;
  std::string upper;
  bool forward = true;
};

class RowIterator {
 public:
  RowIterator() = default;
  RowIterator(const RowIterator&) = delete;
  RowIterator& operator=(const RowIterator&) = delete;
  virtual ~RowIterator() = default;

  [[nodiscard]] virtual bool valid() const = 0;
  virtual void step() = 0;
  // Valid until step().
  [[nodiscard]] virtual base::ByteView key() const = 0;
  [[nodiscard]] virtual base::ByteView value() const = 0;
  // What ended the walk. Errors: io_error, corruption.
  [[nodiscard]] virtual base::Status status() const = 0;
};

struct RowWrite {
  std::string value;
  bool present = false;
  bool emitted = false;
  bool may_exist_below = true;  // in a layer or the engine, or in a batch for it
};
using RowWrites = std::map<std::string, RowWrite, std::less<>>;

[[nodiscard]] std::unique_ptr<RowIterator> scan_engine(port::Engine& engine, port::Family family,
                                                       const RowRange& range);
// `walks` counts those that stand in a layer; nothing may be erased from it meanwhile.
[[nodiscard]] std::unique_ptr<RowIterator> scan_layer(const RowWrites& writes,
                                                      const RowRange& range,
                                                      std::unique_ptr<RowIterator> below,
                                                      std::size_t& scans);

}  // namespace ostraka::kv
