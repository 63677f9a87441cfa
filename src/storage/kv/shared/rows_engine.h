// A read-only engine over a shard's rows, so that its state can be loaded without touching the
// node's engine. Its batches only collect what is put into them.
//
// Threads: one. Ownership: the rows outlive the engine.
#pragma once

#include "port/engine.h"
#include "storage/kv/checkpoint_rows.h"

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {

// The first row that is not before this key.
[[nodiscard]] CheckpointRows::const_iterator first_row_from(const CheckpointRows& rows,
                                                            port::Family family,
                                                            base::ByteView key);

class RowsEngine final : public port::Engine {
 public:
  using Puts = std::map<std::pair<port::Family, std::string>, std::string>;

  explicit RowsEngine(const CheckpointRows& rows) : rows_(rows) {}

  // Of all batches, whether or not they were written.
  [[nodiscard]] Puts& puts() { return puts_; }

  std::unique_ptr<port::WriteBatch> new_batch() override;
  base::Result<bool> get(port::Family family, base::ByteView key, std::string& value,
                         const port::EngineSnapshot* snapshot) override;
  std::unique_ptr<port::EngineIterator> iterate(const port::FamilyRange& range,
                                                const port::EngineSnapshot* snapshot) override;
  port::EngineStats stats() override { return {}; }
  [[nodiscard]] std::uint64_t epoch() const override { return 1; }

  // Calling these is fatal.
  base::Status write(port::WriteBatch& batch) override;
  std::unique_ptr<port::EngineWrite> begin_write(port::WriteBatch& batch) override;
  std::unique_ptr<port::EngineSnapshot> snapshot() override;
  void flush(OnFlushed on_flushed) override;
  base::Result<std::vector<port::TableFile>> export_ranges(
      const port::EngineSnapshot& snapshot, const std::vector<port::FamilyRange>& ranges,
      const std::string& folder) override;
  base::Status ingest_replacing(const std::vector<port::FamilyRange>& ranges,
                                const std::vector<port::TableFile>& tables,
                                port::WriteBatch& extra) override;
  void replace_all(std::vector<port::FamilyRange> ranges, std::vector<port::TableFile> tables,
                   OnFlushed on_done) override;
  base::Result<port::VerifyProgress> verify(const port::EnginePosition& from,
                                            std::uint64_t bytes_max) override;

 private:
  const CheckpointRows& rows_;
  Puts puts_;
};

}  // namespace ostraka::kv
