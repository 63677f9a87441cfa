// The reads that go on in bounded steps: ranges and changes. internal_messages.h describes their
// results. Threads: that of the rows.
#pragma once

#include "base/result.h"
#include "codec/etcd/internal_messages.h"
#include "storage/etcd/internal/context.h"

namespace ostraka::etcd {

[[nodiscard]] base::Result<RangeStepResponse> range_step(Context& context,
                                                         const RangeStepRequest& request);
[[nodiscard]] base::Result<ChangesResponse> read_changes(Context& context,
                                                         const ChangesRequest& request);

}  // namespace ostraka::etcd
