// The only way in which this module iterates over a database: an iteration is complete or it ends
// with an error. Two independent checks ensure that (docs/design/0033):
//
// - An error that RocksDB meets during a step ends the iteration, even if RocksDB drops it
//   (read_errors.h).
// - When a forward iteration over user data passes the first or last key of a table without
//   returning it, a point lookup must confirm that the key is absent. Lookups share no code with
//   RocksDB's merging iterator, so this detects a skipped table whatever the cause.
//
// Such an error is permanent for the iterator. Destroy the iterator before the database closes.
#pragma once

#include "platform/engine_rocksdb/internal/database.h"
#include "port/engine.h"

#include <rocksdb/iterator.h>
#include <rocksdb/options.h>

#include <memory>

namespace ostraka::engine_rocksdb {

[[nodiscard]] std::unique_ptr<rocksdb::Iterator> checked_iterator(
    Database& database, port::Family family, const rocksdb::ReadOptions& options);

}  // namespace ostraka::engine_rocksdb
