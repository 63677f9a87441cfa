// The requests under /admin/standby, and the control requests of the paired cluster.
//
// Threads: one reactor. They run only on the leader of the meta shard.
#pragma once

#include "cluster/admin/api/request_context.h"
#include "cluster/standby/service.h"

#include <string>

namespace ostraka::admin {

// `what` is the HTTP path after "/admin/".
[[nodiscard]] inline bool is_standby_request(const std::string& what) {
  return what == "standby" || what.starts_with("standby/");
}
void handle_standby_request(standby::Service& service, const std::string& what,
                            const std::string& body, OnReply on_reply);

}  // namespace ostraka::admin
