// An engine as it was when this was made, so that the code that reads a shard can read its past.
// Nothing may be written through it.
//
// Threads: the engine's reactor. Goes before the engine.
#pragma once

#include "base/assert.h"
#include "port/engine.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv {

class SnapshotEngine final : public port::Engine {
 public:
  explicit SnapshotEngine(port::Engine& engine) : engine_(engine), then_(engine.snapshot()) {}

  base::Result<bool> get(port::Family family, base::ByteView key, std::string& value,
                         const port::EngineSnapshot* /*snapshot*/) override {
    return engine_.get(family, key, value, then_.get());
  }
  std::unique_ptr<port::EngineIterator> iterate(const port::FamilyRange& range,
                                                const port::EngineSnapshot* /*snapshot*/) override {
    return engine_.iterate(range, then_.get());
  }
  std::unique_ptr<port::WriteBatch> new_batch() override { return engine_.new_batch(); }
  port::EngineStats stats() override { return engine_.stats(); }
  [[nodiscard]] std::uint64_t epoch() const override { return engine_.epoch(); }

  base::Status write(port::WriteBatch& /*batch*/) override { never(); }
  std::unique_ptr<port::EngineWrite> begin_write(port::WriteBatch& /*batch*/) override { never(); }
  std::unique_ptr<port::EngineSnapshot> snapshot() override { never(); }
  void flush(OnFlushed /*on_flushed*/) override { never(); }
  base::Result<std::vector<port::TableFile>> export_ranges(
      const port::EngineSnapshot& /*snapshot*/, const std::vector<port::FamilyRange>& /*ranges*/,
      const std::string& /*folder*/) override {
    never();
  }
  base::Status ingest_replacing(const std::vector<port::FamilyRange>& /*ranges*/,
                                const std::vector<port::TableFile>& /*tables*/,
                                port::WriteBatch& /*extra*/) override {
    never();
  }
  void replace_all(std::vector<port::FamilyRange> /*ranges*/,
                   std::vector<port::TableFile> /*tables*/, OnFlushed /*on_done*/) override {
    never();
  }
  base::Result<port::Verified> verify(const port::EnginePosition& /*from*/,
                                      std::uint64_t /*bytes_max*/) override {
    never();
  }

 private:
  [[noreturn]] static void never() { OSTRAKA_UNREACHABLE("the past is only read"); }

  port::Engine& engine_;
  std::unique_ptr<port::EngineSnapshot> then_;
};

}  // namespace ostraka::kv
