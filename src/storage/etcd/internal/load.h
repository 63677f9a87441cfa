// The `load` command, for restore and import. LoadRequest describes it. Threads: that of the rows.
#pragma once

#include "base/result.h"
#include "codec/etcd/internal_messages.h"
#include "storage/etcd/internal/context.h"

namespace ostraka::etcd {

[[nodiscard]] base::Status load(Context& context, const LoadRequest& request);

}  // namespace ostraka::etcd
