// Adds the web console to a node's HTTP server: its pages, its endpoints
// (docs/reference/http-api.md) and the origin policy for all paths.
//
// Threads: one reactor. Ownership: the server owns the console, and the parts outlive the server.
#pragma once

#include "base/result.h"
#include "cluster/admin/http_access.h"
#include "cluster/agent/shard_agent.h"
#include "cluster/web_console/backup_runner.h"
#include "gateway/http/server.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/network.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::web_console {

// What the console asks its node.
class Host {
 public:
  Host() = default;
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;
  virtual ~Host() = default;

  [[nodiscard]] virtual std::string name() const = 0;
  [[nodiscard]] virtual std::string name_of(model::NodeId node) const = 0;
  [[nodiscard]] virtual std::vector<model::NodeId> members() const = 0;
  // Of the meta shard; none if it is unknown.
  [[nodiscard]] virtual model::NodeId leader() const = 0;
  // The meta shard is open, and the node is not stopping.
  [[nodiscard]] virtual bool is_serving() const = 0;
  [[nodiscard]] virtual bool is_ready() const = 0;
  // The node's Redis address: the plaintext one if there is one.
  [[nodiscard]] virtual std::string redis_address() const = 0;
  [[nodiscard]] virtual bool is_redis_tls_only() const = 0;
  // Makes the Redis front end accept connections from `network`.
  [[nodiscard]] virtual base::Status serve_redis_on(port::Network& network) = 0;
};

struct Parts {
  port::Executor& executor;
  cluster::ShardAgent& agent;
  admin::HttpAccess access;
  BackupRunner* backups = nullptr;  // null: no backup directory is configured
};

[[nodiscard]] base::Status add_console(gateway::http::Server& server, std::unique_ptr<Host> host,
                                       const Parts& parts);

}  // namespace ostraka::web_console
