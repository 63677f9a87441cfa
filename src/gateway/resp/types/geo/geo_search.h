// GEOSEARCH, GEORADIUS and their variants: argument parsing, the score ranges to read, and the
// filtering of the members found there.
//
// Threads: pure functions. Views point into the arguments.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/resp/resp_writer.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/types/geo/geo.h"
#include "model/ids.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

struct GeoSearch {
  enum class Order : std::uint8_t { none, nearest, farthest };

  GeoShape shape;
  double unit = 1;  // metres
  Order order = Order::none;
  std::int64_t count = 0;  // 0: all
  bool any = false;        // ANY: the first matches found, not the nearest
  bool with_distance = false;
  bool with_hash = false;
  bool with_coordinates = false;
  // STORE, STOREDIST
  std::optional<base::ByteView> destination;
  bool stores_distance = false;
};

// What has been read from the sorted set. The centre of a search can be one of its members.
struct GeoSource {
  bool is_present = true;
  std::map<std::string, std::optional<double>, std::less<>> scores;  // nullopt: no such member
};

// The index of the source key in the arguments.
[[nodiscard]] std::size_t source_of(CommandId command);
// The members that may be the centre; empty if the arguments give the coordinates.
[[nodiscard]] std::vector<base::ByteView> centers_in(CommandId command, Arguments args);
// Whether the steps of the search must be atomic: it stores its result, or it is in a transaction
// and reads its centre first.
[[nodiscard]] bool geo_needs_atomic_steps(Arguments args, bool in_transaction);
// Returns an error reply, or an empty string.
[[nodiscard]] std::string read_geo_search(CommandId command, Arguments args,
                                          const GeoSource& source, GeoSearch& search);

// The bounds of each score range to read, and the operation that reads a range.
[[nodiscard]] std::vector<std::string> score_bounds_of(const GeoSearch& search);
[[nodiscard]] codec::Operation range_between(model::KeyspaceId keyspace, base::ByteView key,
                                             base::ByteView bounds);

struct GeoMatch {
  base::ByteView name;
  double score = 0;
  GeoPoint place = {};
  double distance = 0;   // in metres
  std::size_t rank = 0;  // position among the matches
};
// Reads the results of all operations and returns the matches in reply order, or nullopt if the
// results are malformed. `failure` receives the first failure.
[[nodiscard]] std::optional<std::vector<GeoMatch>> find_geo_matches(
    const GeoSearch& search, std::uint32_t operations, codec::ResultReader& results,
    std::optional<codec::Failure>& failure);

void write_geo_matches(const GeoSearch& search, const std::vector<GeoMatch>& found,
                       codec::RespWriter& reply);

// The rendering parameters of a search without STORE, for the `note` operation.
[[nodiscard]] std::string encode_geo_search(const GeoSearch& search);
// Returns false if `encoded` is malformed.
[[nodiscard]] bool decode_geo_search(base::ByteView encoded, GeoSearch& search);

}  // namespace ostraka::gateway::resp
