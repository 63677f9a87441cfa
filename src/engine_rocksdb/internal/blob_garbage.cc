// Large values lie in files of their own ("blobs"), so that merging tables does not copy them.
//
// A file goes when nothing refers to it. What is left in old ones can be moved by the merges, and
// RocksDB would move half of it with each of them, garbage or not. So it is told to only while
// overwritten values take more than everything else: then each byte that is moved gives back as
// much, and the engine takes at most about twice its data.
#include "engine_rocksdb/internal/database.h"
#include "engine_rocksdb/internal/db_options.h"
#include "engine_rocksdb/internal/environment.h"

#include <algorithm>
#include <string>
#include <tuple>

namespace ostraka::engine_rocksdb {

void Database::look_at_blob_garbage(port::Family family) {
  using Properties = rocksdb::DB::Properties;
  rocksdb::ColumnFamilyHandle* const values = handle(family);
  const auto bytes = [&](const std::string& property) {
    std::uint64_t value = 0;  // stays zero when RocksDB cannot tell
    std::ignore = db_->GetIntProperty(values, property, &value);
    return value;
  };
  const std::uint64_t garbage = bytes(Properties::kLiveBlobFileGarbageSize);
  const std::uint64_t all =
      bytes(Properties::kLiveBlobFileSize) + bytes(Properties::kLiveSstFilesSize);
  const std::uint64_t alive = all - std::min(all, garbage);
  // What comes between two merges is not worth a copy: most of it goes by itself. On a small disk
  // there is less to wait for, and what is moved needs room of its own.
  std::uint64_t ignored = options_.write_buffer_size * std::uint64_t{kLevel0Files};
  const Room room = room_at(location_.root);
  if (room.total > 0) {
    ignored = std::min(ignored, room.total / 8);
  }
  const bool collect =
      garbage > std::max(alive, ignored) && (!room.is_short() || room.free > alive);
  if (collect != db_->GetOptions(values).enable_blob_garbage_collection) {
    std::ignore =
        db_->SetOptions(values, {{"enable_blob_garbage_collection", collect ? "true" : "false"}});
  }
}

}  // namespace ostraka::engine_rocksdb
