// Argument parsing for GEOSEARCH, GEORADIUS and their variants.
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/types/geo/geo_arguments.h"
#include "gateway/resp/types/geo/geo_search.h"
#include "gateway/resp/types/zset/score_text.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

bool is_by_member(CommandId command) {
  return command == CommandId::georadiusbymember || command == CommandId::georadiusbymember_ro;
}
bool is_search(CommandId command) {
  return command == CommandId::geosearch || command == CommandId::geosearchstore;
}
bool may_store(CommandId command) {
  return command == CommandId::georadius || command == CommandId::georadiusbymember;
}

// A single-pass parser that reports the first error.
class Words {
 public:
  Words(CommandId command, Arguments args, const GeoSource* source, GeoSearch& search)
      : command_(command),
        args_(args),
        in_(args.subspan(source_of(command) + 1)),
        source_(source),
        search_(search) {}

  // Without a source, only centers() is meaningful.
  std::string read() {
    read_positional();
    while (in_.has_more()) {
      read_option();
    }
    check_combination();
    return in_.error();
  }
  [[nodiscard]] const std::vector<base::ByteView>& centers() const { return centers_; }

 private:
  void read_point(GeoPoint& point) {
    const base::ByteView longitude = in_.word();
    const std::string error = parse_geo_point(longitude, in_.word(), point);
    in_.require(error.empty(), error);
  }

  void read_member() {
    centers_.push_back(in_.word());
    if (source_ == nullptr || !source_->is_present) {
      return;
    }
    const auto known = source_->scores.find(centers_.back());
    if (known == source_->scores.end() || !known->second) {
      in_.fail("ERR could not decode requested zset member");
      return;
    }
    search_.shape.center = point_of(*known->second);
  }

  void read_radius() {
    const double radius = in_.value_of(parse_score(in_.word()), "ERR need numeric radius");
    in_.require(radius >= 0, "ERR radius cannot be negative");
    search_.unit = in_.value_of(parse_unit(in_.word()), kUnknownUnit);
    search_.shape.radius = radius * search_.unit;
  }

  void read_box() {
    const double width = in_.value_of(parse_score(in_.word()), "ERR need numeric width");
    const double height = in_.value_of(parse_score(in_.word()), "ERR need numeric height");
    in_.require(width >= 0 && height >= 0, "ERR height or width cannot be negative");
    search_.unit = in_.value_of(parse_unit(in_.word()), kUnknownUnit);
    search_.shape.is_box = true;
    search_.shape.width = width * search_.unit;
    search_.shape.height = height * search_.unit;
  }

  void read_polygon() {
    const std::int64_t count = in_.integer("ERR invalid number of vertices");
    in_.require(count >= 3 && count <= std::ssize(in_.rest()) / 2,
                "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
    if (static_cast<std::uint64_t>(count) > kPolygonVerticesMax) {
      in_.fail("ERR a polygon has at most " + std::to_string(kPolygonVerticesMax) + " vertices");
    }
    search_.shape.vertices.clear();
    for (std::int64_t i = 0; i < count && in_.ok(); ++i) {
      read_point(search_.shape.vertices.emplace_back());
    }
    if (in_.ok()) {
      search_.shape.center = center_of_polygon(search_.shape.vertices);
    }
  }
  [[nodiscard]] bool has_polygon() const { return !search_.shape.vertices.empty(); }

  void read_positional() {
    if (is_search(command_)) {
      if (command_ == CommandId::geosearchstore) {
        search_.destination = args_[1];
      }
    } else if (!is_by_member(command_)) {
      read_point(search_.shape.center);
      read_radius();
    } else if (source_ != nullptr && !source_->is_present) {
      in_.skip(3);
    } else {
      read_member();
      read_radius();
    }
  }

  void read_option() {
    if (in_.take("withdist")) {
      search_.with_distance = true;
    } else if (in_.take("withhash")) {
      search_.with_hash = true;
    } else if (in_.take("withcoord")) {
      search_.with_coordinates = true;
    } else if (in_.take("any")) {
      search_.any = true;
    } else if (in_.take("asc")) {
      search_.order = GeoSearch::Order::nearest;
    } else if (in_.take("desc")) {
      search_.order = GeoSearch::Order::farthest;
    } else if (command_ == CommandId::geosearchstore && in_.take("storedist")) {
      search_.stores_distance = true;
    } else if (in_.take("count", 1)) {
      search_.count = in_.integer();
      in_.require(search_.count > 0, "ERR COUNT must be > 0");
    } else if (may_store(command_) && (in_.is("store", 1) || in_.is("storedist", 1))) {
      search_.stores_distance = equals_ignoring_case(in_.word(), "storedist");
      search_.destination = in_.word();
    } else if (is_search(command_)) {
      read_shape();
    } else {
      in_.fail();
    }
  }

  void read_shape() {
    if (!has_member_ && !has_place_ && !has_radius_ && !has_box_ && in_.take("bypolygon", 2)) {
      read_polygon();
      return;
    }
    in_.require(!has_polygon());
    if (!has_place_ && in_.take("frommember", 1)) {
      has_member_ = true;
      read_member();
    } else if (!has_member_ && in_.take("fromlonlat", 2)) {
      has_place_ = true;
      read_point(search_.shape.center);
    } else if (!has_box_ && in_.take("byradius", 2)) {
      has_radius_ = true;
      read_radius();
    } else if (!has_radius_ && in_.take("bybox", 3)) {
      has_box_ = true;
      read_box();
    } else {
      in_.fail();
    }
  }

  void check_combination() {
    const std::string name(args_[0]);
    if (search_.destination &&
        (search_.with_distance || search_.with_hash || search_.with_coordinates)) {
      in_.fail(std::string(command_ == CommandId::geosearchstore
                               ? "ERR GEOSEARCHSTORE"
                               : "ERR STORE option in GEORADIUS") +
               " is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
    }
    if (is_search(command_) && !has_polygon() && !has_member_ && !has_place_) {
      in_.fail("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + name);
    }
    if (is_search(command_) && !has_polygon() && !has_radius_ && !has_box_) {
      in_.fail("ERR exactly one of BYRADIUS and BYBOX can be specified for " + name);
    }
    if (search_.any && search_.count == 0) {
      in_.fail("ERR the ANY argument requires COUNT argument");
    }
    if (search_.count != 0 && search_.order == GeoSearch::Order::none && !search_.any) {
      search_.order = GeoSearch::Order::nearest;
    }
  }

  CommandId command_;
  Arguments args_;
  ArgumentCursor in_;
  const GeoSource* source_;
  GeoSearch& search_;
  std::vector<base::ByteView> centers_;
  bool has_member_ = false;
  bool has_place_ = false;
  bool has_radius_ = false;
  bool has_box_ = false;
};

}  // namespace

std::size_t source_of(CommandId command) { return command == CommandId::geosearchstore ? 2 : 1; }

std::vector<base::ByteView> centers_in(CommandId command, Arguments args) {
  GeoSearch search;
  Words reader(command, args, nullptr, search);
  static_cast<void>(reader.read());
  return reader.centers();
}

bool geo_needs_atomic_steps(Arguments args, bool in_transaction) {
  GeoSearch search;
  Words reader(find_command(args[0])->id, args, nullptr, search);
  static_cast<void>(reader.read());
  return search.destination.has_value() || (in_transaction && !reader.centers().empty());
}

std::string read_geo_search(CommandId command, Arguments args, const GeoSource& source,
                            GeoSearch& search) {
  return Words(command, args, &source, search).read();
}

}  // namespace ostraka::gateway::resp
