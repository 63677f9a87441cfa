#include "gateway/resp/sentinel/sentinel_commands.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

// Sentinel sends numbers as strings too, and go-redis accepts nothing else.
using StateFields = std::vector<std::pair<std::string_view, std::string>>;

void write_state(const StateFields& fields, codec::RespWriter& reply) {
  reply.map(fields.size());
  for (const auto& [name, value] : fields) {
    reply.bulk(name);
    reply.bulk(value);
  }
}

void write_states(const std::vector<StateFields>& states, codec::RespWriter& reply) {
  reply.array(states.size());
  for (const StateFields& fields : states) {
    write_state(fields, reply);
  }
}

StateFields state_of(const SentinelNode& node, std::string name, const std::string& role) {
  return {{"name", std::move(name)},
          {"ip", node.host},
          {"port", std::to_string(node.port)},
          {"runid", node.id},
          {"flags", node.is_ready ? role : "s_down," + role + ",disconnected"}};
}

// Without a master, the entry is flagged as down and has no address. redis-py then asks the next
// sentinel, whereas an error reply would end its search.
StateFields master_state(const SentinelTopology& topology, base::ByteView name) {
  const bool has_master = topology.master.has_value();
  StateFields fields = state_of(has_master ? topology.nodes[*topology.master] : SentinelNode(),
                                std::string(name), "master");
  const auto others = std::ranges::count(topology.nodes, false, &SentinelNode::is_self);
  fields.emplace_back("role-reported", "master");
  fields.emplace_back("config-epoch", std::to_string(topology.term));
  fields.emplace_back("num-slaves", std::to_string(has_master ? topology.nodes.size() - 1 : 0));
  fields.emplace_back("num-other-sentinels", std::to_string(others));
  fields.emplace_back("quorum", std::to_string(topology.quorum));
  return fields;
}

// Empty without a master, because this node then cannot tell which nodes serve.
std::vector<StateFields> replica_states(const SentinelTopology& topology) {
  std::vector<StateFields> states;
  if (!topology.master.has_value()) {
    return states;
  }
  const SentinelNode& master = topology.nodes[*topology.master];
  for (const SentinelNode& node : topology.nodes) {
    if (&node == &master) {
      continue;
    }
    StateFields fields = state_of(node, node.host + ":" + std::to_string(node.port), "slave");
    fields.emplace_back("role-reported", "slave");
    fields.emplace_back("master-link-status", node.is_ready ? "ok" : "err");
    fields.emplace_back("master-host", master.host);
    fields.emplace_back("master-port", std::to_string(master.port));
    states.push_back(std::move(fields));
  }
  return states;
}

std::vector<StateFields> sentinel_states(const SentinelTopology& topology) {
  std::vector<StateFields> states;
  for (const SentinelNode& node : topology.nodes) {
    if (!node.is_self) {
      states.push_back(state_of(node, node.id, "sentinel"));
    }
  }
  return states;
}

void write_master_address(const SentinelTopology& topology, codec::RespWriter& reply) {
  if (!topology.master.has_value()) {
    reply.null_array();
    return;
  }
  const SentinelNode& master = topology.nodes[*topology.master];
  reply.array(2);
  reply.bulk(master.host);
  reply.bulk_integer(master.port);
}

void write_quorum_check(const SentinelTopology& topology, codec::RespWriter& reply) {
  if (!topology.master.has_value()) {
    reply.error("NOQUORUM " + topology.problem);
    return;
  }
  const auto usable = std::ranges::count(topology.nodes, true, &SentinelNode::is_ready);
  reply.simple("OK " + std::to_string(usable) + " usable Sentinels. The cluster has a quorum");
}

void answer_about_name(CommandId id, const SentinelTopology& topology, base::ByteView name,
                       codec::RespWriter& reply) {
  if (id == CommandId::sentinel_get_master_addr_by_name) {
    write_master_address(topology, reply);
  } else if (id == CommandId::sentinel_master) {
    write_state(master_state(topology, name), reply);
  } else if (id == CommandId::sentinel_sentinels) {
    write_states(sentinel_states(topology), reply);
  } else if (id == CommandId::sentinel_ckquorum) {
    write_quorum_check(topology, reply);
  } else {
    write_states(replica_states(topology), reply);
  }
}

}  // namespace

SentinelTopology topology_for_client(const LocalContext& context) {
  const ChannelListener* const connection = context.client.subscriptions.listener;
  return context.server.options.sentinel->topology(connection != nullptr && connection->uses_tls);
}

void answer_sentinel(LocalContext& context, Arguments args, codec::RespWriter& reply) {
  const Options& options = context.server.options;
  if (options.sentinel == nullptr) {
    reply.error(options.cluster != nullptr
                    ? "ERR use a node's --redis address, not its Redis Cluster address"
                : options.keyspace.has_value()
                    ? "ERR use a node's --redis address, not a --redis-keyspace address"
                    : "ERR Sentinel support is off: start the nodes with --sentinel-name");
    return;
  }
  const SentinelTopology topology = topology_for_client(context);
  const std::vector<std::string>& names = options.sentinel->names();
  const CommandId id = resolve_command(args)->id;
  if (id == CommandId::sentinel_myid) {
    reply.bulk(topology.own_id);
  } else if (id == CommandId::sentinel_masters) {
    reply.array(names.size());
    for (const std::string& name : names) {
      write_state(master_state(topology, name), reply);
    }
  } else if (std::ranges::find(names, args[2]) != names.end()) {
    answer_about_name(id, topology, args[2], reply);
  } else if (id == CommandId::sentinel_get_master_addr_by_name) {
    reply.null_array();
  } else {
    reply.error("ERR No such master with that name");
  }
}

}  // namespace ostraka::gateway::resp
