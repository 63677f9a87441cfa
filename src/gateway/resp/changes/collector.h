// Collects one batch of changes for a command, and applies the command's deadlines to a reader.
//
// Threads: the server's reactor. Owned by a shared_ptr; destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "port/executor.h"
#include "routing/changes/reader.h"
#include "routing/changes/streams.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>

namespace ostraka::gateway::resp {

struct ChangeQuery {
  changes::Start start;
  changes::Limits limits = {};
  // Waits for a first change until then. Without it, the batch covers all acknowledged changes, as
  // far as the limits allow.
  std::optional<base::Instant> block_until = {};
  // If a shard holds the stream back, the changes before that point are better than an error.
  bool accepts_part = false;
};

struct Collected {
  changes::Batch batch;
  changes::Progress progress = changes::Progress::caught_up;
  changes::ChangeId position = {};  // both as in changes::Reader
  changes::ChangeId oldest_cursor = {};
};

class Collector : public std::enable_shared_from_this<Collector> {
 public:
  struct Callbacks {
    // Nothing is there, and the query blocks. May be called repeatedly.
    std::function<void()> on_blocked;
    // Errors: those of the reader; deadline_exceeded, whose context names the shard if possible.
    std::move_only_function<void(base::Result<Collected>)> done;
  };

  // Gives up when shards have kept it waiting for `patience`.
  Collector(port::Executor& executor, changes::Streams& streams, base::Duration patience);
  // One query at a time. The callbacks run in later turns.
  void collect(const changes::Keyspace& keyspace, const ChangeQuery& query, Callbacks callbacks);
  [[nodiscard]] std::size_t held_bytes() const;

 private:
  void proceed_soon();
  void proceed();
  void finish(base::Result<changes::Progress> progress);

  port::Executor& executor_;
  changes::Streams& streams_;
  const base::Duration patience_;
  std::unique_ptr<port::Timer> timer_;
  std::unique_ptr<changes::Reader> reader_;  // null between queries
  ChangeQuery query_;
  Callbacks callbacks_;
  changes::Batch batch_;
  std::optional<base::Instant> gives_up_at_;  // while shards keep it waiting
};

}  // namespace ostraka::gateway::resp
