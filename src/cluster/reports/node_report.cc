#include "cluster/reports/node_report.h"

#include <array>

namespace ostraka::cluster {
namespace {

// Shard reports start with 1, 2, 5 or 7.
constexpr std::uint8_t kNodeReportFormat = 3;
// Used only for a report with stateless replicas, so that older controllers can read all others.
constexpr std::uint8_t kWithStateless = 4;
constexpr std::uint8_t kWithUnreachable = 6;  // and with any number of stateless replicas

constexpr std::array kNodeFigures{
    &NodeReport::cpu,  &NodeReport::memory, &NodeReport::disk_used, &NodeReport::disk_free,
    &NodeReport::sent, &NodeReport::reads,  &NodeReport::writes};

}  // namespace

bool is_node_report(base::ByteView body) {
  return body.starts_with(static_cast<char>(kNodeReportFormat)) ||
         body.starts_with(static_cast<char>(kWithStateless)) ||
         body.starts_with(static_cast<char>(kWithUnreachable));
}

std::string encode(const NodeReport& report) {
  std::string out;
  base::Writer writer(out);
  const std::uint8_t earlier_format = report.stateless.empty() ? kNodeReportFormat : kWithStateless;
  const std::uint8_t format = report.unreachable.has_value() ? kWithUnreachable : earlier_format;
  writer.u8(format);
  for (const auto figure : kNodeFigures) {
    writer.varint(report.*figure);
  }
  if (format != kNodeReportFormat) {
    writer.varint(report.stateless.size());
    for (const model::ShardId shard : report.stateless) {
      writer.varint(shard.value());
    }
  }
  if (report.unreachable.has_value()) {
    writer.varint(report.unreachable->size());
    for (const model::NodeId node : *report.unreachable) {
      writer.u32(node.value());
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
  if (!is_node_report(body)) {
    in.mark_bad();
  }
  NodeReport report;
  for (const auto figure : kNodeFigures) {
    report.*figure = in.varint();
  }
  const std::uint64_t stateless = format == kNodeReportFormat ? 0 : in.varint();
  while (in.ok() && report.stateless.size() < stateless) {
    report.stateless.emplace_back(in.varint());
  }
  if (format == kWithStateless && stateless == 0) {
    in.mark_bad();
  }
  if (format == kWithUnreachable) {
    std::vector<model::NodeId>& unreachable = report.unreachable.emplace();
    for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
      unreachable.emplace_back(in.u32());
    }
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
