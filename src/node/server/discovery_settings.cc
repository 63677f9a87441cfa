// The part of resolve_flags() for --discover. It derives what differs between nodes, their name and
// address, so that all of them can start with the same flags.
#include "cluster/membership/seeds.h"
#include "cluster/membership/wildcard_address.h"
#include "node/server/flags.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>

namespace ostraka::server {
namespace {

// The first label of the host name; empty if it is unknown.
std::string short_host_name() {
  std::array<char, 256> buffer{};
  if (::gethostname(buffer.data(), buffer.size() - 1) != 0) {
    return {};
  }
  const std::string name(buffer.data());
  return name.substr(0, name.find('.'));
}

std::unexpected<base::Error> bad_discovery(std::string why) {
  return base::fail(base::ErrorCode::invalid_argument, std::move(why));
}

}  // namespace

base::Status resolve_discovery(const Flags& flags, Settings& out) {
  if (!flags.discover.has_value()) {
    return {};
  }
  if (flags.cluster.has_value() || flags.join.has_value()) {
    return bad_discovery("--discover takes the place of --cluster and --join: set only one");
  }
  OSTRAKA_ASSIGN(out.discover, cluster::parse_seeds(*flags.discover));
  out.name = flags.name.value_or(short_host_name());
  if (!cluster::is_valid_name(out.name)) {
    return bad_discovery(
        fmt::format("--discover: the host name '{}' is not a node name: set --name", out.name));
  }
  const std::string derived = cluster::address_among(out.discover, out.name);
  if (std::ranges::count(out.discover, out.name, &cluster::InitialMember::name) > 0) {
    out.advertise = flags.advertise.value_or(derived);
    if (out.advertise != derived) {
      return bad_discovery(fmt::format("--advertise {} contradicts --discover, where {} is at {}",
                                       out.advertise, out.name, derived));
    }
  } else {
    const bool is_specific = flags.peer.has_value() && !cluster::is_wildcard(*flags.peer);
    out.advertise = flags.advertise.value_or(is_specific ? *flags.peer : derived);
    if (out.advertise.empty()) {
      return bad_discovery(fmt::format(
          "--discover does not list '{}': set --name to one of the seeds, or --advertise to the "
          "address that other nodes use to reach this node",
          out.name));
    }
    if (const auto seed =
            std::ranges::find(out.discover, out.advertise, &cluster::InitialMember::address);
        seed != out.discover.end()) {
      return bad_discovery(fmt::format("--discover has {} at {}, but this node is named '{}'",
                                       seed->name, seed->address, out.name));
    }
  }
  out.peer = flags.peer.value_or(out.advertise);
  out.peer_given = true;
  return {};
}

}  // namespace ostraka::server
