// The storage engine as a shard with shared storage sees it: its rows in the node's engine, layered
// over the tables of its manifest. The families `meta` and `session` pass through unchanged.
//
// Invariants:
// - A local row is the newest version of its key. So a row may be dropped at any time after the
//   tables have it, and each replica does that on its own schedule.
// - A range deletion removes the local rows and cuts the range out of the manifest, in one batch.
//
// Snapshot transfers, checkpoints and repair use the node's engine directly, and so move only local
// rows and the manifest. Calling their methods here is fatal. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "port/engine.h"
#include "storage/tables/manifest.h"
#include "storage/tables/table_fetcher.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::tables {

// What a replica stores about its tables. Replicas agree on the sequence and on the live rows.
// Their references may differ, because only the leader deletes garbage.
struct ManifestRecord {
  Manifest manifest = {};
  bool is_job_open = false;
  // The ranges deleted since the open job began. Its manifest will still have their rows.
  std::vector<KeyRange> deleted = {};
  friend bool operator==(const ManifestRecord&, const ManifestRecord&) = default;
};
[[nodiscard]] std::string encode(const ManifestRecord& record);
// Errors: corruption, format_unknown.
[[nodiscard]] base::Result<ManifestRecord> decode_manifest_record(base::ByteView encoded);
// An empty record if there is none. Errors: as above, io_error.
[[nodiscard]] base::Result<ManifestRecord> load_manifest_record(port::Engine& engine,
                                                                base::ByteView meta_key);

class LayeredEngine final : public port::Engine {
 public:
  // `local` and `fetcher` outlive this object. Without a fetcher, reads that reach the tables fail.
  // `next_version` returns the version of the next log entry that will be applied.
  LayeredEngine(port::Engine& local, TableFetcher* fetcher, std::string record_key,
                std::function<std::uint64_t()> next_version);

  // Errors: as load_manifest_record().
  [[nodiscard]] base::Status load();
  [[nodiscard]] port::Engine& local() const { return local_; }
  [[nodiscard]] const std::shared_ptr<const Manifest>& manifest() const { return manifest_; }
  [[nodiscard]] bool is_job_open() const { return is_job_open_; }
  [[nodiscard]] ManifestRecord record() const;
  // Takes effect at once. No other batch is accepted until `batch` is written.
  void set_record(port::WriteBatch& batch, ManifestRecord record);
  // The bytes of all writes so far, also of those that were overwritten.
  [[nodiscard]] std::uint64_t written_bytes() const { return written_bytes_; }
  [[nodiscard]] bool has_read_error() const { return !read_error_.has_value(); }
  // The first error of a read from the tables since the last call, including not_in_memory.
  [[nodiscard]] base::Status take_read_error() { return std::exchange(read_error_, {}); }

  [[nodiscard]] std::unique_ptr<port::WriteBatch> new_batch() override;
  [[nodiscard]] base::Status write(port::WriteBatch& batch) override;
  // The manifest changes in finish(). Nothing else may be written until then.
  [[nodiscard]] std::unique_ptr<port::EngineWrite> begin_write(port::WriteBatch& batch) override;
  [[nodiscard]] base::Result<bool> get(port::Family family, base::ByteView key, std::string& value,
                                       const port::EngineSnapshot* snapshot) override;
  [[nodiscard]] std::unique_ptr<port::EngineIterator> iterate(
      const port::FamilyRange& range, const port::EngineSnapshot* snapshot) override;
  [[nodiscard]] std::unique_ptr<port::EngineSnapshot> snapshot() override;
  [[nodiscard]] port::EngineCache* cache() override;
  [[nodiscard]] port::EngineStats stats() override { return local_.stats(); }
  [[nodiscard]] std::uint64_t approximate_bytes(const port::FamilyRange& range) override;
  [[nodiscard]] std::uint64_t epoch() const override { return local_.epoch(); }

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
  class Batch;
  class Write;
  struct Snapshot;

  void adopt(ManifestRecord record);
  void note_read_error(const base::Error& error);

  port::Engine& local_;
  TableFetcher* const fetcher_;
  const std::string record_key_;
  const std::function<std::uint64_t()> next_version_;
  std::shared_ptr<const Manifest> manifest_ = std::make_shared<const Manifest>();
  bool is_job_open_ = false;
  std::vector<KeyRange> deleted_;
  bool has_unwritten_record_ = false;
  std::uint64_t written_bytes_ = 0;
  base::Status read_error_;
  std::string key_;
};

}  // namespace ostraka::tables
