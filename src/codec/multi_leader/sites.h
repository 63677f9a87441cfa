// The layouts of the settings of multi-leader keyspaces.
//
// Format: docs/formats/multi_leader.md. Threads: pure functions.
#pragma once

#include "base/wire.h"
#include "model/sites.h"

namespace ostraka::codec {

void local_site_layout(wire::Io& io, model::LocalSite& m);

void sites_layout(wire::Io& io, model::Sites& m);

}  // namespace ostraka::codec
