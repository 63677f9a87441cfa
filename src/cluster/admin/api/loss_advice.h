// What an operator can do about a shard that has no replica left, while its keyspace is being
// restored or has a copy in another cluster. Threads: pure functions.
#pragma once

#include "model/directory.h"

#include <string>

namespace ostraka::admin {

// Adds the field `advice` to such shards in a reply to `shard/recover`.
[[nodiscard]] std::string with_loss_advice(const model::Directory& directory, std::string reply);

}  // namespace ostraka::admin
