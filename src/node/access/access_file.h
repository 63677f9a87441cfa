// The file `access` in the data directory: the newest users and certificates that this node has
// known. After a restart, the node's replica of the directory may be older until it hears a leader.
// Format: docs/formats/access.md.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/log.h"
#include "codec/cluster/access.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/task/task_group.h"

#include <optional>
#include <string>

namespace ostraka::node {

class AccessFile {
 public:
  AccessFile(port::Executor& executor, port::FileSystem& files, cluster::Log& log)
      : executor_(executor), files_(files), log_(log) {}

  // Blocks. Empty if there is no file. Errors: corruption, and those of the file system.
  [[nodiscard]] base::Result<codec::Access> read() const;
  // Writes in the background. A failed write is repeated by retry().
  void store(const codec::Access& access);
  void retry();

 private:
  port::Task<> write();

  port::Executor& executor_;
  port::FileSystem& files_;
  cluster::Log& log_;
  std::optional<std::string> unwritten_;
  bool is_failing_ = false;
  port::TaskGroup writing_{executor_};
};

}  // namespace ostraka::node
