// fix_moment: one moment of all shards of some keyspaces, which parts their writes as an instant of
// real time does, whatever their clocks say.
//
// All of them keep their past first. Then those of keyspaces that are cut are sealed, so that none
// writes while another one has not closed the moment yet; the home shard closes it meanwhile.
// Threads: one reactor.
#pragma once

#include "codec/operation.h"
#include "txn/coordinator.h"

#include <memory>
#include <vector>

namespace ostraka::txn {

[[nodiscard]] bool only_fixes_moment(const std::vector<codec::Operation>& operations);

// Errors are definite; conflict: another try may do. clocks_differ, unless kPastAnyDistance: it
// would be far ahead of a shard that keeps history.
void fix_moment(Coordinator& coordinator, std::shared_ptr<Attempt> attempt,
                std::vector<codec::Operation> operations, router::OnAnswer done);

}  // namespace ostraka::txn
