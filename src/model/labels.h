// The node labels that have a fixed meaning for placement and routing. Values only.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace ostraka::model {

using Labels = std::map<std::string, std::string>;
// A number of replicas for each zone.
using ZoneCounts = std::map<std::string, std::uint8_t>;

inline constexpr const char* kZoneLabel = "zone";
inline constexpr const char* kWitnessLabel = "witness";

// Empty if the node has no zone.
[[nodiscard]] inline std::string zone_in(const Labels& labels) {
  const auto zone = labels.find(kZoneLabel);
  return zone == labels.end() ? std::string() : zone->second;
}

// A witness may vote in the meta shard, and holds no replica of any keyspace.
[[nodiscard]] inline bool is_witness(const Labels& labels) {
  const auto witness = labels.find(kWitnessLabel);
  return witness != labels.end() && witness->second == "true";
}

// `selector` is LABEL=VALUE; any other text matches no node.
[[nodiscard]] inline bool has_label(const Labels& labels, std::string_view selector) {
  const std::size_t equals = selector.find('=');
  const auto label = labels.find(std::string(selector.substr(0, equals)));
  return label != labels.end() && equals != std::string_view::npos &&
         label->second == selector.substr(equals + 1);
}

}  // namespace ostraka::model
