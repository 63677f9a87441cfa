// The row layout of leaderless keyspaces in the engine's `data` family. Format:
// docs/formats/leaderless.md.
//
// Threads: pure functions. An iterator belongs to one reactor and must not outlive the engine.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "port/engine.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace ostraka::leaderless {

// The kinds definition, checkpoint and written belong to no keyspace.
enum class RowKind : char {
  checkpoint = 'c',
  due = 'd',
  definition = 'k',
  record = 'r',
  tree = 't',
  written = 'w',
};

[[nodiscard]] std::string row_prefix(model::KeyspaceId keyspace, RowKind kind);
[[nodiscard]] std::string record_row(model::KeyspaceId keyspace, base::ByteView key);
[[nodiscard]] std::string due_row(model::KeyspaceId keyspace, std::uint64_t due,
                                  base::ByteView key);
// The row of a partition's tree, or of a keyspace's definition.
[[nodiscard]] std::string numbered_row(model::KeyspaceId keyspace, RowKind kind,
                                       std::uint32_t number);
[[nodiscard]] port::FamilyRange rows_of(model::KeyspaceId keyspace);
[[nodiscard]] port::FamilyRange rows_of(model::KeyspaceId keyspace, RowKind kind);
// Big-endian, so that rows sort numerically.
[[nodiscard]] std::string big_endian(std::uint64_t number, std::size_t bytes);
[[nodiscard]] std::uint64_t from_big_endian(base::ByteView bytes);

// Iterates over the rows of one kind. A row's name is the part after the prefix.
class RowIterator {
 public:
  // Returns false to stop the scan before this row.
  using Visit = std::function<bool(base::ByteView name, base::ByteView value)>;

  RowIterator(port::Engine& engine, model::KeyspaceId keyspace, RowKind kind);
  // Visits the rows in [from, end); an empty `end` is unbounded. Returns the resume position, or an
  // empty string when done. May stop early among many deleted rows.
  [[nodiscard]] base::Result<std::string> visit(base::ByteView from, base::ByteView end,
                                                const Visit& visit);
  // As visit(), for one of several ranges. A range that is not in memory counts as done, so that
  // the engine fetches all missing ranges at once. Check all_in_memory() before using any outcome.
  [[nodiscard]] base::Result<std::string> visit_part(base::ByteView from, base::ByteView end,
                                                     const Visit& visit);
  // Errors: not_in_memory.
  [[nodiscard]] base::Status all_in_memory() const { return all_in_memory_; }
  // Blocks.
  [[nodiscard]] base::Status visit_all(const Visit& visit);

 private:
  port::Engine& engine_;
  std::string prefix_;
  port::FamilyRange range_;
  base::Status all_in_memory_;
  std::unique_ptr<port::EngineIterator> rows_;
};

}  // namespace ostraka::leaderless
