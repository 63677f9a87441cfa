// Reads the cells that one neighbour lacks, in order.
//
// It follows the change log. If the log does not reach back to the neighbour's position, it first
// copies all cells. The copy needs no snapshot: the log then repeats whatever changed meanwhile,
// and merging a cell twice does no harm. Threads: one reactor. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/multi_leader/host.h"
#include "cluster/multi_leader/local_keyspace.h"
#include "cluster/multi_leader/progress.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "routing/changes/merged_reader.h"
#include "routing/changes/shards.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::multi_leader {

class CellFeed {
 public:
  struct Parts {
    const Host& host;
    changes::Shards& shards;  // reads the rows of cells
    model::KeyspaceId keyspace;
    std::string neighbour;
    bool relays = true;  // false only for a planted bug
    // Called when the results of the functions below may have changed. It must not destroy the
    // feed.
    std::function<void()> on_progress;
  };

  CellFeed(Parts parts, Position start);

  // Reads ahead until a reply is full or nothing more has arrived.
  void fill();
  // The cells up to position(). They end with a whole timestamp, and so with whole transactions,
  // unless that timestamp is very large.
  [[nodiscard]] std::string take();
  [[nodiscard]] const Position& position() const { return position_; }
  [[nodiscard]] bool has_cells() const { return !ready_.empty(); }
  [[nodiscard]] bool is_full() const;
  // The writes that were acknowledged before this time are at or before position().
  [[nodiscard]] std::optional<base::Instant> complete_as_of() const;
  // The feed is useless after an error.
  [[nodiscard]] const std::optional<base::Error>& error() const { return error_; }
  // Makes position() reach the timestamp even without a change.
  void advance_to(Timestamp timestamp);

 private:
  // fill() does nothing until the step has ended. Its error becomes the feed's.
  void start_step(port::Task<base::Status> step);
  port::Task<base::Status> resume_or_begin_copy();
  port::Task<base::Status> begin_copy();
  port::Task<base::Status> begin_copy(codec::CellPage status);
  port::Task<base::Status> copy_page();
  port::Task<> close_and_pause(Timestamp log_start);
  void read_log();
  [[nodiscard]] base::Status add_row(base::ByteView cells);

  const Parts parts_;
  LocalKeyspace local_;
  std::unique_ptr<changes::MergedReader> reader_;
  Position position_;
  std::string ready_;
  std::string partial_;      // of an unfinished timestamp
  bool is_waiting_ = false;  // for a step
  std::optional<base::Error> error_;
  port::TaskGroup tasks_{parts_.host.executor};
};

}  // namespace ostraka::multi_leader
