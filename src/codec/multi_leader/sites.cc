#include "codec/multi_leader/sites.h"

#include <algorithm>

namespace ostraka::codec {
namespace {

template <typename Choice>
Choice read_site_choice(base::Reader& in, Choice last) {
  const std::uint8_t choice = in.u8();
  if (choice > static_cast<std::uint8_t>(last)) {
    in.mark_bad();
    return last;
  }
  return static_cast<Choice>(choice);
}

std::string read_site_name(base::Reader& in) {
  const base::ByteView name = in.bytes();
  if (name.empty() || name.size() > model::kSiteNameBytesMax) {
    in.mark_bad();
  }
  return std::string(name);
}

}  // namespace

void write_local_site(const model::LocalSite& site, base::Writer& out) {
  out.bytes(site.name);
  out.u8(static_cast<std::uint8_t>(site.policy));
  out.u8(site.rank);
  out.u32(site.retention_s);
  out.i64(site.created_ms);
}

model::LocalSite read_local_site(base::Reader& in) {
  return {.name = read_site_name(in),
          .policy = read_site_choice(in, model::ConflictPolicy::siblings),
          .rank = in.u8(),
          .retention_s = in.u32(),
          .created_ms = in.i64()};
}

void write_sites(const model::Sites& sites, base::Writer& out) {
  write_local_site(sites.local, out);
  out.u8(static_cast<std::uint8_t>(sites.topology));
  out.varint(sites.names.size());
  for (const std::string& name : sites.names) {
    out.bytes(name);
  }
}

model::Sites read_sites(base::Reader& in) {
  model::Sites sites{.local = read_local_site(in),
                     .topology = read_site_choice(in, model::Topology::ring)};
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    sites.names.push_back(read_site_name(in));
  }
  if (sites.names.size() > model::kSitesMax ||
      std::ranges::count(sites.names, sites.local.name) != 1) {
    in.mark_bad();
  }
  return sites;
}

}  // namespace ostraka::codec
