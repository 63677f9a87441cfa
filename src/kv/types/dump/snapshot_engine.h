// A read-only engine over an engine snapshot taken at construction, so that the ordinary read code
// can read a fixed state.
//
// Threads: the engine's reactor. Must not outlive the engine.
#pragma once

#include "kv/mvcc/read_only_engine.h"
#include "port/engine.h"

#include <memory>
#include <string>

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
                                                const port::EngineSnapshot* /*snapshot*/) override {
    return engine().iterate(range, then_.get());
  }

 private:
  std::unique_ptr<port::EngineSnapshot> then_;
};

}  // namespace ostraka::kv
