// Workload `backups`: a SequentialWriteWorkload whose readers send the requests of `ostraka backup
// create` and look for the keys among the rows. Where a change stream covers the time since a
// reader's previous backup, it reads only the changed keys. A backup must be consistent, and must
// survive every fault and admin command once its snapshot timestamp is chosen.
//
// Threads: one.
#pragma once

#include "base/bytes.h"
#include "codec/changes/changed_rows.h"
#include "sim/workloads/txn/sequential_write_workload.h"

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

class BackupWorkload final : public SequentialWriteWorkload {
 public:
  using SequentialWriteWorkload::SequentialWriteWorkload;

 private:
  struct Backup {
    std::vector<std::string> keyspaces;  // the IDs at its timestamp, by database
    Look look;
    Look base;                 // the reader's previous backup; its timestamp is 0 if there is none
    std::size_t database = 0;  // index into the options' databases
    std::string position = {};
    std::string cursor = {};
    std::string last_key = {};  // last record read from the database
    // While the changed keys are listed: the timestamp after which the current pass reads.
    codec::Timestamp changes_after = 0;
    std::set<std::string> changed = {};
    std::optional<std::vector<codec::RowRange>> selected = {};  // none: all rows
  };

  void fix(std::size_t at) override;
  void read_page(std::size_t at, Backup backup);
  [[nodiscard]] Command next_request(const Backup& backup) const;
  // Returns whether the backup is complete.
  [[nodiscard]] bool add_page(Backup& backup, base::ByteView page);
  // Both return whether the current database is complete.
  [[nodiscard]] bool add_changed_keys(Backup& backup, base::ByteView page);
  [[nodiscard]] bool add_rows(Backup& backup, base::ByteView page);
  [[nodiscard]] static Backup at_database(std::vector<std::string> keyspaces, Look look, Look base,
                                          std::size_t database);

  std::map<std::size_t, Look> previous_;  // by client
};

}  // namespace ostraka::sim::internal
