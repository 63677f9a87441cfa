#include "codec/multi_leader/sites.h"

#include "base/wire.h"

#include <algorithm>

namespace ostraka::codec {
namespace {

void site_name_layout(wire::Io& io, std::string& m) {
  io.bytes(m);
  io.check(!m.empty() && m.size() <= model::kSiteNameBytesMax);
}

}  // namespace

void local_site_layout(wire::Io& io, model::LocalSite& m) {
  site_name_layout(io, m.name);
  io.choice(m.policy, model::ConflictPolicy::siblings);
  io.u8(m.rank);
  io.u32(m.retention_s);
  io.i64(m.created_ms);
}

void sites_layout(wire::Io& io, model::Sites& m) {
  local_site_layout(io, m.local);
  io.choice(m.topology, model::Topology::ring);
  io.list(m.names, site_name_layout);
  io.check(m.names.size() <= model::kSitesMax && std::ranges::count(m.names, m.local.name) == 1);
}

}  // namespace ostraka::codec
