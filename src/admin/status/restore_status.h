// Adds an unfinished `ostraka backup restore` to /status.
//
// Threads: one reactor.
#pragma once

#include "store/store.h"

#include <string>

namespace ostraka::admin {

// Returns `status`, a JSON object, with "unfinished_restore": true if the local replica of the meta
// shard has a restore marker. The read is local, so it works without a quorum.
[[nodiscard]] std::string with_restore_status(store::Store& store, std::string status);

}  // namespace ostraka::admin
