#include "gateway/resp/types/geo/geo_arguments.h"

#include "gateway/resp/command/errors.h"
#include "gateway/resp/types/string/float_text.h"
#include "gateway/resp/types/zset/score_text.h"

#include <cmath>
#include <cstddef>
#include <cstdio>
#include <string_view>

namespace ostraka::gateway::resp {
namespace {

// Like "%.4f". The largest double has 309 digits before the point.
std::string print_fixed(double number, int digits) {
  char text[400];
  const int size = std::snprintf(text, sizeof text, "%.*f", digits, number);
  return {text, static_cast<std::size_t>(size)};
}

}  // namespace

std::string parse_geo_point(base::ByteView longitude, base::ByteView latitude, GeoPoint& place) {
  const auto x = parse_score(longitude);
  const auto y = x ? parse_score(latitude) : std::nullopt;
  if (!x || !y) {
    return std::string(text::kNotFloat);
  }
  if (std::abs(*x) > kLongitudeMax || std::abs(*y) > kLatitudeMax) {
    constexpr int kDigits = 6;
    return "ERR invalid longitude,latitude pair " + print_fixed(*x, kDigits) + "," +
           print_fixed(*y, kDigits);
  }
  place = {.longitude = *x, .latitude = *y};
  return {};
}

std::optional<double> parse_unit(base::ByteView word) {
  struct Row {
    std::string_view name;
    double metres;
  };
  constexpr Row kRows[] = {{"m", 1}, {"km", 1000}, {"ft", 0.3048}, {"mi", 1609.34}};
  for (const Row& row : kRows) {
    if (equals_ignoring_case(word, row.name)) {
      return row.metres;
    }
  }
  return std::nullopt;
}

std::string print_distance(double distance) {
  constexpr int kDigits = 4;
  return print_fixed(distance, kDigits);
}

void write_geo_point(GeoPoint place, codec::RespWriter& reply) {
  reply.array(2);
  reply.number(print_float(place.longitude));
  reply.number(print_float(place.latitude));
}

}  // namespace ostraka::gateway::resp
