// The answers to AdminOp::discover: how a node writes its own, and how it reads a seed's.
// Format: docs/formats/admin_frame.md.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/membership/members.h"
#include "cluster/rpc/admin_frame.h"
#include "model/ids.h"
#include "model/membership.h"
#include "node/lifecycle/node_context.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::node {

struct SeedAnswer {
  enum class State : std::uint8_t { unknown, empty, member };

  State state = State::unknown;
  std::string problem = {};             // unknown: why
  model::Incarnation incarnation = {};  // empty: of the seed's disk
  cluster::JoinReply reply = {};        // member
};

// The answer of a node that has no state.
[[nodiscard]] cluster::JoinReply answer_without_state(const NodeContext& node);
// The answer of a node that has an identity.
[[nodiscard]] cluster::JoinReply answer_as_member(const NodeContext& node,
                                                  const cluster::AdminRequest& request);
// Anything but a clear answer from the seed itself is `unknown`. `seeds` and `engine` are
// those of the node that asked.
[[nodiscard]] SeedAnswer read_seed_answer(const std::vector<cluster::InitialMember>& seeds,
                                          std::uint8_t engine, const cluster::InitialMember& seed,
                                          base::Result<cluster::JoinReply> reply);

}  // namespace ostraka::node
