// The only row of the store that other modules know: a wait for a revision waits on this row.
#pragma once

#include "base/bytes.h"

namespace ostraka::etcd {

// The row that holds the revision. Every command that raises the revision writes it, and so do
// some other commands. It is absent until the first write.
inline constexpr base::ByteView kHeaderRowKey = "H";

}  // namespace ostraka::etcd
