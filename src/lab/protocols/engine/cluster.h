// The processes, parameters, properties and checker shared by the declarations of the product's
// engines.
//
// A declaration adds its Spec, texts and scenarios; protocols/raft is the model. Threads: pure
// functions.
#pragma once

#include "lab/core/declaration.h"
#include "lab/protocols/engine/spec.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::lab::engine {

// nodes (n1, n2, …), clients (c1, …), heartbeat, election_min, election_max, lease, clock_n1 to
// clock_n3, patience, voters, keep, and `bug`, whose choices are "none" followed by `bugs`.
[[nodiscard]] std::vector<Parameter> cluster_parameters(std::vector<std::string_view> bugs);
[[nodiscard]] Parameter bug_parameter(std::vector<std::string_view> bugs);
[[nodiscard]] Setup make_cluster(const RunContext& context, const Spec& spec);
// Completes `engine` with the family, assumptions, defaults, checker, and the properties
// invariants, same_order, one_leader, fresh_reads, durability and progress.
[[nodiscard]] Declaration declare(Declaration engine);
// The subset that applies to every engine: invariants, one_leader, fresh_reads, progress.
[[nodiscard]] std::vector<Property> service_properties();
void check_service(const Record& record, Judge& judge);

// The leader serves lease reads.
[[nodiscard]] Scenario reads_by_lease();
// Two of three nodes are down.
[[nodiscard]] Scenario no_majority(std::string_view name);

// Makes a node campaign, so that a scenario knows the leader.
[[nodiscard]] Operation campaign(std::int64_t ms, std::string node);
// Asks a node, if it leads, to change the voters to these node numbers. A joint change may differ
// in any number of nodes; otherwise in one node.
[[nodiscard]] Operation change(std::int64_t ms, std::string node, List voters, bool is_joint);
// A client writes a value through the current leader.
[[nodiscard]] Operation write(std::int64_t ms, std::string client, std::string value);
// A client reads all values from the current leader.
[[nodiscard]] Operation read(std::int64_t ms, std::string client);

}  // namespace ostraka::lab::engine
