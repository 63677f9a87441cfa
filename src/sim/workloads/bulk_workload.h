// Workload `bulk`: sequential writes of large values, which produce entries and snapshots of many
// megabytes.
//
// Every acknowledged value must be intact at the end. Optionally, a goodput must be reached without
// any failed operation. Threads: one.
#pragma once

#include "sim/workloads/client_workload.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct BulkOptions {
  std::uint32_t clients = 2;
  std::uint32_t keys = 8;  // per client
  std::int64_t value_bytes = 1 << 20;
  std::int64_t think_ms_max = 100;
  std::uint32_t node = 0;         // the node that all clients use; 0 = any
  bool spread = false;            // client i uses node i modulo the node count
  std::uint32_t get_percent = 0;  // share of operations that read a written value
  // By this time `done_min` operations must have succeeded and none failed; 0 = not checked.
  std::int64_t until_ms = 0;
  std::uint64_t done_min = 0;
};

class BulkWorkload final : public ClientWorkload {
 public:
  BulkWorkload(World& world, BulkOptions options);
  void start() override;
  void read_final_state() override;
  [[nodiscard]] std::string judge() override { return verdict_; }

 private:
  struct Key {
    std::string name;
    bool written = false;
  };
  struct Lane {
    std::unique_ptr<Client> client;
    std::vector<Key> keys;
  };
  void next(std::size_t lane);
  void operate(std::size_t lane);
  void write(std::size_t lane, std::size_t key);
  void read(std::size_t lane, std::size_t key);
  [[nodiscard]] bool is_done(const Reply& reply);
  void check_goodput();

  BulkOptions options_;
  std::vector<Lane> lanes_;
  std::string verdict_;
  std::string failed_;  // outcome of the first unsuccessful operation
};

}  // namespace ostraka::sim::internal
