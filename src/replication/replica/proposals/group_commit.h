// Group commit across the shards of a node. Their batches are proposed in the same turn, so they
// share one log write here, one packet to each peer, and one log write there.
//
// The rule is that of a single shard (proposal_queue.h), applied to the sums over all shards:
// batches wait while more commands are in flight than are waiting, for at most
// Options::batch_delay_max. Nothing waits while only a few commands are in flight, or while only
// one shard is in use. See docs/design/0041.
//
// Only the time of a proposal is decided here, never its order or its outcome.
// Threads: one reactor. The group outlives its members.
#pragma once

#include "base/time.h"
#include "port/executor.h"
#include "replication/replica/options.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

namespace ostraka::replica {

class GroupCommit {
 public:
  enum class Release : std::uint8_t {
    unloaded,  // the shard applies its own rule
    together,  // the shard must propose now, with the other shards
  };

  // One shard's part in the group. Destruction withdraws it without a callback.
  class Member {
   public:
    // `on_release` is called at the end of a turn, once for each waiting batch.
    Member(GroupCommit& group, std::move_only_function<void(Release)> on_release);
    ~Member();
    Member(const Member&) = delete;
    Member& operator=(const Member&) = delete;

    // Adds commands to the shard's waiting batch.
    void add(std::uint64_t commands, std::size_t bytes);
    // The batch was proposed or rejected without a release.
    void withdraw();
    [[nodiscard]] bool is_waiting() const { return commands_ != 0; }
    void on_proposed(std::uint64_t commands);
    // At most this many of the shard's commands are still in flight.
    void limit_in_flight(std::uint64_t commands);

   private:
    friend class GroupCommit;
    [[nodiscard]] std::uint64_t in_flight() const {
      return epoch_ == group_.epoch_ ? in_flight_ : 0;
    }

    GroupCommit& group_;
    std::move_only_function<void(Release)> on_release_;
    std::uint64_t commands_ = 0;  // waiting
    std::size_t bytes_ = 0;
    std::size_t position_ = 0;  // in waiting_, while commands wait
    std::uint64_t in_flight_ = 0;
    std::uint64_t epoch_ = 0;  // of in_flight_
  };

  GroupCommit(port::Executor& executor, const Options& options);
  ~GroupCommit() { *alive_ = false; }
  GroupCommit(const GroupCommit&) = delete;
  GroupCommit& operator=(const GroupCommit&) = delete;

  // Several shards have recently had many commands in flight. Further packets and log writes will
  // then follow soon, so work that no commit needs can wait for them.
  [[nodiscard]] bool is_loaded(base::Instant now) const { return now < loaded_until_; }

 private:
  void decide_at_end_of_turn();
  void decide();
  void on_timeout();
  void release(Release how);

  port::Executor& executor_;
  const base::Duration delay_max_;
  const std::size_t bytes_max_;
  std::vector<Member*> waiting_;  // in order of arrival; null: withdrawn
  std::size_t waiting_shards_ = 0;
  std::uint64_t waiting_commands_ = 0;
  std::size_t waiting_bytes_ = 0;
  std::uint64_t in_flight_ = 0;
  std::uint64_t epoch_ = 0;  // commands proposed in earlier epochs do not count as in flight
  bool is_scheduled_ = false;
  bool is_delaying_ = false;  // the timer is armed
  bool is_overdue_ = false;
  base::Instant loaded_until_;
  std::unique_ptr<port::Timer> timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::replica
