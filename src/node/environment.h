// The ports that a node receives from its host program: the real machine or a simulated one.
//
// Threads: everything is called on the main reactor. Ownership: all of it outlives the node.
#pragma once

#include "base/result.h"
#include "cluster/log.h"
#include "cluster/process_info.h"
#include "port/engine.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/http2.h"
#include "port/interpreter.h"
#include "port/network.h"
#include "port/reactor_group.h"
#include "port/secrets.h"
#include "storage/tables/store_client.h"

#include <functional>
#include <memory>

namespace ostraka::web_console {
class BackupRunner;
}  // namespace ostraka::web_console

namespace ostraka::node {

using cluster::Log;
using cluster::LogLevel;
using cluster::ProcessInfo;
using cluster::ProcessUsage;

// Opens the storage engine in the data directory. Blocks.
using EngineFactory = std::move_only_function<base::Result<std::unique_ptr<port::Engine>>(
    port::FileSystem&, port::Executor&)>;

struct Environment {
  port::Executor& executor;
  port::Network& network;
  port::FileSystem& files;
  EngineFactory open_engine;
  ProcessInfo& process;
  Log& log;
  port::Interpreter* interpreter = nullptr;        // for client scripts; null: scripts are disabled
  port::Network* secure_network = nullptr;         // TLS for clients; null: no TLS
  port::Network* peer_network = nullptr;           // to the other nodes; null: `network`
  port::Network* redis_cluster_network = nullptr;  // for Options::redis_cluster; null: `network`
  port::Network* redis_keyspace_network = nullptr;  // likewise for Options::redis_keyspace
  port::Network* etcd_network = nullptr;            // TLS with ALPN for etcd; null: `network`
  port::Network* standby_network = nullptr;         // TLS to the paired cluster; null: `network`
  port::Network* lock_network = nullptr;            // TLS to an https failover lock; null: no TLS
  port::Http2* http2 = nullptr;                     // required if there is an etcd listener
  port::Secrets* secrets = nullptr;                 // likewise; outlives the executor
  port::ReactorGroup* reactors = nullptr;           // `executor` is its main reactor; null: alone
  port::FileSystem* audit_files = nullptr;          // the audit log's directory; null: no audit log
  web_console::BackupRunner* backups = nullptr;     // null: the console cannot create backups
  tables::OpenStore open_store = {};                // null: shared storage does not work
  [[nodiscard]] port::Network& to_peers() const {
    return peer_network == nullptr ? network : *peer_network;
  }
};

}  // namespace ostraka::node
