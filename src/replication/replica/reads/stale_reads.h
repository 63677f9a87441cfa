// Bounded-staleness reads on any replica.
//
// The replica stamps a request with its own monotonic time and asks the leader for its commit
// index, confirmed after receipt. Once that index is applied here, the state is no staler than now
// - stamp, with both times from the local clock. One request serves all waiting reads. It is
// repeated while they wait, and the reply to any repetition counts, because a round trip may be
// longer than the retry interval. A read never silently gets older data: it times out with
// too_stale.
// Threads: the shard's reactor.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replication/replica/driver/driver.h"
#include "replication/replica/options.h"
#include "replication/replica/reads/read_index_frame.h"
#include "replication/replica/reads/reads.h"
#include "replication/replica/replica.h"
#include "storage/kv/state_machine.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::replica {

class StaleReads {
 public:
  struct Environment {
    model::ShardId shard;
    port::Executor& executor;
    Driver& driver;
    Peers& peers;
    kv::StateMachine& state_machine;
    Reads& reads;
    const Options& options;
  };
  explicit StaleReads(const Environment& environment);

  void read(Read& read);
  void on_reply(const ReadIndexReply& reply);
  // An entry was applied.
  void on_progress();
  // The leader changed; repeats the request immediately.
  void on_leader();
  bool cancel(Read& read) { return std::erase(waiting_, &read) != 0; }
  void fail_all(base::ErrorCode code);
  [[nodiscard]] bool idle() const { return waiting_.empty(); }

 private:
  struct Confirmed {
    base::Instant stamp;
    model::LogIndex index;
  };
  struct Asked {
    std::uint64_t ticket = 0;
    base::Instant stamp;
  };

  [[nodiscard]] bool is_fresh_for(const Read& read, base::Instant now) const;
  void ask();
  void refresh_ahead_of(const Read& read, base::Instant now);
  void on_timer();

  Environment env_;
  std::vector<Read*> waiting_;
  std::vector<Asked> asked_;                  // unanswered, oldest first
  std::vector<Confirmed> confirmed_;          // not yet applied, oldest first
  std::optional<base::Instant> fresh_as_of_;  // everything committed by then is applied
  base::Duration refresh_time_;  // from the last confirmed request until its index was applied
  base::Instant asked_at_;
  std::uint64_t next_ticket_ = 1;
  std::string frame_;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::replica
