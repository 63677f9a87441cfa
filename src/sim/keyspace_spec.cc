#include "sim/keyspace_spec.h"

#include <ranges>
#include <string_view>

namespace ostraka::sim {
namespace {

// `value` is a digit, or a list like a=2,b=2.
std::uint32_t replica_count_of(const KeyspaceSpec& spec, const std::string& key,
                               std::uint32_t otherwise) {
  const auto value = spec.parameters.find(key);
  if (value == spec.parameters.end()) {
    return otherwise;
  }
  std::uint32_t sum = 0;
  for (const auto part : std::views::split(value->second, ',')) {
    sum += part.empty() ? 0 : static_cast<std::uint32_t>(part.back() - '0');
  }
  return sum;
}

std::string replaced(std::string_view text, char separator, std::string_view replacement) {
  std::string result;
  for (const char c : text) {
    result += c == separator ? replacement : std::string_view(&c, 1);
  }
  return result;
}

std::string json_of(const std::string& key, const std::string& value) {
  if (key == "split_at") {
    return "[\"" + replaced(value, ',', "\",\"") + "\"]";
  }
  if (key.ends_with("_replicas") && value.contains('=')) {
    return "{\"" + replaced(replaced(value, ',', ",\""), '=', "\":") + "}";
  }
  const bool is_text = key == "replication" || key == "mode" || key == "conflict" ||
                       key == "pipeline_order" || key == "engine" || key == "member_order" ||
                       key == "storage" || key == "store";
  return is_text ? '"' + value + '"' : value;
}

}  // namespace

std::string definition_of(const KeyspaceSpec& spec) {
  std::string text =
      R"({"name":")" + spec.name + R"(","database":)" + std::to_string(spec.database);
  if (spec.partition == "ring") {
    text += R"(,"replication":"leaderless")";
  } else if (spec.partition == "etcd") {
    text += R"(,"api":"etcd")";
  } else {
    text += R"(,"partition":")" + spec.partition + '"';
  }
  for (const auto& [key, value] : spec.parameters) {
    text += ",\"" + key + "\":" + json_of(key, value);
  }
  return text + "}";
}

std::uint32_t voter_count_of(const KeyspaceSpec& spec) {
  return replica_count_of(spec, "zone_replicas", replica_count_of(spec, "replicas", 3)) +
         log_only_count_of(spec);
}

std::uint32_t log_only_count_of(const KeyspaceSpec& spec) {
  return replica_count_of(spec, "log_replicas", 0);
}

}  // namespace ostraka::sim
