// A running cluster for one conformance case, and the failures recorded for it.
#pragma once

#include "base/result.h"
#include "protocol/testing/cluster.h"
#include "protocol/testing/conformance.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::protocol::testing {

class Stage {
 public:
  explicit Stage(const ClusterOptions& options) : cluster(options) { cluster.start(); }

  void expect(bool holds, std::string otherwise) {
    if (!holds) {
      verdict_.failures.push_back(std::move(otherwise));
    }
  }
  void missing(std::string what) { verdict_.missing = std::move(what); }

  bool until(const std::function<bool()>& holds, const std::string& what) {
    for (int i = 0; i < 1000 && !cluster.violation(); ++i) {
      if (holds()) {
        return true;
      }
      cluster.run_for(/*microseconds=*/10'000);
    }
    expect(false, "not in 10 s: " + what);
    return false;
  }

  // Waits for a leader and commits an entry, which proves that a majority follows it. Not every
  // engine opens a term with an entry of its own.
  std::uint32_t elect() {
    std::uint32_t asked = 0;
    until(
        [this, &asked] {
          const std::uint32_t now = cluster.leader();
          if (now != 0 && now != asked) {
            asked = now;
            cluster.propose(now);
          }
          return now != 0 && status(now).commit > model::LogIndex{} &&
                 cluster.protocol_of(now)->term_at(status(now).commit) == status(now).term;
        },
        "a leader that has committed in its own term");
    return cluster.leader();
  }
  ProtocolStatus status(std::uint32_t node) { return cluster.protocol_of(node)->status(); }
  // Proposes at the current leader and waits for the commit there.
  void commit(std::uint32_t count) {
    for (; count > 0; --count) {
      const std::uint32_t leader = elect();
      if (leader == 0 || cluster.violation()) {
        return;
      }
      const Answer* answer = cluster.answer(cluster.propose(leader));
      if (answer == nullptr || answer->failed.has_value()) {
        expect(false, "a proposal at the leader is refused");
        return;
      }
      const model::LogIndex index = answer->index;
      until([&] { return !is_up(leader) || status(leader).commit >= index; }, "a commit");
    }
  }
  bool is_up(std::uint32_t node) { return cluster.protocol_of(node) != nullptr; }
  // True if all running nodes, or the given nodes, have applied the leader's whole log alike.
  bool agree(std::vector<std::uint32_t> nodes = {}) {
    if (nodes.empty()) {
      for (std::uint32_t id = 1; id <= cluster.size(); ++id) {
        nodes.push_back(id);
      }
    }
    return until(
        [this, &nodes] {
          const std::uint32_t leader = cluster.leader();
          if (leader == 0) {
            return false;
          }
          const Cluster::Node& best = cluster.node_of(leader);
          return best.applied == status(leader).last_index &&
                 std::ranges::all_of(nodes, [&](std::uint32_t id) {
                   const Cluster::Node& node = cluster.node_of(id);
                   return node.protocol == nullptr ||
                          (node.applied == best.applied && node.state_hash == best.state_hash);
                 });
        },
        "equal states");
  }
  void isolate(std::uint32_t node) {
    for (std::uint32_t id = 1; id <= cluster.size(); ++id) {
      cluster.cut(node, id);
      cluster.cut(id, node);
    }
  }
  std::uint32_t other_than(std::uint32_t node) const { return node == 1 ? 2 : 1; }
  bool failed_with(std::uint64_t request, base::ErrorCode code) {
    const Answer* answer = cluster.answer(request);
    return answer != nullptr && answer->failed == code;
  }
  bool is_done(std::uint64_t request) {
    const Answer* answer = cluster.answer(request);
    return answer != nullptr && !answer->failed.has_value();
  }

  Verdict end() {
    if (cluster.violation()) {
      verdict_.failures.push_back(*cluster.violation());
    }
    return std::move(verdict_);
  }

  Cluster cluster;

 private:
  Verdict verdict_;
};

}  // namespace ostraka::protocol::testing
