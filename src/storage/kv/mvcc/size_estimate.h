// Divides a shard's records into ranges of similar size without reading them, by bisecting the
// positions with the storage engine's size estimates.
//
// The estimates describe the current records on disk. They omit the rows of large collections, and
// may omit recent writes. Threads: the shard's reactor.
#pragma once

#include "codec/scan/scan_page.h"
#include "storage/kv/mvcc/mvcc_view.h"

#include <optional>
#include <string>

namespace ostraka::kv {

// Appends at least one codec::ScanSample. Returns the position at which the samples end, or nullopt
// if they cover all that this shard has of the step's range.
[[nodiscard]] std::optional<std::string> estimate_sizes(MvccView& view, const codec::ScanStep& step,
                                                        std::string& samples);

}  // namespace ostraka::kv
