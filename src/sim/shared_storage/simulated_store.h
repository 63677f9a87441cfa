// The object store of a simulated cluster, its faults, and the invariants of shared storage.
//
// Threads: one. Ownership: the world owns it.
#pragma once

#include "base/time.h"
#include "model/directory.h"
#include "model/ids.h"
#include "platform/sim_ports/sim_object_store.h"
#include "sim/shared_storage/cover_check.h"
#include "storage/tables/store_client.h"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>

namespace ostraka::sim {

class World;

// Keyspaces with `storage=shared` name it with `store=cold`.
inline constexpr const char* kSimulatedStore = "cold";

class SimulatedStore {
 public:
  enum class Request : std::uint8_t { get, put, list, remove };

  explicit SimulatedStore(World& world);

  // Adds the store to the running cluster, and starts to check I-O1 and I-O4.
  void add_to_cluster();
  [[nodiscard]] tables::OpenStore opener_for(std::string machine);

  // Requests of this machine fail; of all machines if the name is empty.
  void begin_outage(const std::string& machine) { cut_off_.insert(machine); }
  void set_errors_per_thousand(std::uint64_t share) {
    objects_.faults().errors_per_thousand = share;
  }
  // The next machine that sends this request loses power after `events` more of its events. The
  // first event is the request itself.
  void crash_after(Request request, std::uint64_t events) { crash_ = {request, events}; }
  void end_faults();
  // Ends these checks, which know the machines by the node IDs of the first cluster.
  void end_checks() { is_added_ = false; }

  // I-O2: runs until the store has only the tables that the leaders refer to, or fails the run.
  void await_collection();
  [[nodiscard]] std::uint64_t bytes();

 private:
  class Connection;
  struct Crash {
    Request request = Request::put;
    std::uint64_t events = 0;
  };

  // By shard, replica and sequence number.
  using Manifests = std::set<std::tuple<model::ShardId, model::NodeId, std::uint64_t>>;

  // Returns false if the request does not reach the store.
  [[nodiscard]] bool admit(const std::string& machine, Request request, const std::string& key);
  // The object keys of the tables of all assigned replicas; empty while no node leads. Skips the
  // `known` manifests, and adds the others to them.
  [[nodiscard]] std::set<std::string> needed_objects(Manifests& known);
  void add_needed_objects(const model::ShardRecord& shard, Manifests& known,
                          std::set<std::string>& keys);
  void check_tables_exist();

  World& world_;
  sim_ports::SimObjectStore objects_;
  std::set<std::string> cut_off_;
  std::optional<Crash> crash_;
  Manifests checked_;  // since the last deletion
  // Sequence numbers of manifests: the newest, and the newest while a node was not assigned.
  std::map<model::ShardId, std::uint64_t> newest_sequences_;
  std::map<std::pair<model::ShardId, model::NodeId>, std::uint64_t> unassigned_until_;
  // A new leader lists these keyspaces again until it has applied its log.
  std::set<model::KeyspaceId> dropped_;
  CoverCheck covers_;
  bool is_changed_ = false;  // since the last check of the covers
  bool is_added_ = false;
};

}  // namespace ostraka::sim
