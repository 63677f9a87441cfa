#include "replication/replica/clock/node_clocks.h"

#include "replication/replica/reads/read_index_frame.h"

namespace ostraka::replica {
namespace {

constexpr base::Duration kAskInterval = base::Duration::milliseconds(50);
// An estimate is dropped after this long without a probe, because it says nothing about the current
// rate. An active replica probes at least once a second.
constexpr base::Duration kWatchedFor = base::Duration::seconds(3);

}  // namespace

bool NodeClocks::should_probe(model::NodeId node, base::Instant now) {
  const auto [at, is_first] = requested_at_.try_emplace(node, now);
  if (!is_first && now - at->second < kAskInterval) {
    return false;
  }
  static_cast<void>(find(node, now));  // drops an outdated estimate first
  at->second = now;
  return true;
}

void NodeClocks::add(model::NodeId node, const protocol::clock::OffsetSample& sample,
                     base::Instant now, std::int64_t allowed_per_mille) {
  if (requested_at_.contains(node)) {  // ignore unsolicited replies
    rates_[node].add(sample, now, allowed_per_mille);
  }
}

void NodeClocks::on_reply(model::NodeId node, const ReadIndexReply& reply, base::Instant now,
                          std::int64_t allowed_per_mille) {
  const auto asked = base::Instant::from_nanoseconds(static_cast<std::int64_t>(reply.ticket));
  if (asked > now || asked < base::Instant()) {
    return;
  }
  const auto sample = protocol::clock::sample_of(
      {.asked = asked, .was_asked = reply.clock, .answers = reply.clock, .has_answer = now});
  if (sample) {
    add(node, *sample, now, allowed_per_mille);
  }
}

const protocol::clock::RateEstimator* NodeClocks::find(model::NodeId node, base::Instant now) {
  const auto rate = rates_.find(node);
  if (rate == rates_.end()) {
    return nullptr;
  }
  if (now - requested_at_.at(node) > kWatchedFor) {
    rate->second = {};
  }
  return &rate->second;
}

}  // namespace ostraka::replica
