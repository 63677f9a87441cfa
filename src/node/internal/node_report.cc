#include "node/internal/node_report.h"

#include <array>

namespace ostraka::node {
namespace {

// Reports of shards begin with 1 or 2.
constexpr std::uint8_t kNodeReportFormat = 3;

constexpr std::array kNodeFigures{
    &NodeReport::processor, &NodeReport::memory, &NodeReport::disk_used, &NodeReport::disk_free,
    &NodeReport::sent,      &NodeReport::reads,  &NodeReport::writes};

}  // namespace

bool is_node_report(base::ByteView body) {
  return body.starts_with(static_cast<char>(kNodeReportFormat));
}

std::string encode(const NodeReport& report) {
  std::string out;
  base::Writer writer(out);
  writer.u8(kNodeReportFormat);
  for (const auto figure : kNodeFigures) {
    writer.varint(report.*figure);
  }
  for (const auto& [shard, key] : report.hot_keys) {
    writer.varint(shard.value());
    writer.bytes(key);
  }
  return out;
}

base::Result<NodeReport> decode_node_report(base::ByteView body) {
  base::Reader in(body);
  if (in.u8() != kNodeReportFormat) {
    in.mark_bad();
  }
  NodeReport report;
  for (const auto figure : kNodeFigures) {
    report.*figure = in.varint();
  }
  for (model::ShardId last; in.ok() && in.remaining() > 0;) {
    const model::ShardId shard(in.varint());
    if (shard <= last) {
      in.mark_bad();
    }
    report.hot_keys[shard] = in.bytes();
    last = shard;
  }
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "report of a node");
  }
  return report;
}

}  // namespace ostraka::node
