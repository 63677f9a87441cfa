// The base class of engine adapters that show a shard's earlier state. Writes are fatal.
//
// Threads: the engine's reactor. Must not outlive the engine.
#pragma once

#include "base/assert.h"
#include "port/engine.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv {

class ReadOnlyEngine : public port::Engine {
 public:
  explicit ReadOnlyEngine(port::Engine& engine) : engine_(engine) {}

  std::unique_ptr<port::WriteBatch> new_batch() override { return engine_.new_batch(); }
  port::EngineCache* cache() override { return engine_.cache(); }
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
  base::Result<port::VerifyProgress> verify(const port::EnginePosition& /*from*/,
                                            std::uint64_t /*bytes_max*/) override {
    never();
  }

 protected:
  [[nodiscard]] port::Engine& engine() const { return engine_; }

 private:
  [[noreturn]] static void never() { OSTRAKA_UNREACHABLE("historical state is read-only"); }

  port::Engine& engine_;
};

}  // namespace ostraka::kv
