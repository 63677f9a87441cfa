#include "cluster/reports/node_report.h"

#include "base/wire.h"

namespace ostraka::cluster {
namespace {

// Shard reports start with 1, 2, 5 or 7.
constexpr std::uint8_t kNodeReportFormat = 3;
// Used only for a report with stateless replicas, so that older controllers can read all others.
constexpr std::uint8_t kWithStateless = 4;
constexpr std::uint8_t kWithUnreachable = 6;  // and with any number of stateless replicas

void node_report_layout(wire::Io& io, NodeReport& m) {
  const std::uint8_t earlier_format = m.stateless.empty() ? kNodeReportFormat : kWithStateless;
  std::uint8_t format = m.unreachable.has_value() ? kWithUnreachable : earlier_format;
  io.u8(format);
  io.check(format == kNodeReportFormat || format == kWithStateless || format == kWithUnreachable);
  io.varint(m.cpu);
  io.varint(m.memory);
  io.varint(m.disk_used);
  io.varint(m.disk_free);
  io.varint(m.sent);
  io.varint(m.reads);
  io.varint(m.writes);
  if (format != kNodeReportFormat) {
    io.list(m.stateless, wire::kVarint);
    io.check(format != kWithStateless || !m.stateless.empty());
  }
  if (format == kWithUnreachable) {
    io.list(io.present(m.unreachable), wire::kU32);
  }
  model::ShardId last;
  const auto ascending_shard = [&](wire::Io&, model::ShardId& shard) {
    io.varint(shard);
    io.check(shard > last);
    last = shard;
  };
  io.rest(m.hot_keys, ascending_shard, wire::kBytes);
}

}  // namespace

bool is_node_report(base::ByteView body) {
  return body.starts_with(static_cast<char>(kNodeReportFormat)) ||
         body.starts_with(static_cast<char>(kWithStateless)) ||
         body.starts_with(static_cast<char>(kWithUnreachable));
}

std::string encode(const NodeReport& report) { return wire::encode(report, node_report_layout); }

base::Result<NodeReport> decode_node_report(base::ByteView body) {
  return wire::decode(body, node_report_layout, "report of a node");
}

}  // namespace ostraka::cluster
