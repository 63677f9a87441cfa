// The change streams that a node reads: opens readers, and shares one frontier tracker among the
// readers of a keyspace. The tracker stops with its last reader, so a stream that nobody reads
// costs nothing here.
//
// Threads: one reactor. The executor and the shards must outlive this object and its readers.
#pragma once

#include "base/time.h"
#include "port/executor.h"
#include "routing/changes/reader.h"
#include "routing/changes/shards.h"
#include "routing/changes/stream_status.h"

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <vector>

namespace ostraka::changes {

struct StreamOptions {
  std::size_t reader_bytes = std::size_t{4} << 20;  // rows that one reader reads ahead
  // Limits of the parked readers.
  std::size_t parked_max = 256;
  std::size_t parked_bytes_max = std::size_t{64} << 20;
  base::Duration parked_for = base::Duration::seconds(5);
};

class Streams {
 public:
  Streams(port::Executor& executor, Shards& shards, StreamOptions options = {});

  [[nodiscard]] Shards& shards() const { return shards_; }
  // `keyspace` comes from shards(). Its reader fails with not_found if it has no stream.
  [[nodiscard]] std::unique_ptr<Reader> open(const Keyspace& keyspace, Start start);
  // For consumers that send their cursor with each request: keeps the reader for a while, and
  // open() returns it if it continues at the requested ID. Without this, each request would restart
  // the tracker and read its timestamp from the beginning.
  void park(std::unique_ptr<Reader> reader);
  // The streams that have readers, parked ones included.
  [[nodiscard]] std::vector<StreamStatus> status() const;

 private:
  struct Parked {
    std::unique_ptr<Reader> reader;
    base::Instant until;
  };

  void evict_parked();

  port::Executor& executor_;
  Shards& shards_;
  const StreamOptions options_;
  std::map<model::KeyspaceId, std::weak_ptr<Tracker>> trackers_;
  std::deque<Parked> parked_;  // the oldest first
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::changes
