// Administrative requests that shard or unshard databases 0 to 15. A request only changes the
// directory; cluster/migration moves the keys.
//
// Threads: one reactor.
#pragma once

#include "cluster/admin/api/request_context.h"
#include "model/directory.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::admin {

// Resolves a keyspace name or a number to one of databases 0 to 15.
[[nodiscard]] std::optional<std::uint32_t> default_database_named(const model::Directory& directory,
                                                                  const std::string& name);

class DatabaseRequests {
 public:
  explicit DatabaseRequests(RequestContext& context) : context_(context), parts_(context.parts()) {}

  // Handles keyspace/alter with a "partition" field for one of these databases.
  void place(const std::string& body, std::uint32_t database, cluster::ReadDirectory now,
             OnReply on_reply);

 private:
  // Both fill in `change` and return the reply.
  [[nodiscard]] base::Result<std::string> request_migration(const std::string& body,
                                                            std::uint32_t database,
                                                            model::Directory& directory,
                                                            cluster::DirectoryChange& change) const;
  [[nodiscard]] base::Result<std::string> request_resharding(
      const std::string& body, std::uint32_t database, model::Directory& directory,
      cluster::DirectoryChange& change) const;

  RequestContext& context_;
  const RequestContext::Parts& parts_;
};

}  // namespace ostraka::admin
