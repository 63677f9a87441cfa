#include "storage/backup/timeline.h"

#include "base/wire.h"
#include "codec/changes/shard_lineage.h"
#include "storage/backup/format/file_names.h"

#include <utility>

namespace ostraka::backup {
namespace {

constexpr std::uint8_t kTimelineFormat = 1;
constexpr std::uint64_t kTimelineBytesMax = 4096;

std::string encode_timeline(const model::Lineage& lineage, const Manifest& point) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(kTimelineFormat);
  const model::LineagePoint end{.timeline = codec::timeline_at(lineage, point.timestamp),
                                .position = static_cast<std::uint64_t>(point.timestamp)};
  wire::append(end, codec::lineage_point_layout, encoded);
  return encoded;
}

}  // namespace

base::Status PointTimelines::record(const Manifest& point) {
  OSTRAKA_ASSIGN(lineage_, source_.lineage());
  return lineage_.ends.empty() ? base::Status()
                               : port::replace_file(files_, timeline_path(point.number),
                                                    encode_timeline(lineage_, point));
}

base::Result<model::Ancestry> PointTimelines::ancestry_of(const Manifest& point) {
  OSTRAKA_ASSIGN(lineage_, source_.lineage());
  const model::Ancestry by_time = codec::ancestry_at(lineage_, point.timestamp);
  if (by_time != model::Ancestry::contained) {
    return by_time;
  }
  // Two copies that run at the same time have the same timestamps, but on different timelines.
  const auto stored = port::read_whole_file(files_, timeline_path(point.number), kTimelineBytesMax);
  if (!stored.has_value()) {
    return model::Ancestry::forgotten;
  }
  return *stored == encode_timeline(lineage_, point) ? by_time : model::Ancestry::diverged;
}

base::Result<std::string> PointTimelines::refusal_of_base(const Manifest& base) {
  OSTRAKA_ASSIGN(const model::Ancestry ancestry, ancestry_of(base));
  if (ancestry == model::Ancestry::diverged) {
    return "the cluster was rolled back or copied since the previous restore point";
  }
  if (lineage_.ends.empty()) {
    OSTRAKA_ASSIGN(const bool had_lineage, files_.exists(timeline_path(base.number)));
    if (!had_lineage) {
      return std::string();  // the cluster has not reached version 6
    }
  }
  return ancestry == model::Ancestry::contained
             ? ""
             : "the cluster cannot confirm that the previous restore point is from its history";
}

// Until it restarted, a cluster that was rolled back had other data than its versions show.
base::Result<codec::Timestamp> PointTimelines::window_start_after(const Manifest& before) {
  OSTRAKA_ASSIGN(const model::Ancestry ancestry, ancestry_of(before));
  if (ancestry == model::Ancestry::diverged) {
    for (const model::LineagePoint& end : lineage_.ends) {
      if (std::cmp_greater(end.timeline.value(), before.timestamp)) {
        return static_cast<codec::Timestamp>(end.timeline.value());
      }
    }
  }
  return before.timestamp;
}

base::Status PointTimelines::confirm(const Manifest& point) {
  OSTRAKA_ASSIGN(const model::Ancestry ancestry, ancestry_of(point));
  if (ancestry == model::Ancestry::diverged) {
    return base::fail(base::ErrorCode::past_is_gone,
                      "the cluster was rolled back during the backup");
  }
  return {};
}

}  // namespace ostraka::backup
