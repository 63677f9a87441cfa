// The settings of multi-leader keyspaces, which several clusters ("sites") write. Values only.
//
// Design: docs/design/0047. Format: docs/formats/multi_leader.md. The enum values are stored; never
// reuse one.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::model {

inline constexpr std::size_t kSitesMax = 8;
// Every stored write has the name of its site.
inline constexpr std::size_t kSiteNameBytesMax = 15;
inline constexpr std::size_t kMultiLeaderKeyspacesMax = 16;

// Which sites exchange changes directly. All links are bidirectional.
enum class Topology : std::uint8_t {
  mesh = 0,
  star = 1,  // the first site is the hub
  ring = 2,  // in the order of the list
};

// How concurrent writes at different sites combine.
enum class ConflictPolicy : std::uint8_t {
  merge = 0,             // increments add up, a write beats a removal, the latest value is visible
  last_writer_wins = 1,  // the latest write or removal wins
  site_priority = 2,     // the write or removal of the site that is listed first wins
  siblings = 3,          // like merge, but other values stay until the application resolves them
};

// Each array is indexed by the values of its enum.
inline constexpr std::array<std::string_view, 3> kTopologyNames{"mesh", "star", "ring"};
inline constexpr std::array<std::string_view, 4> kConflictPolicyNames{"merge", "last-writer-wins",
                                                                      "site-priority", "siblings"};
inline constexpr std::string_view kMultiLeaderName = "multi-leader";

[[nodiscard]] constexpr std::string_view name_of(Topology topology) {
  return kTopologyNames.at(static_cast<std::size_t>(topology));
}
[[nodiscard]] constexpr std::string_view name_of(ConflictPolicy policy) {
  return kConflictPolicyNames.at(static_cast<std::size_t>(policy));
}

// What the shards of a multi-leader keyspace know about their own site. Fixed at creation.
struct LocalSite {
  std::string name = {};  // empty: the keyspace is not multi-leader
  ConflictPolicy policy = ConflictPolicy::merge;
  std::uint8_t rank = 0;          // the site's place in the list; 0 has the highest priority
  std::uint32_t retention_s = 0;  // for how long other sites can catch up without a full copy
  // Tells this keyspace from an earlier one of the same site, whose writes others may still have.
  std::int64_t created_ms = 0;
  friend bool operator==(const LocalSite&, const LocalSite&) = default;
};

// Within its site, a multi-leader keyspace is a consensus keyspace.
struct Sites {
  LocalSite local = {};
  std::vector<std::string> names = {};  // includes the local site
  Topology topology = Topology::mesh;
  friend bool operator==(const Sites&, const Sites&) = default;

  [[nodiscard]] bool is_multi_leader() const { return !local.name.empty(); }

  // The sites that have a link to the local site.
  [[nodiscard]] std::vector<std::string> neighbours() const {
    const auto own = static_cast<std::size_t>(std::ranges::find(names, local.name) - names.begin());
    std::vector<std::string> linked;
    for (std::size_t other = 0; other < names.size(); ++other) {
      const bool is_adjacent =
          (own + 1) % names.size() == other || (other + 1) % names.size() == own;
      const bool has_link = topology == Topology::mesh ||
                            (topology == Topology::star ? own == 0 || other == 0 : is_adjacent);
      if (other != own && has_link) {
        linked.push_back(names[other]);
      }
    }
    return linked;
  }
};

}  // namespace ostraka::model
