// Makes administrative commands cover the whole cluster, as they cover all of one Redis. The
// composition root supplies it.
//
// Each callback runs at most once, within a few seconds and possibly at once.
// Threads: the gateway's reactor.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

// Values of CONFIG SET, by name.
using Parameters = std::map<std::string, std::string>;

class ClusterLink {
 public:
  struct Outcome {
    std::uint64_t killed = 0;
    std::string missed = {};  // which nodes the command may not have reached, and why
    bool is_writing = false;  // a write from before a pause may still be applied
  };

  ClusterLink() = default;
  ClusterLink(const ClusterLink&) = delete;
  ClusterLink& operator=(const ClusterLink&) = delete;
  virtual ~ClusterLink() = default;

  // After success the changes are durable, and in effect on every node that can be reached.
  // Requires model::kClusterVersionClusterCommands. Errors: those of a write.
  virtual void store_parameters(Parameters changes,
                                std::move_only_function<void(base::Status)> on_done) = 0;

  // Reports whether this node now knows every keyspace that was created before the call.
  virtual void learn_databases(std::move_only_function<void(bool)> on_done) = 0;

  // Whether the cluster has no other node, and this node no other address.
  [[nodiscard]] virtual bool is_alone() const = 0;
  // Runs a valid CLIENT KILL, PAUSE or UNPAUSE at the other addresses of all nodes. For an address
  // with one keyspace, those are the addresses of that keyspace. A pause waits for their earlier
  // writes.
  virtual void control_clients(std::vector<std::string> words,
                               std::move_only_function<void(Outcome)> on_done) = 0;
};

}  // namespace ostraka::gateway::resp
