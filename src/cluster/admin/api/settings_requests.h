// Administrative requests about the cluster's settings.
//
// Threads: one reactor.
#pragma once

#include "cluster/admin/api/request_context.h"

#include <string>

namespace ostraka::admin {

class SettingsRequests {
 public:
  explicit SettingsRequests(RequestContext& context) : context_(context) {}

  // Each is a RequestContext::Handler.
  void show(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void change(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);

 private:
  [[nodiscard]] std::string text_of(const model::Directory& directory) const;

  RequestContext& context_;
};

}  // namespace ostraka::admin
