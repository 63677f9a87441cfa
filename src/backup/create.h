// Adds a point to a folder, or goes on with the one that was begun.
//
// Threads: one; blocking. The caller has the lock of the folder.
#pragma once

#include "backup/manifest.h"
#include "port/file_system.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace ostraka::backup {

// What a keyspace keeps from a moment on stays for the lease; 0: from now on.
struct RetentionHold {
  model::KeyspaceId keyspace;
  codec::Timestamp from = 0;
};

// The cluster, as OSTRAKA.BACKUP shows it. It bridges outages as far as it wants to; past_is_gone
// and not_found say that this moment cannot be had any more.
class Source {
 public:
  Source() = default;
  Source(const Source&) = delete;
  Source& operator=(const Source&) = delete;
  virtual ~Source() = default;

  [[nodiscard]] virtual base::Result<std::string> identity() = 0;
  // For how long databases 0 to 15 keep former values.
  [[nodiscard]] virtual base::Result<std::uint64_t> meta_shard_history_ms() = 0;
  // As of a moment; 0: now.
  [[nodiscard]] virtual base::Result<std::vector<model::KeyspaceRecord>> keyspaces(
      codec::Timestamp timestamp) = 0;
  // One for each keyspace. They are held for some seconds only.
  [[nodiscard]] virtual base::Result<std::vector<codec::SnapshotTimestamp>> choose_timestamps(
      std::span<const RetentionHold> holds) = 0;
  // The lease of the point with this moment begins, or does so anew.
  [[nodiscard]] virtual base::Result<std::vector<codec::SnapshotTimestamp>> renew(
      codec::Timestamp timestamp, std::span<const RetentionHold> holds) = 0;
  // It ends; should that fail, by itself.
  virtual void release_holds(codec::Timestamp timestamp, std::span<const RetentionHold> holds) = 0;
  // The next ones of the part, as codec::read_mvcc_rows() takes them.
  [[nodiscard]] virtual base::Result<std::string> rows(const Part& part, codec::Timestamp timestamp,
                                                       const Place& place) = 0;
  // The same of a leaderless one, as codec::read_merged_key_rows() takes them.
  [[nodiscard]] virtual base::Result<std::string> gather(const Part& part, const Place& place) = 0;
};

// Whoever waits for the backup.
class ProgressListener {
 public:
  ProgressListener() = default;
  ProgressListener(const ProgressListener&) = delete;
  ProgressListener& operator=(const ProgressListener&) = delete;
  virtual ~ProgressListener() = default;

  [[nodiscard]] virtual std::int64_t now_ms() = 0;
  // What was decided, for people.
  virtual void report(const std::string& line) = 0;
  // Behind each answer, with its bytes. May take its time: that is the pace.
  virtual void on_rows(const Manifest& point, std::size_t bytes) = 0;
  // In front of another attempt.
  virtual void pause() = 0;
};

struct CreateOptions {
  bool is_full = false;  // stands on no other point
  // Before compression. As much is read from the cluster between two places where it can go on.
  std::uint64_t file_bytes = std::uint64_t{64} << 20;
  std::int64_t lease_ms = 600'000;  // that of the source
};

// Errors: identity_mismatch (the folder is another cluster's), corruption (of what the point would
// stand on), those of the source and of the files.
[[nodiscard]] base::Result<Manifest> create(port::FileSystem& files, Source& source,
                                            ProgressListener& watcher,
                                            const CreateOptions& options);

}  // namespace ostraka::backup
