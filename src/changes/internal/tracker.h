// Frontier tracking: finds the timestamp up to which the change log of a keyspace is complete.
//
// The tracker asks all shards for their status in rounds. The smallest resolved timestamp of a
// round is a candidate. The next round shows which ranges have rows up to the candidate, and
// publishes it as the frontier. A round closes a timestamp in the shards that lag only if some
// shard has a change beyond the candidate, so an idle keyspace costs reads and no log entries.
//
// Invariant: all rows up to View::frontier were written before the first request of the round that
// produced View::ranges. A range whose latest change is not after a cursor has nothing for it.
//
// Failures:
// - A shard does not answer: the round waits and repeats the request, and status() names the shard.
// - A shard splits or merges: each reported upper bound is asked too, so a round covers every
//   position however stale the shard map is.
// - A transaction is pending: the candidate stays before it until it is resolved.
// - The stream or the keyspace is removed: the tracker stops with error().
//
// Design: docs/design/0037. Threads: one reactor. Owned by the shared_ptrs of its readers.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "changes/internal/requests.h"
#include "changes/shards.h"
#include "changes/stream_status.h"
#include "codec/changes/change_log.h"
#include "port/executor.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::changes {

struct AnchorRange {
  std::string lower;
  std::string upper;  // exclusive; empty: the end of the keyspace
  codec::Timestamp latest_change = 0;
};

struct View {
  codec::Timestamp frontier = 0;
  codec::Timestamp complete_after = 0;  // earlier changes may be missing
  std::vector<AnchorRange> ranges = {};
};

// Is reached when the frontier covers the changes that were acknowledged before its creation.
struct Barrier {
  std::uint64_t first_round = 0;
  std::optional<codec::Timestamp> timestamp = {};  // set by that round
  bool is_reached = false;
};

class Tracker : public std::enable_shared_from_this<Tracker> {
 public:
  using Listener = std::function<void()>;

  Tracker(port::Executor& executor, Shards& shards, Keyspace keyspace);

  [[nodiscard]] port::Executor& executor() const { return executor_; }
  [[nodiscard]] Shards& shards() const { return shards_; }
  [[nodiscard]] model::KeyspaceId keyspace() const { return keyspace_.id; }
  // Nothing until two rounds have ended.
  [[nodiscard]] const std::optional<View>& view() const { return view_; }
  [[nodiscard]] const std::optional<base::Error>& error() const { return error_; }
  [[nodiscard]] std::optional<Holdup> holdup() const;
  [[nodiscard]] StreamStatus status() const;

  // For as long as it exists, the listener is called when the frontier advances, a barrier is
  // reached or the tracker fails.
  void subscribe(const std::shared_ptr<Listener>& listener);
  [[nodiscard]] std::shared_ptr<const Barrier> make_barrier();

 private:
  // The answers of a round by position; each covers at least the positions up to the next.
  using Survey = std::map<std::string, codec::ChangeLogStatus, std::less<>>;
  // What had been acknowledged when a round began.
  struct LagProbe {
    base::Instant began;
    codec::Timestamp latest_change = 0;
  };

  void begin_round();
  void ask(const std::string& position);
  [[nodiscard]] std::optional<codec::Timestamp> timestamp_to_close(base::ByteView position) const;
  void on_status(const std::string& position, const base::Result<std::string>& results);
  void end_round();
  void publish();
  [[nodiscard]] bool advance_barriers();
  [[nodiscard]] codec::Timestamp demand(bool includes_pending) const;
  void schedule_round();
  [[nodiscard]] base::Duration interval() const;
  void fail(const base::Error& error);
  void notify();

  port::Executor& executor_;
  Shards& shards_;
  Keyspace keyspace_;
  Requests requests_;
  std::unique_ptr<port::Timer> timer_;
  std::vector<std::weak_ptr<Listener>> listeners_;
  std::vector<std::weak_ptr<Barrier>> barriers_;
  std::optional<View> view_;
  std::optional<base::Error> error_;

  std::uint64_t round_ = 0;
  base::Instant round_began_;
  Survey survey_;                              // of the round in progress
  Survey last_survey_;                         // of the round before
  std::optional<codec::Timestamp> candidate_;  // resolved at every position
  codec::Timestamp wanted_ = 0;                // the frontier that readers are waiting for
  bool is_publishing_round_ = false;           // it follows its predecessor without a pause
  bool is_closing_round_ = false;
  base::Instant active_at_;  // when the frontier was last behind `wanted_`
  bool is_resting_ = false;  // between the slower polls of a quiet keyspace
  base::Instant next_closing_;
  codec::Timestamp idle_closing_ = 0;  // what this round closes in idle shards

  base::Instant caught_up_at_;
  std::optional<LagProbe> lag_probe_;
};

}  // namespace ostraka::changes
