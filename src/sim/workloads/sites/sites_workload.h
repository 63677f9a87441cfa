// Workload `sites`: the scenario's cluster and further clusters share a multi-leader keyspace. Each
// further cluster has its own faults, and each link has its own delay and is cut at times.
//
// sites_load.h has the clients and their checks. At the end all sites must show the same data, and
// must have collected all tombstones. Threads: one.
#pragma once

#include "sim/workloads/sites/sites_load.h"
#include "sim/workloads/workload.h"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct SitesOptions {
  std::uint32_t sites = 3;
  std::uint32_t nodes = 1;  // of each further cluster
  Parameters keyspace;      // further fields of its definition, as in KeyspaceSpec
  std::string topology;
  base::Duration latency_max;       // of a link, one way
  std::vector<std::string> faults;  // kinds of random faults in the further clusters
  base::Duration fault_every;
  base::Duration cut_every;  // between faults of the links; zero: none
  base::Duration cut_max;
  base::Duration until;  // the end of the faults
  SitesLoadOptions load;
};

class SitesWorkload final : public SitesLoad {
 public:
  // Runs the world until all sites follow each other.
  SitesWorkload(World& world, SitesOptions options);

  void start() override;
  // Runs the world until the sites have settled.
  [[nodiscard]] std::string judge() override;

 private:
  void create_keyspace(std::size_t site);
  // The reply's body. Fails the run if the request is refused.
  std::string ask(World& site, const std::string& path, const std::string& body);
  // Polls until `objection` returns nothing. Returns its last result.
  std::string await(const std::function<std::string()>& objection);
  [[nodiscard]] std::string unsettled_site(bool needs_collection);
  [[nodiscard]] std::string difference();
  void schedule_link_fault();
  void schedule_wrong_clock();
  void cut_link();

  const SitesOptions settings_;
  std::vector<World*> sites_;
};

}  // namespace ostraka::sim::internal
