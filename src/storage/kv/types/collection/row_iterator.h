// Row iterators for either direction: one over the engine, and one that merges a layer of buffered
// writes with another iterator. Threads: the shard's reactor.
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
  // The error that ended the iteration: io_error, corruption.
  [[nodiscard]] virtual base::Status status() const = 0;
};

struct RowWrite {
  std::string value;
  bool present = false;
  bool emitted = false;
  bool may_exist_below = true;  // in a lower layer, the engine or a batch
};
using RowWrites = std::map<std::string, RowWrite, std::less<>>;

[[nodiscard]] std::unique_ptr<RowIterator> scan_engine(port::Engine& engine, port::Family family,
                                                       const RowRange& range);
// `scans` counts the open layer iterators. Nothing may be erased from a layer while it is nonzero.
[[nodiscard]] std::unique_ptr<RowIterator> scan_layer(const RowWrites& writes,
                                                      const RowRange& range,
                                                      std::unique_ptr<RowIterator> below,
                                                      std::size_t& scans);

}  // namespace ostraka::kv
