#include "cluster/reports/shard_report.h"

#include "base/hash.h"
#include "base/planted_bug.h"
#include "codec/log/configuration.h"

#include <limits>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr std::uint8_t kVersion = 1;
constexpr std::uint8_t kVersionWithUpper = 2;
constexpr std::uint8_t kVersionWithChangeLog = 5;  // 3, 4 and 6 begin node reports
constexpr std::uint8_t kVersionOfChanges = 7;
constexpr std::uint8_t kIsComplete = 1;
constexpr std::uint8_t kWantsReply = 2;
constexpr std::uint8_t kVotes = 1;
constexpr std::uint8_t kIsCurrent = 2;
constexpr std::uint8_t kAnswers = 4;
constexpr std::uint8_t kUnfit = 8;  // from kVersionWithUpper on
constexpr std::size_t kReplicaBytesMin = 2;

void read_replicas(base::Reader& in, std::vector<ReportedReplica>& replicas) {
  const std::uint64_t count = in.varint();
  if (count > in.remaining() / kReplicaBytesMin) {
    in.mark_bad();
    return;
  }
  for (std::uint64_t i = 0; i < count; ++i) {
    const std::uint64_t node = in.varint();
    const std::uint8_t flags = in.u8();
    if (node > std::numeric_limits<model::NodeId::rep>::max() ||
        flags > (kVotes | kIsCurrent | kAnswers | kUnfit)) {
      in.mark_bad();
      return;
    }
    replicas.push_back({.node = model::NodeId(static_cast<model::NodeId::rep>(node)),
                        .votes = (flags & kVotes) != 0,
                        .is_current = (flags & kIsCurrent) != 0,
                        .answers = (flags & kAnswers) != 0,
                        .unfit = (flags & kUnfit) != 0});
  }
}

}  // namespace

bool is_current(const protocol::PeerStatus& peer, const protocol::ProtocolStatus& leader) {
  constexpr std::uint64_t kLagMax = 2'000;
  // A replica that has just joined has no data, however short the log is. Its need for a snapshot
  // shows only after it has answered.
  return planted(base::PlantedBug::node_copies_count_at_once) ||
         (!peer.match.is_none() && !peer.needs_snapshot &&
          peer.match + kLagMax >= leader.last_index);
}

std::uint64_t fingerprint_of(const model::Configuration& configuration) {
  std::string encoded;
  codec::encode_configuration(configuration, encoded);
  return base::hash64(encoded);
}

std::string encode(const std::vector<ShardReport>& reports, model::ClusterVersion version) {
  const bool has_upper = version >= model::kClusterVersionMerges;
  std::string out;
  base::Writer writer(out);
  const bool has_change_log = version >= model::kClusterVersionChangeStreams;
  const std::uint8_t earlier_format = has_upper ? kVersionWithUpper : kVersion;
  writer.u8(has_change_log ? kVersionWithChangeLog : earlier_format);
  for (const ShardReport& report : reports) {
    writer.varint(report.shard.value());
    writer.varint(report.term.value());
    writer.u64(report.configuration);
    writer.varint(report.operations);
    writer.varint(report.epoch.value());
    writer.varint(report.bytes);
    writer.bytes(report.split_at);
    writer.varint(report.replicas.size());
    for (const ReportedReplica& copy : report.replicas) {
      writer.varint(copy.node.value());
      writer.u8(static_cast<std::uint8_t>(
          (copy.votes ? kVotes : 0) | (copy.is_current ? kIsCurrent : 0) |
          (copy.answers ? kAnswers : 0) | (copy.unfit && has_upper ? kUnfit : 0)));
    }
    if (has_upper) {
      writer.u8(report.upper.has_value() ? 1 : 0);
      writer.bytes(report.upper.value_or(""));
    }
    if (has_change_log) {
      writer.varint(report.change_log_bytes);
    }
  }
  return out;
}

base::Result<std::vector<ShardReport>> decode_shard_reports(base::ByteView body) {
  base::Reader in(body);
  const std::uint8_t version = in.u8();
  if (in.ok() && version != kVersion && version != kVersionWithUpper &&
      version != kVersionWithChangeLog) {
    return base::fail(base::ErrorCode::format_unknown, "report of shards");
  }
  std::vector<ShardReport> reports;
  while (in.ok() && in.remaining() > 0) {
    ShardReport& report = reports.emplace_back();
    report.shard = model::ShardId(in.varint());
    report.term = model::Term(in.varint());
    report.configuration = in.u64();
    report.operations = in.varint();
    report.epoch = model::Epoch(in.varint());
    report.bytes = in.varint();
    report.split_at = in.bytes();
    read_replicas(in, report.replicas);
    if (version >= kVersionWithUpper) {
      const bool is_present = in.u8() != 0;
      std::string upper(in.bytes());
      report.upper = is_present ? std::optional(std::move(upper)) : std::nullopt;
    }
    report.change_log_bytes = version == kVersionWithChangeLog ? in.varint() : 0;
  }
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "report of shards");
  }
  return reports;
}

bool is_report_changes(base::ByteView body) {
  return body.starts_with(static_cast<char>(kVersionOfChanges));
}

std::string encode(const ReportChanges& changes) {
  std::string out;
  base::Writer writer(out);
  writer.u8(kVersionOfChanges);
  writer.u8(static_cast<std::uint8_t>((changes.is_complete ? kIsComplete : 0) |
                                      (changes.wants_reply ? kWantsReply : 0)));
  writer.u16(static_cast<std::uint16_t>(changes.next_within_s));
  writer.varint(changes.suspects.size());
  for (const model::NodeId node : changes.suspects) {
    writer.u32(node.value());
  }
  writer.varint(changes.withdrawn.size());
  for (const model::ShardId shard : changes.withdrawn) {
    writer.varint(shard.value());
  }
  writer.raw(encode(changes.reports));
  return out;
}

base::Result<ReportChanges> decode_report_changes(base::ByteView body) {
  base::Reader in(body);
  const std::uint8_t version = in.u8();
  const std::uint8_t flags = in.u8();
  ReportChanges changes{.is_complete = (flags & kIsComplete) != 0,
                        .wants_reply = (flags & kWantsReply) != 0,
                        .next_within_s = in.u16()};
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    changes.suspects.emplace_back(in.u32());
  }
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    changes.withdrawn.emplace_back(in.varint());
  }
  if (!in.ok() || version != kVersionOfChanges || flags > (kIsComplete | kWantsReply) ||
      changes.next_within_s == 0) {
    return base::fail(base::ErrorCode::malformed, "changes of shard reports");
  }
  OSTRAKA_ASSIGN(changes.reports, decode_shard_reports(in.raw(in.remaining())));
  return changes;
}

}  // namespace ostraka::cluster
