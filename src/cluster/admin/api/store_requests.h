// Administrative requests about the object stores of keyspaces with shared storage.
//
// Threads: one reactor.
#pragma once

#include "cluster/admin/api/request_context.h"

#include <string>

namespace ostraka::cluster {
struct StoreCheck;
}  // namespace ostraka::cluster

namespace ostraka::admin {

class StoreRequests {
 public:
  explicit StoreRequests(RequestContext& context) : context_(context) {}

  // Each is a RequestContext::Handler.
  static void list(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void add(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void alter(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void remove(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);

 private:
  [[nodiscard]] base::Result<model::ObjectStoreRecord> parse_store(
      const std::string& body, const model::StoresRecord& stores) const;
  // `now` has the changed record already.
  void check_and_write(const cluster::StoreCheck& check, cluster::ReadDirectory now,
                       OnReply on_reply);
  void write(const cluster::ReadDirectory& now, OnReply on_reply);

  RequestContext& context_;
};

}  // namespace ostraka::admin
