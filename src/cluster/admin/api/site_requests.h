// Administrative requests about the sites of multi-leader keyspaces.
//
// Threads: one reactor.
#pragma once

#include "cluster/admin/api/request_context.h"
#include "cluster/multi_leader/service.h"

#include <string>

namespace ostraka::admin {

class SiteRequests {
 public:
  SiteRequests(RequestContext& context, const multi_leader::Service& service)
      : context_(context), service_(service) {}

  // Each is a RequestContext::Handler.
  void show(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void add(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void remove(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);

 private:
  [[nodiscard]] std::string text_of(const model::Directory& directory) const;
  void store(const cluster::ReadDirectory& now, OnReply on_reply);

  RequestContext& context_;
  const multi_leader::Service& service_;
};

}  // namespace ostraka::admin
