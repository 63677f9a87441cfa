// Encoders for geospatial commands. A geo index is a sorted set whose scores are geohashes.
#include "codec/types/collection.h"
#include "codec/types/score.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/name_limits.h"
#include "gateway/resp/types/geo/geo.h"
#include "gateway/resp/types/geo/geo_arguments.h"
#include "gateway/resp/types/geo/geo_search.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::Operation;

constexpr std::uint32_t kSortedSet = codec::flags_for(codec::DataType::sorted_set);

// Adds reads of the members' scores.
void add_scores_of(const EncodeContext& context, base::ByteView key, Arguments members,
                   Plan& plan) {
  std::string names;
  for (const base::ByteView member : members) {
    codec::append_item(names, member);
  }
  plan.add({.code = OpCode::element_get,
            .keyspace = context.keyspace,
            .flags = kSortedSet,
            .key = key,
            .value = names});
}

// The flag for NX, XX or CH; 0 for any other argument.
std::uint32_t score_option(base::ByteView word) {
  if (equals_ignoring_case(word, "nx")) {
    return codec::kScoreIfAbsent;
  }
  if (equals_ignoring_case(word, "xx")) {
    return codec::kScoreIfPresent;
  }
  return equals_ignoring_case(word, "ch") ? codec::kScoreChanged : 0;
}

}  // namespace

bool encode_geoadd(const EncodeContext& context, Arguments args, Plan& plan) {
  std::uint32_t flags = 0;
  std::size_t first = 2;
  for (; first < args.size(); ++first) {
    const std::uint32_t option = score_option(args[first]);
    if (option == 0) {
      break;
    }
    flags |= option;
  }
  constexpr std::uint32_t kBoth = codec::kScoreIfAbsent | codec::kScoreIfPresent;
  const Arguments members = args.subspan(first);
  if (members.empty() || members.size() % 3 != 0 || (flags & kBoth) == kBoth) {
    return plan.fail(text::kSyntax);
  }
  std::string scored;
  for (std::size_t i = 0; i < members.size(); i += 3) {
    GeoPoint place;
    const std::string error = parse_geo_point(members[i], members[i + 1], place);
    if (!error.empty()) {
      return plan.fail(error);
    }
    if (const auto too_long = member_error(context.server, members[i + 2]); !too_long.empty()) {
      return plan.fail(too_long);
    }
    codec::append_item(scored, codec::encode_score(score_of(place)));
    codec::append_item(scored, members[i + 2]);
  }
  plan.add({.code = OpCode::sorted_put,
            .keyspace = context.keyspace,
            .flags = flags,
            .key = args[1],
            .value = scored});
  return true;
}

// GEOPOS, GEOHASH
bool encode_geo_members(const EncodeContext& context, Arguments args, Plan& plan) {
  plan.add_note(context.keyspace, args[1],
                context.command == CommandId::geopos ? Note::geo_positions : Note::geo_hashes);
  add_scores_of(context, args[1], args.subspan(2), plan);
  return true;
}

bool encode_geodist(const EncodeContext& context, Arguments args, Plan& plan) {
  if (args.size() > 5) {
    return plan.fail(text::kSyntax);
  }
  if (args.size() == 5 && !parse_unit(args[4])) {
    return plan.fail(kUnknownUnit);
  }
  plan.add_note(context.keyspace, args[1], Note::geo_distance,
                args.size() == 5 ? args[4] : base::ByteView("m"));
  add_scores_of(context, args[1], args.subspan(2, 2), plan);
  return true;
}

// A search around given coordinates, without STORE. Other searches need geo_search_job.cc.
bool encode_geo_search(const EncodeContext& context, Arguments args, Plan& plan) {
  const base::ByteView key = args[source_of(context.command)];
  GeoSearch search;
  const std::string error = read_geo_search(context.command, args, GeoSource(), search);
  if (!error.empty()) {  // Redis checks the type of the key first
    plan.add({.code = OpCode::refuse,
              .keyspace = context.keyspace,
              .flags = kSortedSet | codec::kRefuseAbsent,
              .key = key,
              .value = error});
    return true;
  }
  plan.add_note(context.keyspace, key, Note::geo_search, encode_geo_search(search));
  for (const std::string& bounds : score_bounds_of(search)) {
    plan.add(range_between(context.keyspace, key, bounds));
  }
  return true;
}

}  // namespace ostraka::gateway::resp
