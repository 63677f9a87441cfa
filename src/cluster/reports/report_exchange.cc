#include "cluster/reports/report_exchange.h"

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

// In intervals of the sender: two missed frames.
constexpr base::Duration kUnheard = base::Duration::milliseconds(2500);
// For a node that the meta shard's leader has missed for kUnheard already.
constexpr base::Duration kProbeLimit = base::Duration::seconds(1);
// Rounds are about a second apart, so a heartbeat is sent one round early rather than late.
constexpr base::Duration kRoundJitter = base::Duration::milliseconds(100);

}  // namespace

void ReportExchange::send(const std::vector<ShardReport>& reports,
                          const std::vector<model::ShardId>& settling) {
  watch_silence();
  const replica::Replica* meta_shard = parts_.store.find(model::kMetaShard);
  const model::ClusterVersion version =
      meta_shard == nullptr ? model::kClusterVersionFirst : meta_shard->cluster_version();
  ReportChanges changes = changes_of(reports, settling);
  const bool is_older = version < model::kClusterVersionReportDeltas;
  const std::string older_frame = is_older ? encode(reports, version) : std::string();
  const base::Instant now = parts_.executor.now();
  for (const model::Member& member : parts_.store.members()) {
    if (member.id == parts_.self) {
      continue;
    }
    if (is_older) {  // a lost report is replaced by the next one
      static_cast<void>(parts_.transport.send_frame(member.id, peer::Channel::control,
                                                    peer::FrameType::shard_report,
                                                    model::kMetaShard, older_frame));
      continue;
    }
    const Peer& peer = peers_[member.id];
    const std::uint32_t interval_s = interval_s_with(member.id);
    if (peer.needs_all || !changes.reports.empty() || !changes.withdrawn.empty() ||
        now - peer.sent_at + kRoundJitter >=
            base::Duration::seconds(std::min(interval_s, peer.promised_s))) {
      send_to(member.id, changes);
    }
    if (interval_s == 1) {
      probe(member.id, kUnheard);  // its last frame may have announced a longer interval
    }
  }
}

ReportChanges ReportExchange::changes_of(const std::vector<ShardReport>& reports,
                                         const std::vector<model::ShardId>& settling) {
  ReportChanges changes;
  for (const ShardReport& report : reports) {
    ShardReport& published = published_[report.shard];
    if (published != report || std::ranges::binary_search(settling, report.shard)) {
      published = report;
      changes.reports.push_back(report);
    }
  }
  std::erase_if(published_, [&](const auto& each) {
    const bool is_over = !parts_.store.leads(each.first);
    if (is_over) {
      changes.withdrawn.push_back(each.first);
    }
    return is_over;
  });
  if (parts_.store.leads(model::kMetaShard)) {
    for (const model::Member& member : parts_.store.members()) {
      if (is_silent(member.id)) {
        changes.suspects.push_back(member.id);
      }
    }
  }
  return changes;
}

void ReportExchange::send_to(model::NodeId node, ReportChanges changes) {
  Peer& peer = peers_[node];
  changes.next_within_s = interval_s_with(node);
  if (peer.needs_all) {
    changes.is_complete = true;
    changes.withdrawn.clear();
    changes.reports.clear();
    for (const auto& [shard, report] : published_) {
      changes.reports.push_back(report);
    }
  }
  peer.needs_all =
      !parts_.transport.send_frame(node, peer::Channel::control, peer::FrameType::shard_report,
                                   model::kMetaShard, encode(changes));
  peer.sent_at = parts_.executor.now();
  peer.promised_s = changes.next_within_s;
}

// Without a leader that watches all nodes, every node watches for itself.
std::uint32_t ReportExchange::interval_s_with(model::NodeId peer) const {
  const model::NodeId leader = parts_.store.leader(model::kMetaShard);
  const bool is_watched = !leader.is_none() && !is_silent(leader);
  return is_watched && leader != peer && leader != parts_.self
             ? peer::idle_interval_s(parts_.store.members().size())
             : 1;
}

// Does nothing if the node would count as silent within `limit` anyway, or has never reported.
void ReportExchange::probe(model::NodeId node, base::Duration limit) {
  const auto peer = peers_.find(node);
  const base::Instant deadline = parts_.executor.now() + limit;
  if (peer != peers_.end() && peer->second.silent_from != base::Instant::never() &&
      peer->second.silent_from > deadline) {
    peer->second.silent_from = deadline;
    send_to(node, {.wants_reply = true});
  }
}

void ReportExchange::on_changes(model::NodeId from, const ReportChanges& changes) {
  on_heard(from, changes.next_within_s);
  for (const model::NodeId suspect : changes.suspects) {
    probe(suspect, kProbeLimit);
  }
  if (changes.wants_reply) {
    send_to(from, {});
  }
}

void ReportExchange::on_heard(model::NodeId from, std::uint32_t next_within_s) {
  Peer& peer = peers_[from];
  peer.silent_from = parts_.executor.now() + kUnheard * next_within_s;
  if (std::exchange(peer.is_silent, false)) {
    parts_.store.on_node_heard(from);
  }
}

void ReportExchange::watch_silence() {
  const base::Instant now = parts_.executor.now();
  for (auto& [node, peer] : peers_) {
    if (!peer.is_silent && now > peer.silent_from) {
      peer.is_silent = true;
      parts_.store.on_node_silent(node);
    }
  }
}

bool ReportExchange::is_silent(model::NodeId node) const {
  const auto peer = peers_.find(node);
  return peer != peers_.end() && parts_.executor.now() > peer->second.silent_from;
}

}  // namespace ostraka::cluster
