// Workload `backups`: a SequentialWriteWorkload whose readers send the requests of `ostraka backup
// create` and look for the keys among the rows. A backup must be consistent, and must survive every
// fault and admin command once its snapshot timestamp is chosen.
//
// Threads: one.
#pragma once

#include "base/bytes.h"
#include "sim/workloads/txn/sequential_write_workload.h"

#include <cstddef>
#include <string>

namespace ostraka::sim::internal {

class BackupWorkload final : public SequentialWriteWorkload {
 public:
  using SequentialWriteWorkload::SequentialWriteWorkload;

 private:
  struct Backup {
    Look look;
    std::size_t database = 0;  // index into the options' databases
    std::string position = {};
    std::string cursor = {};
    std::string last_key = {};  // last record read from the database
  };

  void fix(std::size_t at) override;
  void read_page(std::size_t at, Backup backup);
  // Returns whether the backup is complete.
  [[nodiscard]] bool add_page(Backup& backup, base::ByteView page);
  [[nodiscard]] std::string keyspace_id(std::size_t database) const;
};

}  // namespace ostraka::sim::internal
