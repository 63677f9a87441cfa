// Administrative requests about nodes: the list, labels and draining.
//
// Threads: one reactor.
#pragma once

#include "cluster/admin/api/request_context.h"

#include <string>

namespace ostraka::admin {

class NodeRequests {
 public:
  explicit NodeRequests(const RequestContext& context) : parts_(context.parts()) {}

  // Each is a RequestContext::Handler.
  void list_nodes(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void change_node(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);

 private:
  const RequestContext::Parts& parts_;
};

}  // namespace ostraka::admin
