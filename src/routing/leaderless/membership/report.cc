#include "routing/leaderless/membership/report.h"

#include "protocol/swim/types.h"

namespace ostraka::leaderless {
namespace {

constexpr std::uint8_t kReportsFormat = 1;
constexpr unsigned kReportFilled = 1;
constexpr unsigned kReportHints = 2;
constexpr unsigned kReportListed = 4;
// A century; the limit keeps sums of times from overflowing.
constexpr std::uint64_t kStableMsMax = std::uint64_t{100} * 365 * 24 * 3'600'000;

}  // namespace

std::string encode(const Reports& reports) {
  std::string value;
  base::Writer out(value);
  out.u8(kReportsFormat);
  for (const auto& [keyspace, report] : reports) {
    const std::size_t before = value.size();
    out.u32(keyspace.value());
    out.varint(report.epoch);
    out.u8(static_cast<std::uint8_t>((report.is_filled ? kReportFilled : 0) |
                                     (report.has_hints ? kReportHints : 0) |
                                     (report.is_listed ? kReportListed : 0)));
    if (value.size() > protocol::swim::kValueBytesMax) {
      value.resize(before);
      break;
    }
  }
  return value;
}

Reports parse_reports(base::ByteView value) {
  Reports reports;
  base::Reader in(value);
  if (in.u8() != kReportsFormat || value.size() > protocol::swim::kValueBytesMax) {
    return reports;
  }
  while (in.remaining() > 0) {
    const model::KeyspaceId keyspace(in.u32());
    const std::uint64_t epoch = in.varint();
    const unsigned flags = in.u8();
    reports[keyspace] = {.epoch = epoch,
                         .is_filled = (flags & kReportFilled) != 0,
                         .has_hints = (flags & kReportHints) != 0,
                         .is_listed = (flags & kReportListed) != 0};
  }
  return in.ok() ? reports : Reports();
}

std::string encode(const StabilityReport& stability_report) {
  std::string body;
  base::Writer out(body);
  out.i64(stability_report.wall_ms);
  if (stability_report.stable_for.has_value()) {
    out.varint(static_cast<std::uint64_t>(stability_report.stable_for->as_milliseconds()));
  }
  return body;
}

StabilityReport parse_stability_report(base::ByteView body) {
  base::Reader in(body);
  StabilityReport stability_report{.wall_ms = in.i64()};
  if (const std::uint64_t stable_ms = in.varint(); in.finished() && stable_ms <= kStableMsMax) {
    stability_report.stable_for =
        base::Duration::milliseconds(static_cast<std::int64_t>(stable_ms));
  }
  return stability_report;
}

}  // namespace ostraka::leaderless
