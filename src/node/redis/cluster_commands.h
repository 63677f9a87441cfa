// Makes administrative Redis commands cover every address of every node.
//
// CONFIG SET writes the settings record of the directory, which each node reads from its replica of
// the meta shard. The command waits for the nodes that can be reached; the others follow when they
// catch up. CLIENT KILL, PAUSE and UNPAUSE go to all members, and report those that did not answer.
// The node that began a pause repeats it for a member that connects while it lasts.
//
// Threads: one reactor. Ownership: it outlives the servers, and is not called once they are gone.
#pragma once

#include "gateway/resp/cluster_link.h"
#include "gateway/resp/pubsub/channels.h"
#include "gateway/resp/server.h"
#include "node/lifecycle/node_context.h"
#include "node/redis/node_calls.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::node {

class ClusterCommands {
 public:
  ClusterCommands(NodeContext& node, gateway::resp::Channels& channels,
                  std::function<model::ClusterVersion()> version);
  ~ClusterCommands();

  // `keyspace` is empty unless the server has only that keyspace.
  void add_server(gateway::resp::Server& server, std::string keyspace);
  // Applies the stored parameters if the directory has changed.
  void follow_directory();
  // Twice a second.
  void tick();
  // True when the frame was of this kind.
  [[nodiscard]] bool on_frame(model::NodeId from, peer::FrameType type, base::ByteView body);
  void on_peer(model::NodeId peer, bool is_connected);

 private:
  class Address;
  // A CLIENT command for the addresses of a keyspace, or for all addresses.
  struct Control {
    std::string keyspace;
    std::vector<std::string> words;
  };
  struct RunningPause {
    Control control;
    base::Instant until;
    bool began_here = false;
  };

  port::Task<gateway::resp::ClusterLink::Outcome> control_everywhere(Control control,
                                                                     const Address* origin);
  // Skips `origin`, which is null for a command of another node.
  std::uint64_t control_here(const Control& control, const Address* origin);
  // The number of addresses, except `origin`, at which an earlier write may still be applied.
  port::Task<std::uint64_t> finish_writes(Control pause, base::Instant paused_at,
                                          const Address* origin);
  // The command for the rest of the pause; none if it is over.
  [[nodiscard]] std::optional<Control> rest_of(const RunningPause& pause) const;
  [[nodiscard]] static std::string encode_control(const Control& control);

  // Without `overwrites`, a parameter that is already stored keeps its value.
  port::Task<base::Status> store(gateway::resp::Parameters changes, bool overwrites);
  port::Task<std::optional<std::uint64_t>> serve(std::string request);
  port::Task<bool> learn_databases();
  port::Task<> await_directory(std::uint64_t version);

  NodeContext& node_;
  gateway::resp::Channels& channels_;
  std::function<model::ClusterVersion()> version_;
  std::vector<std::unique_ptr<Address>> addresses_;
  gateway::resp::Parameters parameters_;
  std::uint64_t directory_version_ = 0;  // at which `parameters_` were read
  bool is_adopting_ = false;             // the setting from before the upgrade is being stored
  // The longest pause for each keyspace, of writes (true) and of all commands (false).
  std::map<std::pair<std::string, bool>, RunningPause> pauses_;
  NodeCalls calls_;
  port::TaskGroup tasks_{node_.environment.executor};
};

}  // namespace ostraka::node
