// The manifest of a shard: which tables in the object store hold its rows.
//
// The tables form sorted runs, and a row in a newer run hides the same key in older runs. A
// manifest refers to a key range of a table, so a split or a range deletion only changes
// references. Format: docs/formats/tables.md. Threads: values and pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/wire.h"
#include "model/ids.h"
#include "storage/tables/key_range.h"

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::tables {

struct TableId {
  model::ShardId shard = {};   // that wrote the table
  std::uint64_t sequence = 0;  // of its manifest at the start of the job
  std::uint64_t random = 0;    // so that no upload ever replaces another table
  friend auto operator<=>(const TableId&, const TableId&) = default;
};

// The object's name within its keyspace's folder.
[[nodiscard]] std::string name_of(const TableId& table);
// None for any other name.
[[nodiscard]] std::optional<TableId> parse_table_name(base::ByteView name);

// A part of an object: a block of rows, or the index.
struct BlockHandle {
  std::uint64_t offset = 0;
  std::uint64_t bytes = 0;
  friend bool operator==(const BlockHandle&, const BlockHandle&) = default;
};

struct TableRef {
  TableId table = {};
  BlockHandle index = {};
  KeyRange keys = {};  // the table's other rows do not count
  // Within `keys`. They are estimates once the range has been cut.
  std::uint64_t bytes = 0;
  std::uint64_t rows = 0;
  std::uint64_t tombstones = 0;
  friend bool operator==(const TableRef&, const TableRef&) = default;
};

// Sorted by key, without overlap.
using Run = std::vector<TableRef>;

// Where a keyspace's tables are.
struct Location {
  std::string url = {};     // of the store
  std::string folder = {};  // ends with '/'
  friend bool operator==(const Location&, const Location&) = default;
};

struct Manifest {
  Location location = {};  // empty before the first commit
  // Increases with the start and the commit of each job, and with each split and merge.
  std::uint64_t sequence = 0;
  // The tables have every write of the log entries up to this version.
  std::uint64_t flushed_version = 0;
  std::vector<Run> runs = {};  // the newest is first
  friend bool operator==(const Manifest&, const Manifest&) = default;
};

// The first reference that ends after `key`.
[[nodiscard]] Run::const_iterator first_ending_after(const Run& run, base::ByteView key);
[[nodiscard]] std::uint64_t bytes_of(const Run& run);
[[nodiscard]] std::uint64_t approximate_bytes(const Manifest& manifest, const KeyRange& range);

// These keep empty runs, so that the runs of a compaction keep their positions.
void remove_range(Run& run, const KeyRange& range);
void remove_range(Manifest& manifest, const KeyRange& range);
// `ranges` are sorted and disjoint.
void keep_ranges(Manifest& manifest, const std::vector<KeyRange>& ranges);
// `added` must not overlap `run`.
void insert(Run& run, const Run& added);
// Adds the tables of `other`, whose keys are different.
void absorb(Manifest& manifest, const Manifest& other);

void table_id_layout(wire::Io& io, TableId& m);
void key_range_layout(wire::Io& io, KeyRange& m);
void manifest_layout(wire::Io& io, Manifest& m);

}  // namespace ostraka::tables
