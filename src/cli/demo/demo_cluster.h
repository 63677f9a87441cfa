// The demo's cluster: real server processes of this executable on free loopback ports.
//
// Threads: call start(), kill() and stop() on the creating thread. The servers exit with that
// thread unless `keep` is set.
#pragma once

#include "base/result.h"

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::cli {

struct DemoNode {
  std::string name;
  std::string folder;
  std::string peer;
  std::string redis;
  std::string http;
  std::string etcd;
  pid_t process = -1;  // -1: not running
  bool joins = false;  // joins the running cluster instead of being an initial member
};

class DemoCluster {
 public:
  // `engine` is the name of the replication engine.
  DemoCluster(std::string executable, std::string folder, std::string engine, std::size_t nodes,
              bool keep);
  ~DemoCluster();  // stops the servers unless `keep` is set
  DemoCluster(const DemoCluster&) = delete;
  DemoCluster& operator=(const DemoCluster&) = delete;

  // Starts the node and waits for its line "ready to serve". Errors: io_error.
  [[nodiscard]] base::Status start(std::size_t index);
  // Starts an additional node that joins the running cluster.
  [[nodiscard]] base::Status join();
  // Sends SIGKILL and waits for the process to exit.
  void kill(std::size_t index);
  // Sends SIGTERM. Returns true if the process exited cleanly in time.
  bool stop(std::size_t index);
  [[nodiscard]] const std::vector<DemoNode>& nodes() const { return nodes_; }
  // The index of the leader according to any node's /status, or nodes().size() if there is none.
  [[nodiscard]] std::size_t find_leader() const;
  // Waits until every node is reachable, follows the same leader and has applied all committed
  // entries. Reports the number of healthy nodes every two seconds.
  [[nodiscard]] bool wait_until_healthy(int seconds,
                                        const std::function<void(const std::string&)>& say) const;

 private:
  [[nodiscard]] std::string member_list() const;
  // The number of healthy nodes, as the leader sees them.
  [[nodiscard]] std::size_t count_healthy() const;

  [[nodiscard]] DemoNode make_node(std::span<const std::uint16_t> ports) const;

  std::string executable_;
  std::string folder_;
  std::string engine_;
  std::vector<DemoNode> nodes_;
  bool keep_;
};

}  // namespace ostraka::cli
