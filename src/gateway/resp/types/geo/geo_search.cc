#include "gateway/resp/types/geo/geo_search.h"

#include "codec/types/collection.h"
#include "codec/types/score.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/types/geo/geo_arguments.h"

#include <algorithm>
#include <bit>

namespace ostraka::gateway::resp {
namespace {

using codec::ResultReader;
using codec::ResultValue;
using codec::ValueKind;

// In the encoded options, the flag bits follow the sort order.
constexpr unsigned kOrderBits = 3;
constexpr unsigned kAny = 4;
constexpr unsigned kDistance = 8;
constexpr unsigned kHash = 16;
constexpr unsigned kPlace = 32;
constexpr unsigned kBox = 64;

void write_double(double number, base::Writer& out) {
  out.u64(std::bit_cast<std::uint64_t>(number));
}

double read_double(base::Reader& in) { return std::bit_cast<double>(in.u64()); }

// Adds the members of one range that are inside the shape. False: the result is not a range.
bool add_found(const GeoSearch& search, const ResultValue& range, ResultReader& results,
               std::vector<GeoMatch>& found) {
  ResultValue name;
  ResultValue score;
  for (std::int64_t i = 0; i + 1 < range.integer; i += 2) {
    if (!results.take(name) || name.kind != ValueKind::bytes || !results.take(score) ||
        score.kind != ValueKind::bytes || score.bytes.size() != codec::kScoreBytes) {
      return false;
    }
    GeoMatch member{.name = name.bytes, .score = codec::decode_score(score.bytes)};
    member.place = point_of(member.score);
    const std::optional<double> distance = distance_inside(search.shape, member.place);
    if (distance) {
      member.distance = *distance;
      member.rank = found.size();
      found.push_back(member);
    }
  }
  return range.integer % 2 == 0;
}

void put_in_order(const GeoSearch& search, std::vector<GeoMatch>& found) {
  const auto count = static_cast<std::uint64_t>(search.count);
  const bool is_limited = count != 0 && count < found.size();
  if (search.any && is_limited) {
    found.resize(count);
  }
  const bool descends = search.order == GeoSearch::Order::farthest;
  if (search.order != GeoSearch::Order::none) {
    std::ranges::sort(found, [descends](const GeoMatch& a, const GeoMatch& b) {
      if (a.distance != b.distance) {
        return descends ? a.distance > b.distance : a.distance < b.distance;
      }
      return a.rank < b.rank;
    });
  }
  if (is_limited) {
    found.resize(count);
  }
}

}  // namespace

std::vector<std::string> score_bounds_of(const GeoSearch& search) {
  std::vector<std::string> all;
  for (const ScoreRange& range : ranges_around(search.shape)) {
    std::string& bounds = all.emplace_back();
    codec::append_item(bounds, codec::score_bound(range.first));
    codec::append_item(bounds, codec::score_bound(range.end));
  }
  return all;
}

codec::Operation range_between(model::KeyspaceId keyspace, base::ByteView key,
                               base::ByteView bounds) {
  return {.code = codec::OpCode::sorted_range,
          .keyspace = keyspace,
          .flags = codec::kSortedByScore | codec::kElementNames | codec::kElementValues,
          .number2 = -1,
          .key = key,
          .value = bounds};
}

std::optional<std::vector<GeoMatch>> find_geo_matches(const GeoSearch& search,
                                                      std::uint32_t operations,
                                                      ResultReader& results,
                                                      std::optional<codec::Failure>& failure) {
  std::vector<GeoMatch> found;
  ResultValue range;
  std::uint64_t looked_at = 0;
  for (std::uint32_t i = 0; i < operations; ++i) {
    if (!results.take(range)) {
      return std::nullopt;
    }
    if (range.kind == ValueKind::failure) {
      failure = failure.value_or(static_cast<codec::Failure>(range.integer));
    } else if (range.kind != ValueKind::array || !add_found(search, range, results, found)) {
      return std::nullopt;
    }
    looked_at += range.kind == ValueKind::array ? static_cast<std::uint64_t>(range.integer) / 2 : 0;
    if (looked_at > kComputedElementsMax) {
      failure = codec::Failure::too_many_elements;
      return found;
    }
  }
  put_in_order(search, found);
  return found;
}

void write_geo_matches(const GeoSearch& search, const std::vector<GeoMatch>& found,
                       codec::RespWriter& reply) {
  const std::size_t details = (search.with_distance ? 1U : 0U) + (search.with_hash ? 1U : 0U) +
                              (search.with_coordinates ? 1U : 0U);
  reply.array(found.size());
  for (const GeoMatch& member : found) {
    if (details != 0) {
      reply.array(1 + details);
    }
    reply.bulk(member.name);
    if (search.with_distance) {
      reply.bulk(print_distance(member.distance / search.unit));
    }
    if (search.with_hash) {
      reply.integer(static_cast<std::int64_t>(member.score));
    }
    if (search.with_coordinates) {
      write_geo_point(member.place, reply);
    }
  }
}

std::string encode_geo_search(const GeoSearch& search) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(static_cast<std::uint8_t>(
      static_cast<unsigned>(search.order) | (search.any ? kAny : 0) |
      (search.with_distance ? kDistance : 0) | (search.with_hash ? kHash : 0) |
      (search.with_coordinates ? kPlace : 0) | (search.shape.is_box ? kBox : 0)));
  out.i64(search.count);
  for (const double number :
       {search.unit, search.shape.center.longitude, search.shape.center.latitude,
        search.shape.radius, search.shape.width, search.shape.height}) {
    write_double(number, out);
  }
  for (const GeoPoint vertex : search.shape.vertices) {
    write_double(vertex.longitude, out);
    write_double(vertex.latitude, out);
  }
  return encoded;
}

bool decode_geo_search(base::ByteView encoded, GeoSearch& search) {
  base::Reader in(encoded);
  const unsigned options = in.u8();
  const unsigned order = options & kOrderBits;
  search.any = (options & kAny) != 0;
  search.with_distance = (options & kDistance) != 0;
  search.with_hash = (options & kHash) != 0;
  search.with_coordinates = (options & kPlace) != 0;
  search.shape.is_box = (options & kBox) != 0;
  search.count = in.i64();
  for (double* const number :
       {&search.unit, &search.shape.center.longitude, &search.shape.center.latitude,
        &search.shape.radius, &search.shape.width, &search.shape.height}) {
    *number = read_double(in);
  }
  while (in.ok() && in.remaining() > 0) {
    search.shape.vertices.push_back({.longitude = read_double(in), .latitude = read_double(in)});
  }
  if (!in.finished() || order > static_cast<unsigned>(GeoSearch::Order::farthest)) {
    return false;
  }
  search.order = static_cast<GeoSearch::Order>(order);
  return true;
}

}  // namespace ostraka::gateway::resp
