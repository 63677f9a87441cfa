// Online backup: adds a restore point to a backup directory, or resumes an interrupted one.
//
// The backup chooses one snapshot timestamp for all shards, takes a retention lease on the MVCC
// versions at that timestamp, and reads the rows page by page. An incremental backup compares them
// with the previous restore point and stores the differences. Where a change stream names the
// changed keys, it reads only their rows (read_plan.h). Leaderless keyspaces have no snapshots;
// they are read last, from all members. See docs/design/0019.
//
// A continuous backup leaves a second lease behind, so that the next one finds every version since.
//
// Invariant: a restore point that has a manifest is finished and never changes. The manifest is
// written last, after every file that it lists is durable.
//
// Failures:
// - The tool stops or the source fails: the `unfinished` file is the last checkpoint. A run within
//   the lease time resumes there at the same timestamp; a later run starts the point again.
// - The snapshot is no longer retained, or a keyspace is created or dropped at the start: the point
//   starts again with a new timestamp, a bounded number of times.
// - A shard splits, moves or changes its leader: no effect, because a page is addressed by key.
// - A stream lacks changes: all rows of its database are read. If a resumed part had already
//   skipped rows, the point starts again.
// - The shared storage of a keyspace cannot be read: the backup fails, or on request omits that
//   keyspace and records this in the manifest.
// - The lease is not released: it expires.
//
// Threads: one; blocking. The caller holds the lock of the directory.
#pragma once

#include "codec/changes/changed_rows.h"
#include "model/lineage.h"
#include "port/file_system.h"
#include "storage/backup/manifest.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace ostraka::backup {

// Retains a keyspace's versions from timestamp `from` (0: now) for the duration of the lease.
struct RetentionHold {
  model::KeyspaceId keyspace;
  codec::Timestamp from = 0;
};

// The cluster, as seen through OSTRAKA.BACKUP. An implementation may retry during outages. The
// errors past_is_gone and not_found mean that the snapshot is no longer available.
class Source {
 public:
  Source() = default;
  Source(const Source&) = delete;
  Source& operator=(const Source&) = delete;
  virtual ~Source() = default;

  [[nodiscard]] virtual base::Result<std::string> identity() = 0;
  // Of the meta shard; empty before cluster version 6.
  [[nodiscard]] virtual base::Result<model::Lineage> lineage() { return model::Lineage(); }
  // The MVCC retention period of the meta shard (databases 0 to 15).
  [[nodiscard]] virtual base::Result<std::uint64_t> meta_shard_history_ms() = 0;
  // The keyspaces as of a timestamp; 0 means now.
  [[nodiscard]] virtual base::Result<std::vector<model::KeyspaceRecord>> keyspaces(
      codec::Timestamp timestamp) = 0;
  // Returns an entry for each keyspace. The versions are retained for a few seconds only.
  [[nodiscard]] virtual base::Result<std::vector<codec::SnapshotTimestamp>> choose_timestamps(
      std::span<const RetentionHold> holds) = 0;
  // Starts or renews the retention lease of the restore point with this timestamp.
  [[nodiscard]] virtual base::Result<std::vector<codec::SnapshotTimestamp>> renew(
      codec::Timestamp timestamp, std::span<const RetentionHold> holds) = 0;
  // Ends the lease. If that fails, the lease expires.
  virtual void release_holds(codec::Timestamp timestamp, std::span<const RetentionHold> holds) = 0;
  // Replaces the lease that retains history for this directory's next restore point. It lasts for
  // CreateOptions::continuous_ms.
  [[nodiscard]] virtual base::Status retain_for_next(std::span<const RetentionHold> /*holds*/) {
    return base::fail(base::ErrorCode::unsupported, "this source has no continuous backups");
  }
  // The next page of the part's rows, in the format of codec::read_mvcc_rows(). `selection` is
  // an encoded codec::RowSelection, or empty for all rows.
  [[nodiscard]] virtual base::Result<std::string> rows(const Part& part, codec::Timestamp timestamp,
                                                       const Checkpoint& place,
                                                       const std::string& selection) = 0;
  // A page in the format of codec::read_changed_keys(). Fails with `unsupported` and a reason if
  // the cluster does not offer this request.
  [[nodiscard]] virtual base::Result<std::string> changed_keys(
      const codec::ChangedKeysStep& step) = 0;
  // The next page of a leaderless part, in the format of codec::read_merged_key_rows().
  [[nodiscard]] virtual base::Result<std::string> gather(const Part& part,
                                                         const Checkpoint& place) = 0;
};

// Receives progress reports and controls the pace of a backup.
class ProgressListener {
 public:
  ProgressListener() = default;
  ProgressListener(const ProgressListener&) = delete;
  ProgressListener& operator=(const ProgressListener&) = delete;
  virtual ~ProgressListener() = default;

  [[nodiscard]] virtual std::int64_t now_ms() = 0;
  // A status line for the user.
  virtual void report(const std::string& line) = 0;
  // Tells the user how an incremental backup reads some databases, and why.
  virtual void report_method(const std::string& line) = 0;
  // Called after each page, with its size. May sleep to limit the rate.
  virtual void on_rows(const Manifest& point, std::size_t bytes) = 0;
  // Called before a retry.
  virtual void pause() = 0;
};

struct CreateOptions {
  bool is_full = false;       // a full backup instead of an incremental backup
  bool compares_all = false;  // ignores change streams
  // For the changed keys of one part. Beyond it, all rows are read.
  std::size_t changes_memory_bytes = std::size_t{512} << 20;
  // Uncompressed size of a file, and the amount read from the cluster between two checkpoints.
  std::uint64_t file_bytes = std::uint64_t{64} << 20;
  std::int64_t lease_ms = 600'000;  // must equal the lease that the source requests
  std::int64_t full_every_ms = 0;   // a full backup if the chain's is older; 0: no such rule
  // The cluster retains all versions for this long, so that the next point covers the whole
  // interval in between. 0: only keyspaces with a history policy have old versions.
  std::int64_t continuous_ms = 0;
  std::vector<std::string> keyspaces = {};  // the names of the only keyspaces; empty: everything
  // Keeps the files of an interrupted attempt until the point is finished. An object store needs
  // this, because a writer that has lost the lock may still delete.
  bool defers_removal = false;
  // Creates a full backup instead of failing if the earlier points are damaged.
  bool replaces_damaged_chain = false;
  bool skips_unreadable = false;  // see Omission
};

// Errors: identity_mismatch (the directory holds another cluster or other keyspaces), corruption
// (of the chain that the new point builds on), and errors of the source and the file system.
[[nodiscard]] base::Result<Manifest> create(port::FileSystem& files, Source& source,
                                            ProgressListener& watcher,
                                            const CreateOptions& options);

}  // namespace ostraka::backup
