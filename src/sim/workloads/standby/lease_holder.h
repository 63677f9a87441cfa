// Holds an etcd lease at whichever cluster of a pair is the primary, and checks I-E3 across
// promotions: the lease has at least the time that its last renewal promised. Only an asynchronous
// standby may lack the lease entirely.
//
// Threads: one. Ownership: the operator and the flag outlive it.
#pragma once

#include "base/time.h"
#include "sim/workloads/etcd/etcd_client.h"
#include "sim/workloads/standby/standby_operator.h"

#include <cstdint>
#include <string>

namespace ostraka::sim::internal {

class LeaseHolder {
 public:
  // Revokes its lease once `is_stopped` is set.
  LeaseHolder(StandbyOperator& pair, const bool& is_stopped, std::uint64_t seed);

 private:
  using OnBody = void (LeaseHolder::*)(base::ByteView);

  void continue_later();
  void call(const std::string& method, std::string request, OnBody on_body);
  void on_time_to_live(base::ByteView body);
  void on_renewed(base::ByteView body);
  void check_remaining(std::int64_t seconds);

  StandbyOperator& pair_;
  const bool& is_stopped_;
  World& world_;
  EtcdClient first_;
  EtcdClient second_;
  const Site* asked_ = nullptr;
  base::Instant asked_at_;
  const Site* promised_by_ = nullptr;
  base::Instant promised_until_;
  bool was_synchronous_ = false;  // at the promise
};

}  // namespace ostraka::sim::internal
