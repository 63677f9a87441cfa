// A read-only engine that shows records and collection rows as of an MVCC timestamp, by overlaying
// old versions on the current data. It has no other families. An iterator must stay within one
// generation of one keyspace.
//
// Threads: the engine's reactor. Must not outlive the engine.
#pragma once

#include "codec/txn/mvcc.h"
#include "storage/kv/mvcc/read_only_engine.h"

#include <cstddef>
#include <memory>
#include <string>

namespace ostraka::kv {

class MvccEngine final : public ReadOnlyEngine {
 public:
  // An iterator that does not show gaps fails with too_large after skipping `skipped_max` rows that
  // were created after the timestamp.
  MvccEngine(port::Engine& engine, std::size_t skipped_max)
      : ReadOnlyEngine(engine), skipped_max_(skipped_max) {}

  void set_timestamp(codec::Timestamp timestamp) { timestamp_ = timestamp; }

  base::Result<bool> get(port::Family family, base::ByteView key, std::string& value,
                         const port::EngineSnapshot* snapshot) override;
  std::unique_ptr<port::EngineIterator> iterate(const port::FamilyRange& range,
                                                const port::EngineSnapshot* snapshot) override;

 private:
  const std::size_t skipped_max_;
  codec::Timestamp timestamp_ = 0;
};

}  // namespace ostraka::kv
