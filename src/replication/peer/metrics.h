// The peer connections' part of /metrics (docs/reference/metrics.md).
#pragma once

#include "base/metrics_text.h"
#include "replication/peer/transport.h"

#include <span>

namespace ostraka::peer {

void append_peer_metrics(std::span<const PeerConnectionStatus> peers, base::MetricsText& out);

}  // namespace ostraka::peer
