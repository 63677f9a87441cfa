// Copies here that hold writes which a takeover has lost (docs/design/0021-appointed.md). One after
// the other: the writes go into a file, the directory is told, and only then the copy is deleted,
// so that it is begun anew and gets a whole one. After a crash or an error all of it is done again.
//
// Threads: one reactor; the file is written through Executor::run_blocking.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "cluster/reports/shard_reports.h"
#include "model/directory.h"
#include "port/executor.h"
#include "port/file_system.h"
#include "port/log_store.h"
#include "store/store.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::cluster {

class DivergedReplicas {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    port::LogStore& wal;
    port::FileSystem& files;
    DirectoryAccess& directory;
    Log& log;
    model::NodeId self;
    const ShardReports& reports;
  };

  DivergedReplicas(const Parts& parts, std::function<void()> on_deleted);

  void check_shards(const std::vector<model::ShardId>& shards);
  // Since the start.
  [[nodiscard]] std::uint64_t lost_writes() const { return lost_writes_; }
  void stop() { work_.reset(); }

 private:
  struct Work;
  // Calls back unless the work has ended meanwhile.
  template <typename Then>
  [[nodiscard]] auto while_working(Then then);

  [[nodiscard]] bool has_other_primary(model::ShardId shard) const;
  void read_on();
  void write(std::string lines);
  void report();
  void finish();
  void give_up(const base::Error& error);

  Parts parts_;
  std::function<void()> on_deleted_;
  std::shared_ptr<Work> work_;  // callbacks hold it weakly
  base::Instant retry_at_;
  std::uint64_t lost_writes_ = 0;
};

}  // namespace ostraka::cluster
