#include "gateway/resp/scan/part_planner.h"

#include "base/assert.h"
#include "codec/scan/scan_token.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

// When each phase ends, as a share of the deadline. The rest is left for extending the lease.
constexpr double kShardSizesEnd = 0.25;
constexpr double kMeasuringEnd = 0.5;
constexpr double kEstimatingEnd = 0.7;
// A keyspace with a larger estimate would take too long to read.
constexpr std::uint64_t kMeasuredBytesMax = std::uint64_t{64} << 20;
// The engine estimates by blocks, so smaller samples would be no more accurate.
constexpr std::uint64_t kEstimatedSampleBytesMin = std::uint64_t{64} << 10;
// An estimate that is this many times too small is not explained by compression.
constexpr std::uint64_t kCompressionMax = 16;
constexpr std::uint64_t kSamplesPerPart = 16;

}  // namespace

PartPlanner::PartPlanner(std::size_t parts, std::vector<std::string> shard_ends)
    : parts_(parts), shard_ends_(std::move(shard_ends)) {
  OSTRAKA_ASSERT(parts > 0, "a scan has a part");
  std::erase(shard_ends_, std::string());
  std::ranges::sort(shard_ends_);
  shard_ends_.erase(std::ranges::unique(shard_ends_).begin(), shard_ends_.end());
}

std::uint64_t PartPlanner::total_of(const Points& points) {
  return points.empty() ? 0 : points.back().bytes_below;
}

std::uint64_t PartPlanner::sample_bytes(const Points& points) const {
  return (total_of(points) / (parts_ * kSamplesPerPart)) + 1;
}

codec::ScanStep PartPlanner::next_step() const {
  OSTRAKA_ASSERT(!is_done(), "the plan needs more sizes");
  if (phase_ == Phase::measuring) {
    return {
        .mode = codec::ScanMode::measured, .limit = sample_bytes(points_), .position = position_};
  }
  return {.mode = codec::ScanMode::estimated,
          .limit = phase_ == Phase::shard_sizes
                       ? std::numeric_limits<std::uint64_t>::max()
                       : std::max(sample_bytes(shards_), kEstimatedSampleBytesMin),
          .position = position_};
}

void PartPlanner::add(const codec::ScanPage& page, const std::vector<codec::ScanSample>& samples,
                      double time_used) {
  for (const codec::ScanSample& sample : samples) {
    points_.push_back({std::string(sample.end), total_of(points_) + sample.bytes});
  }
  position_ = page.position;
  if (parts_ == 1) {
    phase_ = Phase::done;
  } else if (phase_ == Phase::shard_sizes && (page.is_last || time_used >= kShardSizesEnd)) {
    if (!page.is_last) {
      assume_remaining_shards();
    }
    shards_ = std::move(points_);
    begin(total_of(shards_) <= kMeasuredBytesMax ? Phase::measuring : Phase::estimating);
  } else if (phase_ == Phase::measuring && (page.is_last || time_used >= kMeasuringEnd)) {
    end_measuring(page.is_last);
  } else if (phase_ == Phase::estimating && (page.is_last || time_used >= kEstimatingEnd)) {
    end_estimating();
  } else if (phase_ == Phase::measuring) {
    thin_out();
  }
}

void PartPlanner::begin(Phase phase) {
  phase_ = phase;
  position_.clear();
  points_.clear();
}

// The shards that there was no time to ask get the mean size of the others.
void PartPlanner::assume_remaining_shards() {
  const std::uint64_t mean = (total_of(points_) / std::max<std::size_t>(points_.size(), 1)) + 1;
  for (const std::string& end : shard_ends_) {
    if (end > position_) {
      points_.push_back({end, total_of(points_) + mean});
    }
  }
  points_.push_back({{}, total_of(points_) + mean});
}

// An incomplete measurement is still the better choice if a single shard has flushed almost
// nothing.
void PartPlanner::end_measuring(bool is_complete) {
  if (is_complete ||
      (shards_.size() == 1 && total_of(shards_) < total_of(points_) / kCompressionMax)) {
    phase_ = Phase::done;
  } else {
    begin(Phase::estimating);
  }
}

// Where time ran out, only shard bounds are candidates.
void PartPlanner::end_estimating() {
  phase_ = Phase::done;
  for (const Point& shard : shards_) {
    if (!position_.empty() && (shard.position.empty() || shard.position > position_)) {
      points_.push_back({shard.position, std::max(shard.bytes_below, total_of(points_))});
    }
  }
}

// The first samples are small, because the total is not known yet.
void PartPlanner::thin_out() {
  if (points_.size() <= 4 * parts_ * kSamplesPerPart) {
    return;
  }
  const std::uint64_t gap = sample_bytes(points_);
  Points kept;
  for (Point& point : points_) {
    if (point.bytes_below - total_of(kept) >= gap || &point == &points_.back()) {
      kept.push_back(std::move(point));
    }
  }
  points_ = std::move(kept);
}

std::vector<std::string> PartPlanner::bounds() const {
  OSTRAKA_ASSERT(is_done(), "the sizes are known");
  std::vector<std::string> bounds;
  std::string bound(1, '\0');  // the lowest bound that does not mean the end
  for (std::size_t i = 1; i < parts_; ++i) {
    const std::uint64_t wanted = total_of(points_) * i / parts_;
    auto nearest = std::ranges::lower_bound(points_, wanted, {}, &Point::bytes_below);
    if (nearest != points_.begin() &&
        (nearest == points_.end() || nearest->position.empty() ||
         wanted - std::prev(nearest)->bytes_below < nearest->bytes_below - wanted)) {
      --nearest;
    }
    if (nearest != points_.end()) {
      bound = std::max(bound, nearest->position.substr(0, codec::kScanBoundBytesMax));
    }
    bounds.push_back(bound);
  }
  return bounds;
}

std::vector<std::string> even_ring_bounds(std::size_t parts) {
  std::vector<std::string> bounds;
  for (std::size_t i = 1; i < parts; ++i) {
    const std::size_t hash = (i << 16U) / parts;
    bounds.push_back({static_cast<char>(hash >> 8U), static_cast<char>(hash & 0xffU)});
  }
  return bounds;
}

}  // namespace ostraka::gateway::resp
