// Parsing and printing of numbers for GEO commands, and the related errors.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/resp/resp_writer.h"
#include "gateway/resp/types/geo/geo.h"

#include <optional>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

// Returns an error reply, or an empty string.
[[nodiscard]] std::string parse_geo_point(base::ByteView longitude, base::ByteView latitude,
                                          GeoPoint& place);
// The length of a unit in metres, or nullopt if the unit is unknown.
[[nodiscard]] std::optional<double> parse_unit(base::ByteView word);
inline constexpr std::string_view kUnknownUnit =
    "ERR unsupported unit provided. please use M, KM, FT, MI";

[[nodiscard]] std::string print_distance(double distance);
void write_geo_point(GeoPoint place, codec::RespWriter& reply);

}  // namespace ostraka::gateway::resp
