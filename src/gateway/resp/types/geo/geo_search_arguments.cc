// Argument parsing for GEOSEARCH, GEORADIUS and their variants.
#include "codec/resp/resp_number.h"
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
      : command_(command), args_(args), source_(source), search_(search) {}

  // Without a source, only centers() is meaningful.
  std::string read() {
    const bool went_well = read_circle() && read_options() && judge();
    return went_well ? std::string() : error_;
  }
  [[nodiscard]] const std::vector<base::ByteView>& centers() const { return centers_; }

 private:
  bool fail(std::string_view error) {
    error_ = error;
    return false;
  }
  [[nodiscard]] std::size_t left() const { return args_.size() - at_ - 1; }
  [[nodiscard]] bool is(std::string_view option) const {
    return equals_ignoring_case(args_[at_], option);
  }

  bool read_center(std::size_t at) {
    error_ = parse_geo_point(args_[at], args_[at + 1], search_.shape.center);
    return error_.empty();
  }

  bool read_member(std::size_t at) {
    centers_.push_back(args_[at]);
    if (source_ == nullptr || !source_->is_present) {
      return true;
    }
    const auto known = source_->scores.find(args_[at]);
    if (known == source_->scores.end() || !known->second) {
      return fail("ERR could not decode requested zset member");
    }
    search_.shape.center = point_of(*known->second);
    return true;
  }

  bool read_unit(std::size_t at) {
    const auto unit = parse_unit(args_[at]);
    search_.unit = unit.value_or(1);
    return unit ? true : fail(kUnknownUnit);
  }

  bool read_radius(std::size_t at) {
    const auto radius = parse_score(args_[at]);
    if (!radius) {
      return fail("ERR need numeric radius");
    }
    if (*radius < 0) {
      return fail("ERR radius cannot be negative");
    }
    if (!read_unit(at + 1)) {
      return false;
    }
    search_.shape.radius = *radius * search_.unit;
    return true;
  }

  bool read_box(std::size_t at) {
    const auto width = parse_score(args_[at]);
    if (!width) {
      return fail("ERR need numeric width");
    }
    const auto height = parse_score(args_[at + 1]);
    if (!height) {
      return fail("ERR need numeric height");
    }
    if (*width < 0 || *height < 0) {
      return fail("ERR height or width cannot be negative");
    }
    if (!read_unit(at + 2)) {
      return false;
    }
    search_.shape.is_box = true;
    search_.shape.width = *width * search_.unit;
    search_.shape.height = *height * search_.unit;
    return true;
  }

  bool read_polygon() {
    const auto count = codec::parse_resp_integer(args_[++at_]);
    if (!count) {
      return fail("ERR invalid number of vertices");
    }
    if (*count < 3 || static_cast<std::uint64_t>(*count) > left() / 2) {
      return fail("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
    }
    if (static_cast<std::uint64_t>(*count) > kPolygonVerticesMax) {
      return fail("ERR a polygon has at most " + std::to_string(kPolygonVerticesMax) + " vertices");
    }
    search_.shape.vertices.resize(static_cast<std::size_t>(*count));
    for (GeoPoint& vertex : search_.shape.vertices) {
      error_ = parse_geo_point(args_[at_ + 1], args_[at_ + 2], vertex);
      if (!error_.empty()) {
        return false;
      }
      at_ += 2;
    }
    search_.shape.center = center_of_polygon(search_.shape.vertices);
    return true;
  }
  [[nodiscard]] bool has_polygon() const { return !search_.shape.vertices.empty(); }

  // The positional arguments of GEORADIUS and GEORADIUSBYMEMBER.
  bool read_circle() {
    if (is_search(command_)) {
      at_ = source_of(command_) + 1;
      if (command_ == CommandId::geosearchstore) {
        search_.destination = args_[1];
      }
      return true;
    }
    if (!is_by_member(command_)) {
      at_ = 6;
      return read_center(2) && read_radius(4);
    }
    at_ = 5;
    const bool is_absent = source_ != nullptr && !source_->is_present;
    return is_absent || (read_member(2) && read_radius(3));
  }

  bool read_count() {
    const auto count = codec::parse_resp_integer(args_[at_ + 1]);
    if (!count) {
      return fail(text::kNotInteger);
    }
    if (*count <= 0) {
      return fail("ERR COUNT must be > 0");
    }
    search_.count = *count;
    ++at_;
    return true;
  }

  // Options without a value.
  bool read_flag() {
    if (is("withdist")) {
      search_.with_distance = true;
    } else if (is("withhash")) {
      search_.with_hash = true;
    } else if (is("withcoord")) {
      search_.with_coordinates = true;
    } else if (is("any")) {
      search_.any = true;
    } else if (is("asc")) {
      search_.order = GeoSearch::Order::nearest;
    } else if (is("desc")) {
      search_.order = GeoSearch::Order::farthest;
    } else if (command_ == CommandId::geosearchstore && is("storedist")) {
      search_.stores_distance = true;
    } else {
      return false;
    }
    return true;
  }

  bool read_shape() {
    if (is("bypolygon") && left() >= 2 && !has_member_ && !has_place_ && !has_radius_ &&
        !has_box_) {
      return read_polygon();
    }
    if (has_polygon()) {
      return fail(text::kSyntax);
    }
    if (is("frommember") && left() >= 1 && !has_place_) {
      has_member_ = true;
      return read_member(at_ + 1) && pass(1);
    }
    if (is("fromlonlat") && left() >= 2 && !has_member_) {
      has_place_ = true;
      return read_center(at_ + 1) && pass(2);
    }
    if (is("byradius") && left() >= 2 && !has_box_) {
      has_radius_ = true;
      return read_radius(at_ + 1) && pass(2);
    }
    if (is("bybox") && left() >= 3 && !has_radius_) {
      has_box_ = true;
      return read_box(at_ + 1) && pass(3);
    }
    return fail(text::kSyntax);
  }

  bool pass(std::size_t args) {
    at_ += args;
    return true;
  }

  bool read_options() {
    for (; at_ < args_.size(); ++at_) {
      if (read_flag()) {
        continue;
      }
      if (is("count") && left() >= 1) {
        if (!read_count()) {
          return false;
        }
      } else if (may_store(command_) && left() >= 1 && (is("store") || is("storedist"))) {
        search_.stores_distance = is("storedist");
        search_.destination = args_[++at_];
      } else if (!is_search(command_)) {
        return fail(text::kSyntax);
      } else if (!read_shape()) {
        return false;
      }
    }
    return true;
  }

  bool judge() {
    const std::string name(args_[0]);
    if (search_.destination &&
        (search_.with_distance || search_.with_hash || search_.with_coordinates)) {
      return fail(std::string(command_ == CommandId::geosearchstore
                                  ? "ERR GEOSEARCHSTORE"
                                  : "ERR STORE option in GEORADIUS") +
                  " is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
    }
    if (is_search(command_) && !has_polygon() && !has_member_ && !has_place_) {
      return fail("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + name);
    }
    if (is_search(command_) && !has_polygon() && !has_radius_ && !has_box_) {
      return fail("ERR exactly one of BYRADIUS and BYBOX can be specified for " + name);
    }
    if (search_.any && search_.count == 0) {
      return fail("ERR the ANY argument requires COUNT argument");
    }
    if (search_.count != 0 && search_.order == GeoSearch::Order::none && !search_.any) {
      search_.order = GeoSearch::Order::nearest;
    }
    return true;
  }

  CommandId command_;
  Arguments args_;
  const GeoSource* source_;
  GeoSearch& search_;
  std::size_t at_ = 0;
  std::vector<base::ByteView> centers_;
  bool has_member_ = false;
  bool has_place_ = false;
  bool has_radius_ = false;
  bool has_box_ = false;
  std::string error_;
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
