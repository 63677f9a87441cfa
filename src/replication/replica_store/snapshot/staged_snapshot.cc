#include "replication/replica_store/snapshot/staged_snapshot.h"

#include <utility>

namespace ostraka::store {

StagedSnapshot::StagedSnapshot(Environment& environment, std::string above, std::string own_folder)
    : engine(environment.engine),
      files(environment.files),
      parent(std::move(above)),
      folder(std::move(own_folder)) {}

void StagedSnapshot::note(base::Status result) {
  if (status.has_value()) {
    status = std::move(result);
  }
}

void StagedSnapshot::write(std::size_t file, std::uint64_t offset, base::ByteView bytes) {
  if (status.has_value()) {
    note(try_write(file, offset, bytes));
  }
}

base::Status StagedSnapshot::try_write(std::size_t file, std::uint64_t offset,
                                       base::ByteView bytes) {
  if (open_file == nullptr) {
    OSTRAKA_TRY(files.make_directory(folder));
    OSTRAKA_ASSIGN(open_file, files.open(tables[file].path, port::OpenMode::create_new));
  }
  const base::ByteView pieces[] = {bytes};
  OSTRAKA_TRY(open_file->write_at(offset, pieces));
  // Sync incrementally. One sync per table would put hundreds of megabytes ahead of the next log
  // write.
  constexpr std::uint64_t kSyncEveryBytes = std::uint64_t{1} << 20;
  const std::uint64_t end = offset + bytes.size();
  if (end == tables[file].bytes || end / kSyncEveryBytes != offset / kSyncEveryBytes) {
    OSTRAKA_TRY(open_file->sync());
  }
  if (end == tables[file].bytes) {
    open_file.reset();
  }
  return {};
}

void StagedSnapshot::seal() {
  if (status.has_value()) {
    note(files.make_directory(folder));
    note(files.sync_directory(folder));
    note(files.sync_directory(parent));
  }
}

void remove_files(Context& context, std::shared_ptr<StagedSnapshot> snapshot) {
  context.environment().executor.run_blocking(
      context.options().blocking_lane,
      [work = std::move(snapshot)] {
        work->open_file.reset();
        // Leftovers are removed at the next start anyway.
        static_cast<void>(work->files.remove_tree(work->folder));
      },
      [] {});
}

}  // namespace ostraka::store
