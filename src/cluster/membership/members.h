// Parses the operator's list of initial members, and derives node and cluster identifiers from it.
// Every member derives the same identifiers, whatever the order of the list.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "model/membership.h"

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::cluster {

struct InitialMember {
  std::string name;
  std::string address;  // HOST:PORT of its peer listener
  friend bool operator==(const InitialMember&, const InitialMember&) = default;
};

// "n1=HOST:PORT,n2=HOST:PORT", any order; sorted by name in the result. Errors: invalid_argument
// (the context says which entry and why).
[[nodiscard]] base::Result<std::vector<InitialMember>> parse_cluster(std::string_view text);

// Letters, digits, '.', '_' and '-', 1 to 64 of them.
[[nodiscard]] bool is_valid_name(std::string_view name);
// HOST:PORT with a port from 0 to 65535; [IPV6]:PORT.
[[nodiscard]] bool is_valid_address(std::string_view address);

// Identifiers follow name order, starting at 1. Requires a sorted list.
[[nodiscard]] model::NodeId id_of(const std::vector<InitialMember>& members, std::string_view name);
// A hash of the sorted list, so a different list gives a different cluster.
[[nodiscard]] model::ClusterId cluster_of(const std::vector<InitialMember>& members);
// All members are voters, and their incarnations are not yet known.
[[nodiscard]] model::Configuration initial_configuration(const std::vector<InitialMember>& members);

// Why a list of initial members contradicts the membership stored in a data directory. Empty if it
// is the list that the cluster was created from, or names the current members. Addresses may
// differ, because members can move.
[[nodiscard]] std::string contradiction(const std::vector<InitialMember>& given,
                                        model::ClusterId stored_cluster,
                                        const model::Configuration& stored);

// Voters, outgoing voters and learners, each once, sorted by id.
[[nodiscard]] std::vector<model::Member> all_members(const model::Configuration& configuration);

// The label `capacity`: a node's relative share of the shards, 1 by default. Errors:
// invalid_argument.
[[nodiscard]] base::Result<double> capacity_in(const std::map<std::string, std::string>& labels);

}  // namespace ostraka::cluster
