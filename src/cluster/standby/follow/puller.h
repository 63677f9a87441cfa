// Pulls the primary's changes into a bounded queue. The next pull is sent when a reply arrives, so
// the round trip overlaps with applying. After an error it pauses and pulls again.
//
// Threads: one reactor. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/link/link.h"
#include "cluster/standby/progress.h"
#include "cluster/standby/source/messages.h"
#include "port/executor.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"
#include "routing/changes/merged_row.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>

namespace ostraka::standby {

// Above the time in which the source answers.
inline constexpr base::Duration kDataCallDeadline = base::Duration::seconds(5);

// What to pull for this record. Empty while a part still needs its copy, because Progress::applied
// must not pass the timestamp of that copy.
[[nodiscard]] changes::KeyspaceStarts pulled_parts(const Progress& progress);

// The next thing to do with the queue.
struct QueueHead {
  enum class Kind : std::uint8_t {
    wait,   // the first timestamp has not arrived completely
    apply,  // one transaction takes the first `segments`, which may be none, up to `timestamp`
    stage,  // `timestamp` must be applied in steps
  };
  Kind kind = Kind::wait;
  codec::Timestamp timestamp = 0;
  std::size_t segments = 0;
  std::size_t changes = 0;
};
// All timestamps up to `finished` have arrived. A transaction gets at most `changes_max` changes,
// unless its only timestamp has more.
[[nodiscard]] QueueHead head_of(const std::deque<Segment>& queue, codec::Timestamp finished,
                                std::size_t changes_max);

class Puller {
 public:
  struct Listener {
    // With the size of the reply. Neither callback may destroy or hurry the puller.
    std::function<void(Catalog catalog, std::string holdup, std::size_t bytes)> on_reply;
    std::function<void(const base::Error&)> on_error;
    std::function<bool()> wants_settings = [] { return false; };  // and consumer groups
    std::function<bool()> wants_parameters = [] { return false; };
  };

  // Pulls pulled_parts(progress) after Progress::applied; without parts, one catalog. It starts
  // as after hurry_to(wanted), because the follower waits for the first catalog. `progress` is the
  // store's record, and must outlive the puller.
  Puller(port::Executor& executor, link::Link& link, const Progress& progress, Listener listener,
         codec::Timestamp wanted);

  [[nodiscard]] const changes::KeyspaceStarts& parts() const { return request_.parts; }
  [[nodiscard]] const std::deque<Segment>& queue() const { return queue_; }
  [[nodiscard]] codec::Timestamp finished() const { return request_.after.finished_timestamp(); }
  // Progress::applied must reach this timestamp, even if no change comes with it. Storing any later
  // timestamp would keep an idle pair writing.
  [[nodiscard]] codec::Timestamp significant() const;
  // No write that preceded this puller is later. Nothing until the primary has reported that.
  [[nodiscard]] std::optional<codec::Timestamp> backlog_end() const { return backlog_end_; }
  // Of the latest reply.
  [[nodiscard]] const std::optional<SourceGroups>& groups() const { return groups_; }

  // Abandons the pull in flight. The next pull ends as soon as it has reached `timestamp`.
  void hurry_to(codec::Timestamp timestamp);
  void pop_front();
  // Removes the changes up to `timestamp`, which are applied. Returns the time before which all
  // acknowledged writes of the primary are now applied, if a reply has told a later one.
  [[nodiscard]] std::optional<base::Instant> consume(codec::Timestamp timestamp);

 private:
  // A reply's position, and the time of the writes that it covers.
  struct Mark {
    codec::Timestamp finished = 0;
    base::Instant complete_at;
  };

  port::Task<> keep_pulling();
  [[nodiscard]] bool is_full() const;
  [[nodiscard]] base::Status take_reply(const base::Result<std::string>& encoded,
                                        base::Instant sent_at);

  port::Executor& executor_;
  link::Link& link_;
  const Progress& progress_;
  Listener listener_;
  PullRequest request_;
  codec::Timestamp wanted_ = 0;
  bool is_hurried_ = false;
  base::Duration pause_;
  codec::Timestamp latest_event_ = 0;
  std::optional<codec::Timestamp> backlog_end_;
  std::optional<SourceGroups> groups_;
  std::optional<ClientSettings> settings_;
  std::uint64_t settings_version_ = 0;
  base::Instant asks_settings_from_;    // an older primary has refused them before
  base::Instant asks_parameters_from_;  // likewise
  std::deque<Segment> queue_;
  std::size_t queued_bytes_ = 0;
  std::size_t queued_changes_ = 0;
  std::deque<Mark> marks_;
  port::Condition dequeued_;
  port::TaskGroup tasks_{executor_};
};

// The pause before the next attempt, given the pause before the attempt that has failed.
[[nodiscard]] base::Duration next_retry_pause(base::Duration previous);

}  // namespace ostraka::standby
