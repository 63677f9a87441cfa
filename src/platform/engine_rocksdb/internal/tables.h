// Exports key ranges as SST files, and ingests such files in place of the old data. Blocking.
//
// An ingest is one IngestExternalFiles call over all families, which RocksDB records as one atomic
// group in its manifest. Each family gets up to three layers, in this order: a table of range
// tombstones that clears the ranges, the exported tables, and a table with the extra batch. RocksDB
// numbers overlapping files in call order, so each layer hides the layers below it
// (docs/design/0003).
#pragma once

#include "base/result.h"
#include "platform/engine_rocksdb/internal/batch.h"
#include "platform/engine_rocksdb/internal/database.h"
#include "port/engine.h"

#include <string>
#include <vector>

namespace ostraka::engine_rocksdb {

struct ExportTarget {
  std::string folder;
  std::uint64_t table_bytes_max = 0;
  base::RateLimit& pace;
};

// For both functions the caller holds a Database::Use. Paths are relative to `location.root`.
[[nodiscard]] base::Result<std::vector<port::TableFile>> export_tables(
    Database& database, const rocksdb::Snapshot& snapshot,
    const std::vector<port::FamilyRange>& ranges, const ExportTarget& target);

[[nodiscard]] base::Status ingest_tables(Database& database,
                                         const std::vector<port::FamilyRange>& ranges,
                                         const std::vector<port::TableFile>& tables, Batch& extra);

// Makes everything written so far durable, atomically over all families.
[[nodiscard]] base::Status flush_all(Database& database);

}  // namespace ostraka::engine_rocksdb
