#include "gateway/resp/types/geo/geo.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <numbers>
#include <string_view>

namespace ostraka::gateway::resp {
namespace {

constexpr double kEarthRadius = 6372797.560856;
constexpr double kMercatorMax = 20037726.37;
constexpr double kDegree = std::numbers::pi / 180;
constexpr unsigned kStepsMax = 26;  // bits of a coordinate

double radians(double angle) { return angle * kDegree; }
double degrees(double angle) { return angle / kDegree; }

// Scales a coordinate in [-max, max] to `steps` bits. The upper bound itself needs one more bit.
std::uint32_t fixed_of(double coordinate, double max, unsigned steps) {
  const double part = (coordinate + max) / (max + max);
  return static_cast<std::uint32_t>(part * static_cast<double>(1U << steps));
}

double coordinate_of(std::uint32_t fixed, double max, unsigned steps) {
  return -max + fixed * 1.0 / static_cast<double>(1U << steps) * (max + max);
}

// Spreads the bits to the even positions.
std::uint64_t spread(std::uint32_t number) {
  std::uint64_t bits = number;
  bits = (bits | bits << 16U) & 0x0000ffff0000ffffU;
  bits = (bits | bits << 8U) & 0x00ff00ff00ff00ffU;
  bits = (bits | bits << 4U) & 0x0f0f0f0f0f0f0f0fU;
  bits = (bits | bits << 2U) & 0x3333333333333333U;
  return (bits | bits << 1U) & 0x5555555555555555U;
}

std::uint32_t gather(std::uint64_t bits) {
  bits &= 0x5555555555555555U;
  bits = (bits | bits >> 1U) & 0x3333333333333333U;
  bits = (bits | bits >> 2U) & 0x0f0f0f0f0f0f0f0fU;
  bits = (bits | bits >> 4U) & 0x00ff00ff00ff00ffU;
  bits = (bits | bits >> 8U) & 0x0000ffff0000ffffU;
  return static_cast<std::uint32_t>(bits | bits >> 16U);
}

// A geohash cell: its position in a grid of 2^steps columns and rows.
struct Cell {
  unsigned steps = 0;
  std::uint32_t column = 0;  // of longitude
  std::uint32_t row = 0;     // of latitude

  [[nodiscard]] std::uint64_t bits() const { return spread(row) | spread(column) << 1U; }
  [[nodiscard]] double west() const { return coordinate_of(column, kLongitudeMax, steps); }
  [[nodiscard]] double east() const { return coordinate_of(column + 1, kLongitudeMax, steps); }
  [[nodiscard]] double south() const { return coordinate_of(row, kLatitudeMax, steps); }
  [[nodiscard]] double north() const { return coordinate_of(row + 1, kLatitudeMax, steps); }

  // Wraps around at the edges of the grid.
  [[nodiscard]] Cell beside(int columns, int rows) const {
    const std::uint32_t mask = (1U << steps) - 1;
    Cell cell = *this;
    if (columns != 0) {
      cell.column = (column + static_cast<std::uint32_t>(columns)) & mask;
    }
    if (rows != 0) {
      cell.row = (row + static_cast<std::uint32_t>(rows)) & mask;
    }
    return cell;
  }
  [[nodiscard]] ScoreRange scores() const {
    const unsigned rest = 2 * (kStepsMax - steps);
    return {.first = static_cast<double>(bits() << rest),
            .end = static_cast<double>((bits() + 1) << rest)};
  }
  friend bool operator==(const Cell&, const Cell&) = default;
};

Cell cell_of(GeoPoint place, unsigned steps) {
  return {.steps = steps,
          .column = fixed_of(place.longitude, kLongitudeMax, steps),
          .row = fixed_of(place.latitude, kLatitudeMax, steps)};
}

struct Bounds {
  double west = 0;
  double east = 0;
  double south = 0;
  double north = 0;
};

// Meridians converge towards the poles, so the edge nearest to the pole determines the width.
Bounds bounds_of(const GeoShape& shape) {
  const GeoPoint center = shape.center;
  const double half_height = shape.is_box ? shape.height / 2 : shape.radius;
  const double half_width = shape.is_box ? shape.width / 2 : shape.radius;
  const double up = degrees(half_height / kEarthRadius);
  const double edge = center.latitude < 0 ? center.latitude - up : center.latitude + up;
  const double aside = degrees(half_width / kEarthRadius / std::cos(radians(edge)));
  return {.west = center.longitude - aside,
          .east = center.longitude + aside,
          .south = center.latitude - up,
          .north = center.latitude + up};
}

// The precision at which a cell and its neighbours usually cover a circle of this radius.
unsigned steps_for(double radius, double latitude) {
  if (radius == 0) {
    return kStepsMax;
  }
  int steps = -1;
  while (radius < kMercatorMax) {
    radius *= 2;
    ++steps;
  }
  const double from_equator = std::abs(latitude);
  steps -= (from_equator > 66 ? 1 : 0) + (from_equator > 80 ? 1 : 0);
  return static_cast<unsigned>(std::clamp(steps, 1, static_cast<int>(kStepsMax)));
}

bool cover(const Cell& center, const Bounds& bounds) {
  return center.beside(0, 1).north() >= bounds.north &&
         center.beside(0, -1).south() <= bounds.south &&
         center.beside(1, 0).east() >= bounds.east && center.beside(-1, 0).west() <= bounds.west;
}

double distance_along_meridian(double latitude, double other) {
  return kEarthRadius * std::abs(radians(other) - radians(latitude));
}

// The even-odd rule, with a ray towards the east.
bool is_in_polygon(const std::vector<GeoPoint>& vertices, GeoPoint place) {
  bool is_inside = false;
  GeoPoint from = vertices.back();
  for (const GeoPoint to : vertices) {
    if ((to.latitude > place.latitude) != (from.latitude > place.latitude)) {
      const double crossing =
          to.longitude + ((from.longitude - to.longitude) * (place.latitude - to.latitude) /
                          (from.latitude - to.latitude));
      is_inside = is_inside != (place.longitude < crossing);
    }
    from = to;
  }
  return is_inside;
}

// The smallest cells of which three columns and three rows cover the bounding box.
std::vector<ScoreRange> ranges_of_polygon(const std::vector<GeoPoint>& vertices) {
  const auto [west, east] = std::ranges::minmax(vertices, {}, &GeoPoint::longitude);
  const auto [south, north] = std::ranges::minmax(vertices, {}, &GeoPoint::latitude);
  Cell first;
  Cell last;
  for (unsigned steps = kStepsMax; steps > 0; --steps) {
    first = cell_of({.longitude = west.longitude, .latitude = south.latitude}, steps);
    last = cell_of({.longitude = east.longitude, .latitude = north.latitude}, steps);
    if (last.column - first.column <= 2 && last.row - first.row <= 2) {
      break;
    }
  }
  std::vector<ScoreRange> ranges;
  for (Cell cell = first; cell.column <= last.column; ++cell.column) {
    for (cell.row = first.row; cell.row <= last.row; ++cell.row) {
      ranges.push_back(cell.scores());
    }
  }
  return ranges;
}

}  // namespace

double score_of(GeoPoint place) { return cell_of(place, kStepsMax).scores().first; }

GeoPoint point_of(double score) {
  constexpr double kEnd = 18446744073709551616.0;  // 2^64: scores may be any number
  const std::uint64_t bits =
      score >= 0 && score < kEnd ? static_cast<std::uint64_t>(score) : std::uint64_t{0};
  const Cell cell{.steps = kStepsMax, .column = gather(bits >> 1U), .row = gather(bits)};
  return {.longitude = std::clamp((cell.west() + cell.east()) / 2, -kLongitudeMax, kLongitudeMax),
          .latitude = std::clamp((cell.south() + cell.north()) / 2, -kLatitudeMax, kLatitudeMax)};
}

std::string geohash_of(GeoPoint place) {
  constexpr std::string_view kLetters = "0123456789bcdefghjkmnpqrstuvwxyz";
  constexpr double kPole = 90;  // a standard geohash extends to the poles
  constexpr unsigned kLetterBits = 5;
  constexpr std::size_t kLength = 11;
  const std::uint64_t bits = spread(fixed_of(place.latitude, kPole, kStepsMax)) |
                             spread(fixed_of(place.longitude, kLongitudeMax, kStepsMax)) << 1U;
  std::string text;
  for (unsigned rest = 2 * kStepsMax; rest >= kLetterBits;) {
    rest -= kLetterBits;
    text.push_back(kLetters[bits >> rest & (kLetters.size() - 1)]);
  }
  text.resize(kLength, kLetters.front());
  return text;
}

double distance_between(GeoPoint a, GeoPoint b) {
  const double half_longitude = std::sin((radians(b.longitude) - radians(a.longitude)) / 2);
  if (half_longitude == 0) {
    return distance_along_meridian(a.latitude, b.latitude);
  }
  const double latitude = radians(a.latitude);
  const double other = radians(b.latitude);
  const double half_latitude = std::sin((other - latitude) / 2);
  const double square = half_latitude * half_latitude +
                        std::cos(latitude) * std::cos(other) * half_longitude * half_longitude;
  return 2.0 * kEarthRadius * std::asin(std::sqrt(square));
}

GeoPoint center_of_polygon(const std::vector<GeoPoint>& vertices) {
  double x = 0;
  double y = 0;
  double z = 0;
  for (const GeoPoint vertex : vertices) {
    x += std::cos(radians(vertex.latitude)) * std::cos(radians(vertex.longitude));
    y += std::cos(radians(vertex.latitude)) * std::sin(radians(vertex.longitude));
    z += std::sin(radians(vertex.latitude));
  }
  return {.longitude = degrees(std::atan2(y, x)),
          .latitude = degrees(std::atan2(z, std::hypot(x, y)))};
}

std::optional<double> distance_inside(const GeoShape& shape, GeoPoint place) {
  const GeoPoint center = shape.center;
  if (!shape.vertices.empty()) {
    return is_in_polygon(shape.vertices, place) ? std::optional(distance_between(center, place))
                                                : std::nullopt;
  }
  if (shape.is_box) {
    const GeoPoint abeam{.longitude = center.longitude, .latitude = place.latitude};
    if (distance_along_meridian(place.latitude, center.latitude) > shape.height / 2 ||
        distance_between(place, abeam) > shape.width / 2) {
      return std::nullopt;
    }
    return distance_between(center, place);
  }
  const double distance = distance_between(center, place);
  return distance > shape.radius ? std::nullopt : std::optional(distance);
}

std::vector<ScoreRange> ranges_around(const GeoShape& shape) {
  if (!shape.vertices.empty()) {
    return ranges_of_polygon(shape.vertices);
  }
  const Bounds bounds = bounds_of(shape);
  const double half_width = shape.width / 2;
  const double half_height = shape.height / 2;
  const double radius =
      shape.is_box ? std::sqrt(half_width * half_width + half_height * half_height) : shape.radius;
  unsigned steps = steps_for(radius, shape.center.latitude);
  Cell center = cell_of(shape.center, steps);
  if (steps > 1 && !cover(center, bounds)) {
    center = cell_of(shape.center, --steps);
  }
  // Skips neighbours outside the shape, except for the largest cells, which wrap around the earth.
  const bool chooses = steps >= 2;
  const bool no_south = chooses && center.south() < bounds.south;
  const bool no_north = chooses && center.north() > bounds.north;
  const bool no_west = chooses && center.west() < bounds.west;
  const bool no_east = chooses && center.east() > bounds.east;
  struct Step {
    int columns;
    int rows;
  };
  constexpr Step kSteps[] = {{0, 0}, {0, 1},  {0, -1}, {1, 0},  {-1, 0},
                             {1, 1}, {-1, 1}, {1, -1}, {-1, -1}};
  std::vector<ScoreRange> ranges;
  Cell last;  // among the largest cells, several neighbours are the same cell
  for (const Step& step : kSteps) {
    const bool is_out_of_reach = (step.rows < 0 && no_south) || (step.rows > 0 && no_north) ||
                                 (step.columns < 0 && no_west) || (step.columns > 0 && no_east);
    const Cell cell = center.beside(step.columns, step.rows);
    if (is_out_of_reach || cell == last) {
      continue;
    }
    ranges.push_back(cell.scores());
    last = cell;
  }
  return ranges;
}

}  // namespace ostraka::gateway::resp
