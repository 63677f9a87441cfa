// The checks with which etcd refuses a request. Each function refuses the command through the
// context. Threads: that of the context.
#pragma once

#include "base/result.h"
#include "codec/etcd/messages.h"
#include "storage/etcd/internal/context.h"

#include <cstdint>

namespace ostraka::etcd {

// These do not depend on the state.
[[nodiscard]] base::Status validate(Context& context, const RangeRequest& request);
[[nodiscard]] base::Status validate(Context& context, const PutRequest& request);
[[nodiscard]] base::Status validate(Context& context, const DeleteRangeRequest& request);
// Checks both branches. With `is_read_only`, neither may have a write.
[[nodiscard]] base::Status validate(Context& context, const TxnRequest& request, bool is_read_only);

// Refuses a revision that is compacted or in the future.
[[nodiscard]] base::Status check_readable(Context& context, std::int64_t revision);

}  // namespace ostraka::etcd
