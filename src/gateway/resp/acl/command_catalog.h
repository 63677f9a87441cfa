// The Redis command table as a catalog for ACL rules.
//
// Constant data; threads: any.
#pragma once

#include "gateway/auth/command_catalog.h"
#include "gateway/resp/command_table.h"

namespace ostraka::gateway::resp {

static_assert(kCommandCount <= auth::kCommandsMax);

[[nodiscard]] const auth::CommandCatalog& command_catalog();

[[nodiscard]] constexpr auth::CommandIndex catalog_index(CommandId id) {
  return static_cast<auth::CommandIndex>(id);
}

}  // namespace ostraka::gateway::resp
