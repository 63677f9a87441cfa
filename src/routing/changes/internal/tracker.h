// Frontier tracking: finds the timestamp up to which the change log of a keyspace is complete.
//
// The tracker asks all shards for their status in rounds. The smallest resolved timestamp of a
// round is a candidate. The next round shows which ranges have rows up to the candidate, and
// publishes it as the frontier. A round closes a timestamp in the shards that lag only if some
// shard has a change beyond the candidate, so an idle keyspace costs reads and no log entries.
//
// A tracker of several keyspaces finds one frontier for all of them. It asks the meta shard for all
// its keyspaces in one command.
//
// Invariant: all rows up to View::frontier were written before the first request of the round that
// produced View::ranges. A range whose latest change is not after a cursor has nothing for it.
//
// Failures:
// - A shard does not answer: the round waits and repeats the request, and status() names the shard.
// - A shard splits or merges: each reported upper bound is asked too, so a round covers every
//   position however stale the shard map is.
// - A transaction is pending: the candidate stays before it until it is resolved.
// - The database migrates: its source refuses the round, which is repeated in the target. The
//   target's changes are later than any frontier that the source has allowed.
// - The stream or the keyspace is removed: the tracker stops with error().
//
// Design: docs/design/0037. Threads: one reactor. Owned by the shared_ptrs of its readers.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/changes/change_log.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "routing/changes/earlier_logs.h"
#include "routing/changes/internal/requests.h"
#include "routing/changes/shards.h"
#include "routing/changes/stream_status.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::changes {

struct AnchorRange {
  model::KeyspaceId keyspace;   // as the tracker was given it
  model::KeyspaceId stored_in;  // differs after a migration
  std::string lower;
  std::string upper;  // exclusive; empty: the end of the keyspace
  codec::Timestamp latest_change = 0;
  codec::Timestamp complete_after = 0;  // together with the earlier logs
  codec::Timestamp starts_after = 0;    // the earlier changes are in an earlier log
};

struct View {
  codec::Timestamp frontier = 0;
  codec::Timestamp complete_after = 0;  // earlier changes may be missing
  std::vector<AnchorRange> ranges = {};
  // Closed keyspaces may have earlier changes; see Tracker::find_earlier_logs().
  bool lacks_earlier_logs = false;
};

// Is reached when the frontier covers the changes that were acknowledged before its creation.
struct Barrier {
  std::uint64_t first_round = 0;
  std::optional<codec::Timestamp> timestamp = {};  // set by that round
  // The same, but never taken from this node's clock, which is in no shard's lineage.
  codec::Timestamp cursor = 0;
  bool is_reached = false;
};

class Tracker : public std::enable_shared_from_this<Tracker> {
 public:
  using Listener = std::function<void()>;

  Tracker(port::Executor& executor, Shards& shards, const Keyspace& keyspace);
  // This tracker waits for a shard that records no changes, whatever the directory declares.
  Tracker(port::Executor& executor, Shards& shards, std::vector<model::KeyspaceId> keyspaces);

  [[nodiscard]] port::Executor& executor() const { return executor_; }
  [[nodiscard]] Shards& shards() const { return shards_; }
  [[nodiscard]] model::KeyspaceId keyspace() const { return keyspaces_.front().id; }
  // Nothing until two rounds have ended.
  [[nodiscard]] const std::optional<View>& view() const { return view_; }
  [[nodiscard]] const std::optional<base::Error>& error() const { return error_; }
  [[nodiscard]] std::optional<Holdup> holdup() const;
  [[nodiscard]] StreamStatus status() const;
  // The frontier covers the changes that were acknowledged before this time, if one is known.
  [[nodiscard]] std::optional<base::Instant> caught_up_at() const { return caught_up_at_; }

  // For as long as it exists, the listener is called when the frontier advances, a barrier is
  // reached or the tracker fails.
  void subscribe(const std::shared_ptr<Listener>& listener);
  [[nodiscard]] std::shared_ptr<const Barrier> make_barrier();
  // Raises the frontier to `timestamp`, once the clock of some shard has reached it.
  void advance_to(codec::Timestamp timestamp);
  // A later view will include the logs from before the keyspaces' migrations. They are surveyed
  // only on demand, so that a reader that has passed them does not depend on their shards.
  void find_earlier_logs();
  // Retention has trimmed them since the survey.
  void forget_earlier_logs();

 private:
  // A keyspace and a position. The first unsharded keyspace stands for all of them.
  using Place = std::pair<model::KeyspaceId, std::string>;
  // The answers of a round by position; each covers at least the positions up to the next.
  using Survey = std::map<Place, codec::ChangeLogStatus>;
  // What had been acknowledged when a round began.
  struct LagProbe {
    base::Instant began;
    codec::Timestamp latest_change = 0;
  };

  void begin_round();
  void wake();
  void ask(const Place& place);
  [[nodiscard]] std::optional<codec::Timestamp> timestamp_to_close(const Place& place) const;
  void on_status(const Place& place, const base::Result<std::string>& results);
  [[nodiscard]] std::optional<codec::ChangeLogStatus> combine_unsharded(base::ByteView results);
  [[nodiscard]] base::Status refresh_keyspaces();
  void follow_keyspaces();
  void end_round();
  void publish();
  void add_earlier_logs(View& view) const;
  port::Task<> survey_predecessors(Requests* requests);
  [[nodiscard]] std::optional<Holdup> frontier_holdup() const;
  [[nodiscard]] bool advance_barriers();
  [[nodiscard]] codec::Timestamp demand(bool includes_pending,
                                        std::optional<codec::Timestamp> if_ahead = {}) const;
  void schedule_round();
  [[nodiscard]] base::Duration interval() const;
  void fail(const base::Error& error);
  void notify();

  port::Executor& executor_;
  Shards& shards_;
  const std::vector<model::KeyspaceId> given_;
  std::vector<Keyspace> keyspaces_;  // those that hold the databases of `given_` now
  bool has_migrated_ = false;        // during the round in progress
  std::optional<std::map<model::KeyspaceId, std::vector<EarlierLog>>> earlier_logs_;  // by holder
  bool awaits_recording_ = true;
  std::map<model::KeyspaceId, codec::ChangeLogStatus> unsharded_;  // the meta shard's last answer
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
  codec::Timestamp requested_ = 0;             // by advance_to()
  bool is_publishing_round_ = false;           // it follows its predecessor without a pause
  bool is_closing_round_ = false;
  base::Instant active_at_;  // when the frontier was last behind `wanted_`
  bool is_resting_ = false;  // between the slower polls of a quiet keyspace
  base::Instant next_closing_;
  codec::Timestamp idle_closing_ = 0;  // what this round closes in idle shards

  const base::Instant created_at_;
  std::optional<base::Instant> caught_up_at_;
  std::optional<LagProbe> lag_probe_;
  std::optional<Requests> earlier_requests_;  // of that survey
  port::TaskGroup earlier_survey_{executor_};
};

}  // namespace ostraka::changes
