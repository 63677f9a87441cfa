#include "cluster/reports/node_report.h"

#include <array>

namespace ostraka::cluster {
namespace {

// Shard reports start with 1 or 2.
constexpr std::uint8_t kNodeReportFormat = 3;
// Used only for a report with stateless replicas, so that older controllers can read all others.
constexpr std::uint8_t kWithStateless = 4;

constexpr std::array kNodeFigures{
    &NodeReport::cpu,  &NodeReport::memory, &NodeReport::disk_used, &NodeReport::disk_free,
    &NodeReport::sent, &NodeReport::reads,  &NodeReport::writes};

}  // namespace

bool is_node_report(base::ByteView body) {
  return body.starts_with(static_cast<char>(kNodeReportFormat)) ||
         body.starts_with(static_cast<char>(kWithStateless));
}

std::string encode(const NodeReport& report) {
  std::string out;
  base::Writer writer(out);
  writer.u8(report.stateless.empty() ? kNodeReportFormat : kWithStateless);
  for (const auto figure : kNodeFigures) {
    writer.varint(report.*figure);
  }
  if (!report.stateless.empty()) {
    writer.varint(report.stateless.size());
    for (const model::ShardId shard : report.stateless) {
      writer.varint(shard.value());
    }
  }
  for (const auto& [shard, key] : report.hot_keys) {
    writer.varint(shard.value());
    writer.bytes(key);
  }
  return out;
}

base::Result<NodeReport> decode_node_report(base::ByteView body) {
  base::Reader in(body);
  const std::uint8_t format = in.u8();
  if (format != kNodeReportFormat && format != kWithStateless) {
    in.mark_bad();
  }
  NodeReport report;
  for (const auto figure : kNodeFigures) {
    report.*figure = in.varint();
  }
  const std::uint64_t stateless = format == kWithStateless ? in.varint() : 0;
  while (in.ok() && report.stateless.size() < stateless) {
    report.stateless.emplace_back(in.varint());
  }
  if (format == kWithStateless && stateless == 0) {
    in.mark_bad();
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

}  // namespace ostraka::cluster
