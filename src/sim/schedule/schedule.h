// Runs the steps of an exact schedule in order. The grammar is in step.h.
//
// In an exact run (seed 1, no planted bug), a condition that stays false fails the run with
// "schedule not reached". With jitter or a planted bug, the rest of the schedule is skipped
// instead. A failed `demand` fails any run. When the schedule ends, all held messages are released.
// Marks: schedule_reached, schedule_passed_over. Threads: one, on the world's events. Ownership:
// the constructor's arguments outlive this object.
#pragma once

#include "base/prng.h"
#include "base/result.h"
#include "sim/schedule/step.h"
#include "sim/workloads/workload.h"
#include "sim/world.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::sim {

struct ScheduleOptions {
  bool exact = true;
  bool jitter = false;  // varies `wait` by up to half and delays some steps
  std::uint64_t seed = 1;
  const protocol::EngineProbe* engine = nullptr;  // required, to interpret terms
};

class Schedule {
 public:
  Schedule(World& world, const std::vector<Step>& steps,
           const std::vector<std::unique_ptr<Workload>>& workloads, ScheduleOptions options);
  void start();
  // Runs no further steps.
  void finish();
  // Set if a step is invalid, for example because it names an unknown fault or client.
  [[nodiscard]] const std::optional<base::Error>& error() const { return error_; }
  // Elections won while an `elect` step waited for its leader.
  [[nodiscard]] std::uint64_t elections_asked_for() const { return elections_asked_for_; }

 private:
  enum class Outcome : std::uint8_t { done, again, failed };

  void run_at(base::Instant at);
  void run();
  Outcome perform(const Step& step);
  void carry_out_plain(const Step& step);
  Outcome start_campaign(const Step& step);
  void ask_to_lead(const Step& step, model::NodeId known);
  [[nodiscard]] model::NodeId newest_log() const;
  Outcome await(const Step& step);
  Outcome wait(const Step& step);
  void give_up(const Step& step);
  void end(const char* mark);
  [[nodiscard]] std::string cluster_info() const;
  void wake_senders();
  void set_quiet(const Step& step);
  using OnChanged = std::function<void(const base::Status&)>;
  [[nodiscard]] OnChanged next_change();
  void change(const Step& step);
  void transfer(const Step& step);
  void order(const Step& step);
  base::Duration pause_after();

  [[nodiscard]] bool holds(const Condition& condition) const;
  [[nodiscard]] bool somebody_is(protocol::Role role) const;
  [[nodiscard]] bool compares(const Condition& condition) const;
  [[nodiscard]] std::int64_t value_of(const Operand& operand) const;
  [[nodiscard]] OrderState order_state(std::size_t client) const;
  [[nodiscard]] replica::Replica* replica(model::NodeId node) const;
  [[nodiscard]] store::Store* store(model::NodeId node) const;
  [[nodiscard]] std::string name_of(model::NodeId node) const;

  World& world_;
  const std::vector<Step>& steps_;
  const std::vector<std::unique_ptr<Workload>>& workloads_;
  ScheduleOptions options_;
  base::Prng prng_;
  MessageControl& control_;
  std::map<std::string, std::int64_t> notes_;
  std::size_t next_ = 0;
  base::Instant check_at_;
  std::optional<base::Instant> step_began_;
  std::optional<base::Instant> asked_to_campaign_;
  bool searches_ = false;                          // it joined a search, or has a leader
  std::optional<std::uint64_t> elections_before_;  // count at the start of `elect`
  std::uint64_t elections_asked_for_ = 0;
  std::optional<base::Instant> wait_until_;
  std::uint64_t changes_ = 0;
  std::optional<bool> change_refused_;  // result of the latest change or transfer
  std::optional<base::Error> error_;
  bool ended_ = false;
};

}  // namespace ostraka::sim
