// Records and rows of collections as they were at a moment: former rows over those of the engine.
// It has no other families. A walk stays within one generation of one keyspace.
//
// Threads: the engine's reactor. Goes before the engine.
#pragma once

#include "codec/txn/mvcc.h"
#include "kv/mvcc/read_only_engine.h"

#include <cstddef>
#include <memory>
#include <string>

namespace ostraka::kv {

class MvccEngine final : public ReadOnlyEngine {
 public:
  // A walk that shows no gaps fails with too_large when it has passed `skipped_max` rows that came
  // later.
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
