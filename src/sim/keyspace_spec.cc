#include "sim/keyspace_spec.h"

namespace ostraka::sim {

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
    text += ",\"" + key + "\":";
    if (key != "split_at") {
      const bool is_text = key == "replication" || key == "mode" || key == "conflict" ||
                           key == "pipeline_order" || key == "engine" || key == "member_order" ||
                           key == "storage" || key == "store";
      text += is_text ? '"' + value + '"' : value;
      continue;
    }
    text += "[\"";
    for (const char c : value) {
      text += c == ',' ? std::string("\",\"") : std::string(1, c);
    }
    text += "\"]";
  }
  return text + "}";
}

}  // namespace ostraka::sim
