// Geohash encoding of coordinates as sorted set scores, and the score ranges around a point,
// computed as in Redis 7.0.
//
// A score interleaves 26 bits each of longitude and latitude. Its high bits therefore identify a
// cell, and a cell is a contiguous range of scores. Threads: pure functions.
#pragma once

#include <cstddef>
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

// Requires a point within the bounds above.
[[nodiscard]] double score_of(GeoPoint place);
// The centre of the score's smallest cell.
[[nodiscard]] GeoPoint point_of(double score);
// The standard 11-character geohash. The last character is always 0.
[[nodiscard]] std::string geohash_of(GeoPoint place);
// In metres.
[[nodiscard]] double distance_between(GeoPoint a, GeoPoint b);

// A circle, a box with edges along the meridians and parallels, or a polygon; lengths in metres.
struct GeoShape {
  GeoPoint center;
  bool is_box = false;
  double radius = 0;
  double width = 0;
  double height = 0;
  // Empty unless it is a polygon. Its edges are straight in the plane of longitude and latitude, so
  // they do not cross the 180th meridian.
  std::vector<GeoPoint> vertices = {};
};

// Each member near a polygon is tested against each edge while the reactor is blocked.
inline constexpr std::size_t kPolygonVerticesMax = 1000;
// The direction of the sum of the vertices as unit vectors. Distances are measured from there.
[[nodiscard]] GeoPoint center_of_polygon(const std::vector<GeoPoint>& vertices);

// The distance from the centre, or nullopt if the point is outside the shape.
[[nodiscard]] std::optional<double> distance_inside(const GeoShape& shape, GeoPoint place);

// [first, end)
struct ScoreRange {
  double first = 0;
  double end = 0;
};
// Up to nine ranges that cover the shape. They also contain points outside it.
[[nodiscard]] std::vector<ScoreRange> ranges_around(const GeoShape& shape);

}  // namespace ostraka::gateway::resp
