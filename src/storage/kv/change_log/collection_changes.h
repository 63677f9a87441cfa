// Describes a stored collection as the changes that build it from nothing.
//
// The order is: elements, field expiries or stream state, each group with its consumers and pending
// entries, and the key's expiry. Expired fields are included, because their removal will be a
// change too. The description can be interrupted after any row. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/changes/change.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/types/collection/collection.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace ostraka::kv {

// How far a description has come. It is valid only while the collection does not change.
struct CollectionProgress {
  // The numbers are part of an export's cursor.
  enum class Stage : std::uint8_t { elements, field_expiries, groups, consumers, pending, done };

  Stage stage = Stage::elements;
  std::uint64_t elements = 0;  // described so far
  std::string name = {};       // the ID of the last stream entry, and later the current group
  std::string row = {};        // where the stage continues
};

// Visits the rows of a range. Returns the range's new lower bound if it was interrupted.
using RowReader = std::function<base::Result<std::optional<std::string>>(
    const Collection& collection, const PartRange& range, const RowVisitor& visit)>;

// A RowReader that is never interrupted.
[[nodiscard]] base::Result<std::optional<std::string>> read_all_rows(const Collection& collection,
                                                                     const PartRange& range,
                                                                     const RowVisitor& visit);

struct CollectionChanges {
  model::KeyspaceId keyspace = {};
  base::ByteView key = {};
  codec::DataType type = {};
  std::int64_t expiry_ms = 0;
  RowReader read_rows = read_all_rows;
  std::function<void(const codec::Change&)> emit = {};
};

// Continues from `progress` until the stage is `done`, or until the reader is interrupted. Requires
// a live key. Returns false if `progress` does not fit the collection, or if rows are missing.
// Errors: io_error, corruption.
[[nodiscard]] base::Result<bool> describe_collection(LiveKeys& keys,
                                                     const CollectionChanges& request,
                                                     CollectionProgress& progress);

}  // namespace ostraka::kv
