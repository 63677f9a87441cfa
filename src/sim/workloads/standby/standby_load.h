// The clients of both clusters of a pair. They read and write at their own cluster whatever its
// role is, so they meet every refusal and every change of role.
//
// A transfer moves money between two accounts, increments its client's counter and stores a unique
// receipt, in several databases. Each audit must find a total of 0, and counters that are at least
// those of earlier reads at its cluster. Other writes cover the data types and expiry; only the
// final comparison of the clusters checks those.
//
// Threads: one. Ownership: the sites outlive it.
#pragma once

#include "sim/workloads/client_workload.h"
#include "sim/workloads/standby/copy_comparison.h"
#include "sim/workloads/standby/site.h"
#include "sim/workloads/standby/site_client.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {

struct StandbyLoadOptions {
  std::vector<std::uint32_t> databases;
  std::uint32_t flushed = 0;  // a sharded database that clients also flush; 0: none
  std::uint32_t traced = 0;   // a database whose change streams are compared; 0: none
  std::int64_t think_ms_max = 0;
};

class StandbyLoad : public ClientWorkload {
 public:
  void start() override;
  [[nodiscard]] std::uint64_t writes_ok() const override { return writes_ok_; }

 protected:
  StandbyLoad(World& world, StandbyLoadOptions options);
  // Call for both sites before start().
  void add_clients(Site& site);
  // Checks the receipts against the final data. `saved` are the keys in the files of lost writes,
  // and `excused` those of them whose writes may have been acknowledged.
  [[nodiscard]] std::string check_receipts(const ClusterContents& contents,
                                           const std::set<std::string>& saved,
                                           const std::set<std::string>& excused);

 private:
  using Command = SiteClient::Command;
  using Commands = std::vector<Command>;
  using Act = void (StandbyLoad::*)(std::size_t);
  struct Lane {
    Site* site = nullptr;
    std::unique_ptr<SiteClient> client;
    Act act = nullptr;
  };
  struct Receipt {
    std::uint32_t database = 0;
    Reply reply;
  };
  // The highest counters that were read from one copy of a site's data, by lane.
  using Floors = std::map<std::size_t, std::int64_t>;

  void next(std::size_t at);
  void send(std::size_t at, Commands commands, Client::OnReply then);
  void write(std::size_t at, Commands commands, Client::OnReply then);
  void transfer(std::size_t at);
  void audit(std::size_t at);
  void check_counters(const Floors& before, const Floors& found, Floors& floors);
  void vary(std::size_t at);
  void persist_late(std::size_t at);
  void overwrite(std::size_t at);
  [[nodiscard]] Commands draw_write();
  // A command on a key whose database and shard depend on `place`.
  [[nodiscard]] Command at_place(std::size_t place, const std::string& name,
                                 std::vector<std::string> words) const;

  const StandbyLoadOptions options_;
  std::vector<Lane> lanes_;
  std::vector<std::size_t> transferring_;                           // lanes
  std::map<std::pair<std::string, std::uint64_t>, Floors> floors_;  // by first node and copy
  std::map<std::string, Receipt> receipts_;
  std::uint64_t serial_ = 0;
  std::uint64_t writes_ok_ = 0;
};

}  // namespace ostraka::sim::internal
