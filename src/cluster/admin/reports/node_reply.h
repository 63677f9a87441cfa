// One member's part of a report about the whole cluster.
//
// Threads: values.
#pragma once

#include <nlohmann/json.hpp>

#include <cstdint>
#include <string>

namespace ostraka::admin {

struct NodeReply {
  std::string name;
  bool is_reachable = false;
  // An object, or null if the node is unreachable or runs a release without this report.
  nlohmann::ordered_json body = {};
};

// Replies come from other releases too, so a field of another type counts as absent.
[[nodiscard]] inline const nlohmann::ordered_json& list_in(const nlohmann::ordered_json& object,
                                                           const char* key) {
  static const nlohmann::ordered_json kEmpty = nlohmann::ordered_json::array();
  const auto found = object.find(key);
  return found != object.end() && found->is_array() ? *found : kEmpty;
}

[[nodiscard]] inline double number_in(const nlohmann::ordered_json& object, const char* key) {
  const auto found = object.find(key);
  return found != object.end() && found->is_number() ? found->get<double>() : 0;
}

[[nodiscard]] inline std::string text_in(const nlohmann::ordered_json& object, const char* key) {
  const auto found = object.find(key);
  return found != object.end() && found->is_string() ? found->get<std::string>() : std::string();
}

}  // namespace ostraka::admin
