// Reports the change streams that a node is reading: their lag, and the shard that holds them back.
//
// Threads: pure functions.
#pragma once

#include "base/metrics_text.h"
#include "routing/changes/stream_status.h"

#include <nlohmann/json.hpp>

#include <span>
#include <string>

namespace ostraka::admin {

// A shard has delayed the stream for long enough to tell the operator.
[[nodiscard]] bool is_held_back(const changes::StreamStatus& stream);

// Describes the stream with the largest lag, because a node's status has no nested values. Adds
// nothing without streams.
void add_change_stream_status(const std::string& node,
                              std::span<const changes::StreamStatus> streams,
                              nlohmann::ordered_json& out);
void add_change_stream_metrics(std::span<const changes::StreamStatus> streams,
                               base::MetricsText& out);

}  // namespace ostraka::admin
