// Workload `restores`: backs up a keyspace that other workloads write, and restores an earlier time
// of it into a second keyspace, during the faults and admin commands. At the end, the second
// keyspace must equal a read of the first at that time.
//
// The requests and the conversion of rows to keys are those of `ostraka backup create` and
// `restore --at`. The rows stay in memory instead of files. Threads: one.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "platform/sim_ports/sim_disk.h"
#include "port/engine.h"
#include "sim/workloads/client_workload.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct RestoreOptions {
  std::uint32_t database = 0;     // the source
  std::uint32_t target = 0;       // an empty database
  std::int64_t pause_ms_max = 0;  // before each of the two backup timestamps
};

class RestoreWorkload final : public ClientWorkload {
 public:
  RestoreWorkload(World& world, RestoreOptions options);

  void start() override;
  bool settle() override;
  [[nodiscard]] std::string judge() override;
  [[nodiscard]] std::uint64_t writes_ok() const override { return 0; }

 private:
  using Words = std::vector<std::string>;

  void after(std::int64_t ms_max, port::Closure then);
  // Repeats the command until it succeeds.
  void insist(Words words, Client::OnReply then);
  void choose_timestamp();
  void read_page(base::ByteView position, base::ByteView cursor);
  [[nodiscard]] base::Status add_page(base::ByteView page);
  [[nodiscard]] base::Status convert_rows();
  void load_next_key();
  [[nodiscard]] std::string difference();

  const RestoreOptions options_;
  Client client_;
  model::ShardBounds source_;
  sim_ports::SimDisk disk_;
  std::unique_ptr<port::FileSystem> files_ = disk_.open_process();
  std::unique_ptr<port::Engine> rows_;
  codec::Timestamp oldest_ = 0;  // the backup has all versions from here to `newest_`
  codec::Timestamp newest_ = 0;
  std::int64_t restored_ms_ = 0;
  std::vector<Words> unloaded_;  // a RESTORE command for each key
  std::string last_error_;
  bool is_loaded_ = false;
};

}  // namespace ostraka::sim::internal
