// How leaderless keyspaces lie in the engine's family `data`: docs/formats/leaderless.md.
//
// Threads: pure functions; a walk belongs to one reactor, and goes before the engine.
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

// Of no keyspace: definition, checkpoint and written.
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
// Of a partition's tree, or a keyspace's definition.
[[nodiscard]] std::string numbered_row(model::KeyspaceId keyspace, RowKind kind,
                                       std::uint32_t number);
[[nodiscard]] port::FamilyRange rows_of(model::KeyspaceId keyspace);
[[nodiscard]] port::FamilyRange rows_of(model::KeyspaceId keyspace, RowKind kind);
// In the order of numbers, as they stand in rows.
[[nodiscard]] std::string big_endian(std::uint64_t number, std::size_t bytes);
[[nodiscard]] std::uint64_t from_big_endian(base::ByteView bytes);

// Rows of one kind, by what stands behind their prefix.
class RowIterator {
 public:
  // False: the walk ends in front of this row.
  using Visit = std::function<bool(base::ByteView name, base::ByteView value)>;

  RowIterator(port::Engine& engine, model::KeyspaceId keyspace, RowKind kind);
  // Those in [from, end); an empty `end`: all. Gives where to go on, empty when all were seen. It
  // may end early among many rows that were removed.
  [[nodiscard]] base::Result<std::string> visit(base::ByteView from, base::ByteView end,
                                                const Visit& visit);
  // Blocks.
  [[nodiscard]] base::Status visit_all(const Visit& visit);

 private:
  std::string prefix_;
  std::unique_ptr<port::EngineIterator> rows_;
};

}  // namespace ostraka::leaderless
