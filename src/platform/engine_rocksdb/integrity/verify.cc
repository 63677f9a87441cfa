#include "platform/engine_rocksdb/integrity/verify.h"

#include "platform/engine_rocksdb/integrity/checked_iterator.h"
#include "platform/engine_rocksdb/internal/batch.h"
#include "platform/engine_rocksdb/internal/families.h"
#include "platform/engine_rocksdb/internal/iterator.h"

#include <memory>

namespace ostraka::engine_rocksdb {

base::Result<port::VerifyProgress> verify_from(Database& database, const port::EnginePosition& from,
                                               std::uint64_t bytes_max) {
  port::VerifyProgress verified;
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  for (const port::Family family : kFamilies) {
    if (family < from.family) {
      continue;
    }
    const std::unique_ptr<rocksdb::Iterator> it = checked_iterator(database, family, options);
    for (it->Seek(family == from.family ? slice(from.key) : rocksdb::Slice()); it->Valid();
         it->Next()) {
      if (database.retired()) {
        return ended();
      }
      if (verified.bytes >= bytes_max) {
        verified.next = port::EnginePosition{.family = family, .key = it->key().ToString()};
        return verified;
      }
      verified.bytes += it->key().size() + it->value().size();
    }
    OSTRAKA_TRY(database.noted(it->status()));
  }
  return verified;
}

}  // namespace ostraka::engine_rocksdb
