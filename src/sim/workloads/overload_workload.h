// Workload `flood`: open-loop clients send at a fixed rate, with a spike above the cluster's
// capacity.
//
// Each client overwrites its own key with increasing numbers, so the final value must be the
// highest acknowledged number. A higher value means that a rejected write was applied; a lower
// value means a lost write. Every reply, including a rejection, must arrive within a bound. During
// the spike some writes must be rejected and enough must succeed. After a recovery time, no write
// may be rejected or slow. Threads: one.
#pragma once

#include "sim/workloads/client_workload.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct OverloadOptions {
  std::uint32_t clients = 30;  // client i uses node i modulo the node count
  std::int64_t value_bytes = 100;
  std::int64_t rate = 1000;  // total writes per second outside the spike
  std::int64_t spike_rate = 10'000;
  std::int64_t start_ms = 2000;       // when the clients start
  std::int64_t spike_ms = 4000;       // start of the spike
  std::int64_t until_ms = 8000;       // end of the spike
  std::int64_t wait_ms = 1000;        // latency bound for every reply
  std::uint64_t done_min = 1;         // minimum successful writes during the spike
  std::int64_t back_ms = 10'000;      // recovery time after the spike
  std::int64_t stable_wait_ms = 100;  // latency bound before the spike and after recovery
};

class OverloadWorkload final : public ClientWorkload {
 public:
  OverloadWorkload(World& world, OverloadOptions options);
  void start() override;
  void read_final_state() override;
  [[nodiscard]] std::string judge() override { return verdict_; }

 private:
  struct Lane {
    std::unique_ptr<Client> client;
    std::string key;
    std::uint64_t sent = 0;  // writes sent so far
    std::uint64_t acknowledged = 0;
    bool unknown = false;  // some write has an unknown outcome
  };

  void tick();
  void write(Lane& lane);
  void on_reply(Lane& lane, std::uint64_t number, base::Instant sent, const Reply& reply);
  void check_spike();
  void check_value(const Lane& lane, const Reply& reply);

  OverloadOptions options_;
  std::vector<Lane> lanes_;
  base::Instant spike_from_;
  base::Instant spike_until_;
  std::int64_t due_ = 0;  // thousandths of writes
  std::size_t next_lane_ = 0;
  std::uint64_t spike_ok_ = 0;
  std::uint64_t spike_busy_ = 0;
  std::string verdict_;
};

}  // namespace ostraka::sim::internal
