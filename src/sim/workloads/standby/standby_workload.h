// Workload `standby`: a second cluster, s1 … sN, follows the scenario's cluster. It has its own
// faults, and the link between the clusters is partitioned at times.
//
// standby_load.h has the clients and their checks, and standby_operator.h the changes of role. At
// the end the standby must follow, and must equal the primary. Threads: one.
#pragma once

#include "sim/workloads/standby/lease_holder.h"
#include "sim/workloads/standby/site.h"
#include "sim/workloads/standby/standby_load.h"
#include "sim/workloads/standby/standby_operator.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct StandbyOptions {
  std::uint32_t nodes = 1;
  std::uint32_t spares = 0;
  base::Duration latency;           // between the clusters, one way
  std::vector<std::string> faults;  // kinds of random faults in the second cluster
  base::Duration fault_every;
  base::Duration cut_every;  // between faults of the link; zero: none
  StandbyLoadOptions load;
  StandbyPlan plan;  // the faults also end at `until`
};

class StandbyWorkload final : public StandbyLoad {
 public:
  // Runs the world until the further clusters have started.
  StandbyWorkload(World& world, StandbyOptions options);

  void start() override;
  bool settle() override;
  // Runs the world until the pair has settled.
  [[nodiscard]] std::string judge() override;

 private:
  [[nodiscard]] World& start_cluster(const std::string& prefix, std::uint32_t nodes,
                                     std::uint32_t spares, const std::string& etcd_keyspace);
  [[nodiscard]] World* start_lock_cluster();
  void await_operator();
  void schedule_link_fault();
  void strike_link();
  [[nodiscard]] std::string compare(ClusterContents& primary);

  const StandbyOptions settings_;
  Site first_;
  Site second_;
  StandbyOperator operator_;
  std::optional<LeaseHolder> lease_holder_;
};

}  // namespace ostraka::sim::internal
