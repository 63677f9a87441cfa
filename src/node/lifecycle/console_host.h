// Answers the web console's questions about its node.
//
// Threads: one reactor.
#pragma once

#include "cluster/membership/members.h"
#include "cluster/web_console/routes.h"
#include "node/lifecycle/node_context.h"
#include "node/redis/redis_front_end.h"

#include <string>
#include <vector>

namespace ostraka::node {

class ConsoleHost final : public web_console::Host {
 public:
  ConsoleHost(const NodeContext& node, RedisFrontEnd& redis) : node_(node), redis_(redis) {}

  [[nodiscard]] std::string name() const override { return node_.origin.name; }
  [[nodiscard]] std::string name_of(model::NodeId node) const override {
    return node_.name_of(node);
  }
  [[nodiscard]] std::vector<model::NodeId> members() const override {
    std::vector<model::NodeId> ids;
    for (const model::Member& member : cluster::all_members(node_.members())) {
      ids.push_back(member.id);
    }
    return ids;
  }
  [[nodiscard]] model::NodeId leader() const override {
    return is_serving() ? node_.replica()->leader() : model::NodeId();
  }
  [[nodiscard]] bool is_serving() const override {
    return node_.serving && node_.replica() != nullptr;
  }
  [[nodiscard]] bool is_ready() const override { return node_.is_ready(); }
  [[nodiscard]] std::string redis_address() const override {
    const Addresses addresses = node_.addresses();
    return node_.reached_at(is_redis_tls_only() ? addresses.redis_tls : addresses.redis);
  }
  [[nodiscard]] bool is_redis_tls_only() const override {
    return node_.options.redis_listen.empty();
  }
  [[nodiscard]] base::Status serve_redis_on(port::Network& network) override {
    return redis_.serve_on(network);
  }

 private:
  const NodeContext& node_;
  RedisFrontEnd& redis_;
};

}  // namespace ostraka::node
