#include "cluster/membership/version_upgrade.h"

#include "cluster/membership/members.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace ostraka::cluster {

namespace {

// A proposal that was lost with its leadership, or refused, is made again.
const base::Duration kAskForVersionsAgain = base::Duration::seconds(5);

}  // namespace

model::ClusterVersion known_by_all(const model::Configuration& members, model::NodeId self,
                                   model::ClusterVersion known_here,
                                   std::span<const peer::PeerConnectionStatus> peers) {
  model::ClusterVersion lowest = known_here;
  for (const model::Member& member : all_members(members)) {
    if (member.id == self) {
      continue;
    }
    const auto peer = std::ranges::find(peers, member.id, &peer::PeerConnectionStatus::id);
    if (peer == peers.end() || !peer->connected) {
      return {};
    }
    lowest = std::min(lowest, peer->knows);
  }
  return lowest;
}

void VersionRaise::tick(replica::Replica& replica) {
  // A replica whose engine has reopened shows an older version until it has replayed its log.
  if (const model::ClusterVersion now = replica.cluster_version(); now > in_force_) {
    announce(now);
  }
  const model::Configuration& members = replica.protocol().configuration();
  hear(members);
  const model::ClusterVersion next =
      replica.leads() ? std::max(foreseen_, known_by_all(members, parts_.self, parts_.known_here,
                                                         parts_.transport.status()))
                      : model::ClusterVersion();
  if (next <= in_force_) {
    next_ = {};
    return;
  }
  if (next != next_) {
    await(next);
  }
  const base::Instant now = parts_.executor.now();
  if (now >= due_ && replica.raise_cluster_version(next).has_value()) {
    due_ = now + kAskForVersionsAgain;
  }
}

void VersionRaise::hear(const model::Configuration& members) {
  if (parts_.begun_with.is_none() || !parts_.patience.has_value() ||
      foreseen_ == parts_.begun_with) {
    return;
  }
  for (const peer::PeerConnectionStatus& peer : parts_.transport.status()) {
    if (peer.connected) {
      heard_[peer.id] = peer.knows;
    }
  }
  heard_[parts_.self] = parts_.known_here;
  foreseen_ = parts_.begun_with;
  for (const model::Member& member : all_members(members)) {
    const auto heard = heard_.find(member.id);
    foreseen_ =
        heard == heard_.end() ? model::ClusterVersion() : std::min(foreseen_, heard->second);
  }
}

void VersionRaise::announce(model::ClusterVersion version) {
  in_force_ = version;
  parts_.transport.set_cluster_version(version);
  parts_.log.write(LogLevel::info,
                   fmt::format("the cluster is at version {}: programs that do not know it are "
                               "refused",
                               version.value()));
}

void VersionRaise::await(model::ClusterVersion next) {
  next_ = next;
  std::optional<base::Duration> patience = parts_.patience;
  if (patience.has_value() && next <= parts_.begun_with) {
    patience = base::Duration{};  // there is no older release to go back to
  }
  due_ = patience.has_value() ? parts_.executor.now() + *patience : base::Instant::never();
  const std::string when =
      !patience.has_value()
          ? "held back by --raise-version-after never"
          : fmt::format("raised in {} minutes", patience->as_milliseconds() / 60'000);
  if (due_ > parts_.executor.now()) {
    parts_.log.write(LogLevel::info,
                     fmt::format("every member knows cluster version {}: {}; until then the "
                                 "release before can come back",
                                 next.value(), when));
  }
}

}  // namespace ostraka::cluster
