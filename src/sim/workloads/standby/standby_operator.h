// The operator of a pair of clusters. It starts the standby, and then performs a plan's operations
// one after another through the HTTP admin API. It repeats each request until the status shows its
// effect, so an operation that cannot finish is found at the end of the run.
//
// Threads: one. Ownership: the sites outlive it.
#pragma once

#include "base/prng.h"
#include "base/time.h"
#include "sim/operator.h"
#include "sim/workloads/standby/site.h"

#include <nlohmann/json_fwd.hpp>

#include <cstddef>
#include <deque>
#include <functional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct StandbyPlan {
  base::Duration start;  // of `follow`, since the start of the run
  base::Duration until;  // no operation begins after it
  // switchover, promote, sync or failover. A promotion and a failover end when the old primary
  // has become the standby.
  std::vector<std::string> operations;
  base::Duration pause_max;  // between two operations, and the length of an outage
  // If the second cluster is the primary after the operations, a further switchover follows.
  bool switches_back = false;
  bool may_stop = false;  // the scenario has an unsafe recovery, which stops the standby
};

class StandbyOperator {
 public:
  // `lock` is the cluster with the failover lock; null if the plan has no failover.
  StandbyOperator(Site& primary, Site& standby, World* lock, StandbyPlan plan);

  void start();
  void stop() { has_ended_ = true; }
  // What the operator is waiting for; empty if the standby follows and no operation is running.
  [[nodiscard]] const std::string& unfinished() const { return unfinished_; }
  [[nodiscard]] Site& primary() { return *primary_; }
  [[nodiscard]] Site& standby() { return *standby_; }
  [[nodiscard]] bool is_synchronous() const { return is_synchronous_; }
  // The keys in all files of lost writes, and in those from asynchronous mode.
  [[nodiscard]] const std::set<std::string>& saved() const { return saved_; }
  [[nodiscard]] const std::set<std::string>& excused() const { return excused_; }

 private:
  using Condition = std::function<bool(const nlohmann::json& status)>;
  // One step of an operation. It is finished when the site's status meets the condition. Until
  // then the request, if any, is repeated.
  struct Step {
    Site* site = nullptr;  // null: the step only lets `pause` pass
    std::string request = {};
    std::string body = {};
    Condition is_done = {};
    std::function<void()> then = {};
    base::Duration pause = {};  // after the step
  };

  void plan_next();
  [[nodiscard]] std::string next_operation();
  [[nodiscard]] bool must_switch_back() const;
  [[nodiscard]] bool may_stop() const;
  void plan_new_copy();
  void plan_follow(Site& site, Site& of, bool discards);
  void plan_catch_up(Site& site);
  void plan_switchover();
  void plan_sync(bool with_lock);
  void plan_promotion(bool is_automatic);
  void plan_failback(Site& old_primary, Site& new_primary);
  [[nodiscard]] base::Duration draw_pause();

  void advance(base::Duration after);
  void ask(const std::string& path, const std::string& body, Operator::OnAnswer then);
  void on_status(const Operator::Answer& answer);
  void finish_step();
  void isolate(Site& site);
  void read_lost_writes(Site& site, const nlohmann::json& report);

  Site* primary_;
  Site* standby_;
  World* lock_;
  const StandbyPlan plan_;
  World& world_;
  base::Prng prng_;
  std::deque<Step> steps_;
  std::size_t begun_ = 0;     // operations
  Site* isolated_ = nullptr;  // from the other clusters
  bool is_stopped_ = false;   // the standby
  bool has_ended_ = false;
  bool is_synchronous_ = false;
  std::int64_t term_ = 0;  // when the standby was last seen to follow
  std::string unfinished_ = "the standby has not started";
  std::string last_refusal_;
  std::set<std::string> saved_;
  std::set<std::string> excused_;
};

}  // namespace ostraka::sim::internal
