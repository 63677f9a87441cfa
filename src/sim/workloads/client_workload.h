// Base class for workloads whose clients pause for a think time between operations.
//
// Threads: one. Ownership: the world outlives it.
#pragma once

#include "base/prng.h"
#include "port/executor.h"
#include "sim/client.h"
#include "sim/workloads/workload.h"

#include <cstdint>
#include <string>
#include <utility>

namespace ostraka::sim::internal {

class ClientWorkload : public Workload {
 public:
  void stop() override { stopped_ = true; }
  [[nodiscard]] std::uint64_t operations_ok() const override { return ok_; }
  [[nodiscard]] std::uint64_t operations_open() const override { return open_; }

 protected:
  // `kind` is used in the key names.
  ClientWorkload(World& world, std::string kind)
      : world_(world),
        prng_(world.prng().next()),
        kind_(std::move(kind)),
        before_(world.count_workload(kind_)) {}

  // A key that no other workload of the run uses, even of the same kind.
  [[nodiscard]] std::string unique_key(const std::string& name) const {
    return (before_ == 0 ? "" : std::to_string(before_ + 1) + ".") + kind_ + name;
  }

  // Does `then` after a random time of at most `think_ms_max`, unless the workload is stopped.
  void after_think_time(Client& client, std::int64_t think_ms_max, port::Closure then) {
    if (stopped_) {
      return;
    }
    const auto think =
        base::Duration::microseconds(prng_.between(0, think_ms_max * 1000)) * world_.think_factor();
    client.executor().run_at(world_.now() + think, [this, go = std::move(then)]() mutable {
      if (!stopped_) {
        go();
      }
    });
  }

  World& world_;
  base::Prng prng_;
  std::uint64_t ok_ = 0;
  std::uint64_t open_ = 0;
  bool stopped_ = false;

 private:
  std::string kind_;
  std::uint32_t before_ = 0;  // earlier workloads of this kind in the run
};

}  // namespace ostraka::sim::internal
