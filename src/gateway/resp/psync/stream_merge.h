// Merges the change streams of a replica's databases by timestamp.
//
// The order of two databases' changes within a timestamp matters only at a SWAPDB. Both streams
// have a change for it, so the first stream to reach that change waits for the other.
//
// Threads: the server's reactor. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "gateway/resp/psync/followed_databases.h"
#include "gateway/resp/psync/timestamp_writer.h"
#include "routing/changes/reader.h"
#include "routing/changes/streams.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

namespace ostraka::gateway::resp {

class StreamMerge {
 public:
  // Starts after `timestamp`. `on_progress` is called when step() may get further.
  StreamMerge(changes::Streams& streams, const FollowedDatabases& databases,
              codec::Timestamp timestamp, std::function<void()> on_progress);

  // Writes one change, or ends one timestamp. Returns false if it must wait. After an error, the
  // replica needs a new copy: those of the readers and the writer, and unsupported (a swap with a
  // database that it does not follow).
  [[nodiscard]] base::Result<bool> step(TimestampWriter& writer);
  // The writer has had all changes up to this timestamp, and has ended their transactions.
  [[nodiscard]] codec::Timestamp finished() const { return finished_; }
  [[nodiscard]] std::size_t held_bytes() const;

 private:
  struct Source {
    FollowedDatabase database;
    std::unique_ptr<changes::Reader> reader;
    changes::Batch batch = {};
    std::size_t taken = 0;

    // Null if the batch is used up.
    [[nodiscard]] const changes::Event* next() const;
  };

  // No later change of the source has an earlier timestamp.
  [[nodiscard]] codec::Timestamp earliest_of(const Source& source) const;
  // Each returns whether it has made progress.
  [[nodiscard]] base::Result<bool> write_swap(Source& source, TimestampWriter& writer);
  [[nodiscard]] base::Result<bool> refill();

  std::vector<Source> sources_;
  codec::Timestamp finished_;
  const std::function<void()> on_progress_;
};

}  // namespace ostraka::gateway::resp
