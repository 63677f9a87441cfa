// GEOSEARCH, GEORADIUS and their relatives: what the words ask for, which ranges of scores have to
// be read for it, and the reply to what was found there.
//
// Threads: pure functions. Views point into the words.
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
  bool any = false;        // the first ones that are found, not the nearest ones
  bool with_distance = false;
  bool with_hash = false;
  bool with_coordinates = false;
  // STORE, STOREDIST
  std::optional<base::ByteView> destination;
  bool stores_distance = false;
};

// What has been read of the sorted set: a centre can be one of its members.
struct GeoSource {
  bool is_present = true;
  std::map<std::string, std::optional<double>, std::less<>>
      scores;  // none: there is no such member
};

// Which of the words is the sorted set.
[[nodiscard]] std::size_t source_of(CommandId command);
// The members that may be centres; none: the words alone say all.
[[nodiscard]] std::vector<base::ByteView> centers_in(CommandId command, Arguments args);
// Whether nothing may come between the steps of the search: it stores, or is part of a transaction
// and reads its centre first.
[[nodiscard]] bool geo_needs_atomic_steps(Arguments args, bool in_transaction);
// An error reply, or nothing.
[[nodiscard]] std::string read_geo_search(CommandId command, Arguments args,
                                          const GeoSource& source, GeoSearch& search);

// The bounds of each range of scores that has to be read, and the operation that does it.
[[nodiscard]] std::vector<std::string> score_bounds_of(const GeoSearch& search);
[[nodiscard]] codec::Operation range_between(model::KeyspaceId keyspace, base::ByteView key,
                                             base::ByteView bounds);

struct GeoMatch {
  base::ByteView name;
  double score = 0;
  GeoPoint place = {};
  double distance = 0;   // in metres
  std::size_t rank = 0;  // among those that were found
};
// What lies inside, in the order of the reply. Reads the results of all operations; nothing: they
// do not fit. `failure` gets the first one.
[[nodiscard]] std::optional<std::vector<GeoMatch>> find_geo_matches(
    const GeoSearch& search, std::uint32_t operations, codec::ResultReader& results,
    std::optional<codec::Failure>& failure);

void write_geo_matches(const GeoSearch& search, const std::vector<GeoMatch>& found,
                       codec::RespWriter& reply);

// What a reply needs to know of a search that does not store, for the operation `note`.
[[nodiscard]] std::string encode_geo_search(const GeoSearch& search);
// False: it is none.
[[nodiscard]] bool decode_geo_search(base::ByteView encoded, GeoSearch& search);

}  // namespace ostraka::gateway::resp
