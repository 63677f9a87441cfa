// Removal of stream entries that takes consumer groups into account: XDELEX, XACKDEL, and trimming
// with DELREF or ACKED. The flags are in codec/types/stream_options.h.
//
// Each entry is looked up in every group, at most kElementsMax times per operation in all.
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "storage/kv/types/stream/stream.h"
#include "storage/kv/types/stream/stream_context.h"

#include <cstdint>

namespace ostraka::kv {

// Performs a stream_remove with kStreamEachResult and well-formed IDs.
[[nodiscard]] base::Status remove_each_entry(const StreamContext& context,
                                             const codec::Operation& operation,
                                             codec::ResultWriter& out);

// Whether the exact trimming of a stream_add or stream_trim, with or without kStreamReferences,
// would stop at its limit. Call it before anything is changed.
[[nodiscard]] base::Result<bool> exceeds_trim_limit(Stream& stream,
                                                    const codec::Operation& operation);

// Trims for a stream_add or stream_trim with one of kStreamReferences, and returns the number of
// entries removed. The caller commits the stream.
[[nodiscard]] base::Result<std::uint64_t> trim_with_references(Stream& stream,
                                                               const codec::Operation& operation);

}  // namespace ostraka::kv
