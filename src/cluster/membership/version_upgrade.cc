#include "cluster/membership/version_upgrade.h"

#include "cluster/membership/members.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace ostraka::cluster {

namespace {

// A proposal that was rejected, or lost in a leader change, is repeated after this time.
const base::Duration kAskForVersionsAgain = base::Duration::seconds(5);

}  // namespace

model::ClusterVersion supported_by_all(const model::Configuration& members, model::NodeId self,
                                       model::ClusterVersion supported_here,
                                       std::span<const peer::PeerConnectionStatus> peers) {
  model::ClusterVersion lowest = supported_here;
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

void ClusterVersionUpgrade::tick(replica::Replica& replica) {
  // After its storage engine reopens, a replica shows an older version until it replays its log.
  if (const model::ClusterVersion now = replica.cluster_version(); now > active_version_) {
    announce(now);
  }
  const model::Configuration& members = replica.protocol().configuration();
  hear(members);
  const model::ClusterVersion next =
      replica.leads() ? std::max(expected_version_,
                                 supported_by_all(members, parts_.self, parts_.supported_here,
                                                  parts_.transport.status()))
                      : model::ClusterVersion();
  if (next <= active_version_) {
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

void ClusterVersionUpgrade::hear(const model::Configuration& members) {
  if (parts_.bootstrap_version.is_none() || !parts_.raise_delay.has_value() ||
      expected_version_ == parts_.bootstrap_version) {
    return;
  }
  for (const peer::PeerConnectionStatus& peer : parts_.transport.status()) {
    if (peer.connected) {
      heard_[peer.id] = peer.knows;
    }
  }
  heard_[parts_.self] = parts_.supported_here;
  expected_version_ = parts_.bootstrap_version;
  for (const model::Member& member : all_members(members)) {
    const auto heard = heard_.find(member.id);
    expected_version_ = heard == heard_.end() ? model::ClusterVersion()
                                              : std::min(expected_version_, heard->second);
  }
}

void ClusterVersionUpgrade::announce(model::ClusterVersion version) {
  active_version_ = version;
  parts_.transport.set_cluster_version(version);
  parts_.log.write(
      LogLevel::info,
      fmt::format("the cluster is at version {}: binaries that do not support it are refused",
                  version.value()));
}

void ClusterVersionUpgrade::await(model::ClusterVersion next) {
  next_ = next;
  std::optional<base::Duration> raise_delay = parts_.raise_delay;
  if (raise_delay.has_value() && next <= parts_.bootstrap_version) {
    raise_delay = base::Duration{};  // there is no older release to downgrade to
  }
  due_ = raise_delay.has_value() ? parts_.executor.now() + *raise_delay : base::Instant::never();
  const std::string when =
      !raise_delay.has_value()
          ? "held back by --raise-version-after never"
          : fmt::format("raised in {} minutes", raise_delay->as_milliseconds() / 60'000);
  if (due_ > parts_.executor.now()) {
    parts_.log.write(LogLevel::info,
                     fmt::format("every member supports cluster version {}: {}; until then a "
                                 "rollback to the previous release is possible",
                                 next.value(), when));
  }
}

}  // namespace ostraka::cluster
