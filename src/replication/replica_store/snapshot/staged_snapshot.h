// The files of an incoming snapshot, and all other state that blocking jobs use to install it.
//
// Ownership: shared with the jobs, which may outlive the transfer.
// Threads: jobs of one lane, one at a time. Errors: `status` keeps the first error.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "replication/replica_store/internal/context.h"
#include "replication/replica_store/store.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::store {

struct StagedSnapshot {
  StagedSnapshot(Environment& environment, std::string above, std::string own_folder);

  void note(base::Status result);
  void write(std::size_t file, std::uint64_t offset, base::ByteView bytes);
  // Makes the folder durable.
  void seal();

  port::Engine& engine;
  port::FileSystem& files;
  std::string parent;
  std::string folder;
  std::vector<port::TableFile> tables;
  std::vector<port::FamilyRange> ranges;
  std::unique_ptr<port::WriteBatch> extra;
  std::unique_ptr<port::File> open_file;
  base::Status status;
  std::vector<model::ShardId> merged;  // closed; deleted after the installation

 private:
  [[nodiscard]] base::Status try_write(std::size_t file, std::uint64_t offset,
                                       base::ByteView bytes);
};

// Runs in the background, after the jobs that still use the files.
void remove_files(Context& context, std::shared_ptr<StagedSnapshot> snapshot);

}  // namespace ostraka::store
