// Encodes the settings of multi-leader keyspaces. The readers mark invalid input as bad.
//
// Format: docs/formats/multi_leader.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "model/sites.h"

namespace ostraka::codec {

void write_local_site(const model::LocalSite& site, base::Writer& out);
[[nodiscard]] model::LocalSite read_local_site(base::Reader& in);

void write_sites(const model::Sites& sites, base::Writer& out);
[[nodiscard]] model::Sites read_sites(base::Reader& in);

}  // namespace ostraka::codec
