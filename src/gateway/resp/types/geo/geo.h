// Places on the earth as scores of sorted sets, and which scores lie around a place, the same way
// as Redis 7.0 computes them.
//
// A score has 26 bits each of longitude and latitude, in turn; so the higher ones of its bits name
// a *cell*, and what lies in one is a range of scores. Threads: pure functions.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

inline constexpr double kLongitudeMax = 180;
inline constexpr double kLatitudeMax = 85.05112878;

struct GeoPoint {
  double longitude = 0;
  double latitude = 0;
};

// Requires a place within the bounds above.
[[nodiscard]] double score_of(GeoPoint place);
// The middle of the smallest cell.
[[nodiscard]] GeoPoint point_of(double score);
// The usual text of 11 characters, the last of which is always 0.
[[nodiscard]] std::string geohash_of(GeoPoint place);
// In metres.
[[nodiscard]] double distance_between(GeoPoint a, GeoPoint b);

// A circle, or a box with edges along the meridians and parallels; lengths in metres.
struct GeoShape {
  GeoPoint center;
  bool is_box = false;
  double radius = 0;
  double width = 0;
  double height = 0;
};

// How far from the centre; nothing: outside.
[[nodiscard]] std::optional<double> distance_inside(const GeoShape& shape, GeoPoint place);

// [first, end)
struct ScoreRange {
  double first = 0;
  double end = 0;
};
// Up to nine ranges with all places of the shape, and others.
[[nodiscard]] std::vector<ScoreRange> ranges_around(const GeoShape& shape);

}  // namespace ostraka::gateway::resp
