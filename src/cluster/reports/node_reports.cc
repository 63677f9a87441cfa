#include "cluster/reports/node_reports.h"

#include <algorithm>
#include <utility>

namespace ostraka::cluster {

NodeReports::Totals NodeReports::count(const ProcessUsage& usage) const {
  Totals totals{.at = parts_.executor.now(),
                .cpu_ms = static_cast<std::uint64_t>(
                    (usage.cpu_user_seconds + usage.cpu_system_seconds) * 1000)};
  for (const peer::PeerConnectionStatus& peer : parts_.transport.status()) {
    totals.sent += peer.sent_bytes;
  }
  for (const model::ShardId shard : parts_.store.shards()) {
    const replica::Counters& counters = parts_.store.find(shard)->counters();
    totals.reads += counters.lease_reads + counters.barrier_reads + counters.local_reads;
    totals.writes += counters.commands;
  }
  return totals;
}

void NodeReports::tick(std::vector<model::ShardId> stateless) {
  if (last_.has_value() && parts_.executor.now() - last_->at < kReportInterval) {
    return;
  }
  std::erase_if(heard_, [this](const auto& each) { return of(each.first) == nullptr; });
  const ProcessUsage usage = parts_.process.sample_load();
  const Totals now = count(usage);
  const std::optional<Totals> before = std::exchange(last_, now);
  if (!before.has_value()) {
    return;
  }
  // A total decreases when a replica or connection goes away; that interval then reports zero.
  const auto rate = [&](std::uint64_t Totals::* total) {
    return (now.*total - std::min(now.*total, *before.*total)) * 1000 /
           static_cast<std::uint64_t>((now.at - before->at).as_milliseconds());
  };
  const store::DiskUse disk = parts_.store.disk_use();
  NodeReport report{.cpu = rate(&Totals::cpu_ms),
                    .memory = usage.resident_bytes,
                    .disk_used = disk.used,
                    .disk_free = disk.free,
                    .sent = rate(&Totals::sent),
                    .reads = rate(&Totals::reads),
                    .writes = rate(&Totals::writes),
                    .hot_keys = parts_.shards.hot_keys(),
                    .stateless = std::move(stateless)};
  const replica::Replica& meta_shard = *parts_.store.find(model::kMetaShard);
  if (meta_shard.cluster_version() >= model::kClusterVersionZones) {
    report.unreachable = parts_.shards.unreachable();
  }
  const model::NodeId controller = meta_shard.leader();
  if (controller == parts_.self) {
    heard_[parts_.self] = {now.at, std::move(report)};
  } else if (!controller.is_none()) {
    // A lost report is replaced by the next one.
    static_cast<void>(parts_.transport.send_frame(controller, peer::Channel::control,
                                                  peer::FrameType::shard_report, model::kMetaShard,
                                                  encode(report)));
  }
}

void NodeReports::on_frame(model::NodeId from, base::ByteView body) {
  if (base::Result<NodeReport> report = decode_node_report(body); report.has_value()) {
    heard_[from] = {parts_.executor.now(), *std::move(report)};
  }
}

const NodeReport* NodeReports::of(model::NodeId node) const {
  const auto heard = heard_.find(node);
  return heard == heard_.end() || parts_.executor.now() - heard->second.at > kReportAge
             ? nullptr
             : &heard->second.report;
}

}  // namespace ostraka::cluster
