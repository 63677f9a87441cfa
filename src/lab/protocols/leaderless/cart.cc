#include "lab/protocols/leaderless/cart.h"

#include "routing/leaderless/membership/layout.h"
#include "routing/leaderless/membership/owners.h"
#include "routing/leaderless/repair/merkle_tree.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <sstream>
#include <utility>

namespace ostraka::lab::quorums {

namespace product = ostraka::leaderless;

Items items_in(const List& values) {
  Items items;
  for (const Value& value : values) {
    std::istringstream text(value.text());
    for (std::string item; std::getline(text, item, '+');) {
      items.insert(item);
    }
  }
  return items;
}

std::string value_of(const Items& items) { return fmt::format("{}", fmt::join(items, "+")); }

List values_of(const product::Record& record) {
  List values;
  for (auto version = record.versions.rbegin(); version != record.versions.rend(); ++version) {
    values.emplace_back(version->value);
  }
  return values;
}

std::string words_of(const List& values) {
  std::string words;
  for (const Value& value : values) {
    words += (words.empty() ? "" : " | ") + value.text();
  }
  return values.empty() ? "nothing" : values.size() == 1 ? words : "siblings " + words;
}

Cluster::Cluster(const Parameters& parameters) {
  model::KeyspaceRecord keyspace;
  keyspace.id = kKeyspace;
  keyspace.partition = model::Partition::ring;
  keyspace.replicas = static_cast<std::uint8_t>(parameters["replicas"]);
  keyspace.replication = {.kind = model::ReplicationKind::leaderless,
                          .read_quorum = static_cast<std::uint8_t>(parameters["read"]),
                          .write_quorum = static_cast<std::uint8_t>(parameters["write"]),
                          .conflicts = static_cast<model::ConflictRule>(parameters["conflict"])};
  std::vector<product::Candidate> candidates;
  for (std::uint32_t id = 1; id <= parameters["nodes"]; ++id) {
    members_.emplace_back().id = model::NodeId{id};
    candidates.push_back({.step = {.node = model::NodeId{id}}});
  }
  const product::Layout layout = product::settled(product::plan_layout({}, candidates, keyspace));
  keyspace.ring = product::encode(layout);
  preference_ = product::Owners(layout).preference(product::partition_of(kKey));
  directory_.keyspaces.push_back(std::move(keyspace));
  directory_.next_keyspace = model::KeyspaceId(kKeyspace.value() + 1);
}

model::NodeId Cluster::node_of(ProcessId process) const {
  return preference_.at(process.value() - 1);
}

ProcessId Cluster::process_of(model::NodeId node) const {
  const auto place = std::ranges::find(preference_, node) - preference_.begin();
  return ProcessId{static_cast<std::uint32_t>(place + 1)};
}

bool Cluster::is_owner(ProcessId process) const {
  return process.value() <= directory_.keyspaces.front().replicas;
}

}  // namespace ostraka::lab::quorums
