// Administrative requests about users and revoked certificates.
//
// Threads: one reactor.
#pragma once

#include "cluster/admin/api/request_context.h"

#include <string>

namespace ostraka::admin {

// The request whose body consists of the lines of gateway/auth/user_changes.h. It has no HTTP path.
inline constexpr const char* kChangeUsers = "user/change";

class AccessRequests {
 public:
  explicit AccessRequests(RequestContext& context) : context_(context) {}

  // Each is a RequestContext::Handler.
  void list_users(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void export_users(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void change_users(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void list_revocations(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void delete_revocation(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);

 private:
  struct Change;

  void commit(base::Result<Change> changed, const cluster::ReadDirectory& now, OnReply on_reply);
  [[nodiscard]] base::Result<Change> with_users_changed(const std::string& body,
                                                        const model::Directory& directory) const;
  [[nodiscard]] base::Result<Change> without_revocation(const std::string& name,
                                                        const model::Directory& directory) const;

  RequestContext& context_;
};

}  // namespace ostraka::admin
