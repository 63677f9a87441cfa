// A read-only engine over an engine snapshot taken at construction, so that the ordinary read code
// can read a fixed state.
//
// Threads: the engine's reactor. Must not outlive the engine, and outlives its own iterators.
#pragma once

#include "port/engine.h"
#include "storage/kv/mvcc/read_only_engine.h"

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv {

class SnapshotEngine final : public ReadOnlyEngine {
 public:
  explicit SnapshotEngine(port::Engine& engine)
      : ReadOnlyEngine(engine), then_(engine.snapshot()) {}

  base::Result<bool> get(port::Family family, base::ByteView key, std::string& value,
                         const port::EngineSnapshot* /*snapshot*/) override {
    return engine().get(family, key, value, then_.get());
  }
  std::unique_ptr<port::EngineIterator> iterate(const port::FamilyRange& range,
                                                const port::EngineSnapshot* snapshot) override;

  // Reads the rows that follow each open iterator of the family, without moving the iterator. An
  // iterator does not survive a miss, so its owner uses this to have the rows fetched beforehand.
  void read_ahead(port::Family family, std::size_t rows_max, std::size_t bytes_max);

 private:
  class Iterator;

  std::unique_ptr<port::EngineSnapshot> then_;
  std::vector<const Iterator*> open_;
};

}  // namespace ostraka::kv
