// The `load` command, for restore and import. LoadRequest describes it. Threads: that of the rows.
#pragma once

#include "base/result.h"
#include "etcd/api/internal_messages.h"
#include "etcd/store/internal/context.h"

namespace ostraka::etcd {

[[nodiscard]] base::Status load(Context& context, const LoadRequest& request);

}  // namespace ostraka::etcd
