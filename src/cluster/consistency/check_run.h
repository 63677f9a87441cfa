// One consistency check of one shard, run by the node that leads the shard when the check starts.
//
// It proposes the check entry, polls every replica for its checksum, compares the checksums, and
// sends each replica its verdict. Only the proposal needs leadership. A silent replica times out,
// so a run always ends.
// Threads: one reactor. Destruction runs no callback.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/consistency/check_verdict.h"
#include "cluster/rpc/admin_service.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/executor.h"
#include "replication/replica_store/store.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::cluster {

class CheckRun {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    AdminService& admin;
    model::ShardId shard;
    std::uint64_t check = 0;
    bool requested = false;  // by an operator
  };

  // `on_done` is called once, never from within the constructor, and must not destroy the run.
  CheckRun(const Parts& parts, port::Closure on_done);

  [[nodiscard]] model::ShardId shard() const { return parts_.shard; }
  [[nodiscard]] bool requested() const { return parts_.requested; }
  [[nodiscard]] bool done() const { return phase_ == Phase::done; }
  // These require done().
  [[nodiscard]] base::Instant done_at() const { return phase_since_; }
  [[nodiscard]] const CheckVerdict& verdict() const { return verdict_; }
  [[nodiscard]] const std::vector<CheckedReplica>& replicas() const { return replicas_; }

 private:
  enum class Phase : std::uint8_t { proposing, collecting, announcing, done };
  // The state of the current phase's exchange with one replica.
  struct Exchange {
    bool in_flight = false;
    bool finished = false;
    base::Instant heard;  // time of its last useful answer
  };

  void tick();
  void propose();
  void enter(Phase phase);
  void ask(std::size_t replica);
  [[nodiscard]] std::string request_for(std::size_t replica) const;
  void on_answer(std::size_t replica, const base::Result<std::string>& answer);
  [[nodiscard]] base::Status take_checksum(std::size_t replica, const std::string& answer);
  [[nodiscard]] bool all_finished() const;

  Parts parts_;
  port::Closure on_done_;
  Phase phase_ = Phase::proposing;
  base::Instant phase_since_;
  base::Duration pause_;          // until the next poll; it grows
  model::Configuration members_;  // when the entry was proposed
  std::vector<CheckedReplica> replicas_;
  std::vector<Exchange> exchanges_;  // by replica
  CheckVerdict verdict_;
  std::unique_ptr<port::Timer> timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::cluster
