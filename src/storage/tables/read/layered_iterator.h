// The port::EngineIterator over a shard's local rows and the tables below them.
//
// Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "port/engine.h"
#include "storage/tables/manifest.h"
#include "storage/tables/table_cache.h"

#include <functional>
#include <memory>

namespace ostraka::tables {

// `local` iterates over `range` in the node's storage engine. `tables` outlives the iterator.
// `on_error` is called with the error that ends the iteration.
[[nodiscard]] std::unique_ptr<port::EngineIterator> make_layered_iterator(
    std::unique_ptr<port::EngineIterator> local, TableCache& tables,
    std::shared_ptr<const Manifest> manifest, const port::FamilyRange& range,
    std::function<void(const base::Error&)> on_error);

}  // namespace ostraka::tables
