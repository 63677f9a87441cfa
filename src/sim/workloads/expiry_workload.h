// Workload `expiry`: a key must not expire early, never reappears, and is gone at the end.
//
// Every SET … PX writes a new key, which any client reads after the acknowledgement (GET or PTTL).
// The checker uses true time, while log time follows a quorum's clocks within bounds. `slack_ms` is
// the allowed difference between the two. `late_ms` is how long log time may stall, without a
// leader or while slow clocks catch up.
#pragma once

#include "base/time.h"
#include "sim/workloads/client_workload.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct ExpiryOptions {
  std::uint32_t clients = 4;
  std::uint32_t database = 0;
  std::int64_t think_ms_max = 20;
  std::int64_t ttl_min_ms = 1000;
  std::int64_t ttl_max_ms = 4000;
  std::int64_t slack_ms = 600;
  std::int64_t late_ms = 4000;
};

class ExpiryWorkload final : public ClientWorkload {
 public:
  ExpiryWorkload(World& world, ExpiryOptions options);
  void start() override;
  // Reads the state of every running replica.
  [[nodiscard]] std::string judge() override;

 private:
  struct Key {
    std::string name;
    std::int64_t ttl_ms = 0;
    base::Instant set_called;
    base::Instant set_returned;
    bool acknowledged = false;
    bool seen_gone = false;
    base::Instant gone_since;  // completion time of the first read that missed the key
  };

  void next(std::size_t client);
  void write(std::size_t client);
  void read(std::size_t client, std::size_t key);
  void saw_gone(Key& key);
  void saw_present(const Key& key, base::Instant called);
  void saw_time_left(const Key& key, std::int64_t left_ms);
  void violated(const Key& key, const std::string& what);

  ExpiryOptions options_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<Key> keys_;
  std::vector<std::size_t> readable_;  // acknowledged, oldest first
  std::string verdict_;
};

}  // namespace ostraka::sim::internal
