// How GEO commands read and write numbers, and the errors that name them.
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

// Longitude and latitude. An error reply, or nothing.
[[nodiscard]] std::string parse_geo_point(base::ByteView longitude, base::ByteView latitude,
                                          GeoPoint& place);
// Metres of a unit; nothing: unknown.
[[nodiscard]] std::optional<double> parse_unit(base::ByteView word);
inline constexpr std::string_view kUnknownUnit =
    "ERR unsupported unit provided. please use M, KM, FT, MI";

[[nodiscard]] std::string print_distance(double distance);
void write_geo_point(GeoPoint place, codec::RespWriter& reply);

}  // namespace ostraka::gateway::resp
