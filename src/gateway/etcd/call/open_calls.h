// Admits calls, and ends the waiting ones when the node drains or has no leader.
//
// A client that sends the metadata `hasleader: true` wants to go to another node rather than wait
// on one that is cut off. Threads: one reactor. This object outlives the handlers.
#pragma once

#include "base/time.h"
#include "gateway/etcd/call/context.h"
#include "gateway/grpc/call.h"
#include "port/executor.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

namespace ostraka::gateway::etcd_api {

class OpenCalls {
 public:
  explicit OpenCalls(Context& context);
  OpenCalls(const OpenCalls&) = delete;
  OpenCalls& operator=(const OpenCalls&) = delete;
  ~OpenCalls();

  // Makes the method's calls subject to admission. `may_wait`: a call can stay open indefinitely.
  void guard(grpc::Method& method, bool may_wait);
  void drain();

 private:
  class Registration;
  struct Waiting {
    grpc::Call* call = nullptr;
    bool needs_leader = false;
  };

  [[nodiscard]] std::optional<grpc::Status> refusal(const grpc::Call& call, bool needs_leader);
  [[nodiscard]] bool is_long_without_leader();
  void check_leader_later();
  void check_leader();

  Context& context_;
  bool is_draining_ = false;
  std::uint64_t last_id_ = 0;
  std::map<std::uint64_t, Waiting> waiting_;
  std::size_t needing_leader_ = 0;  // among waiting_
  std::optional<base::Instant> no_leader_since_;
  bool is_check_due_ = false;
  std::unique_ptr<port::Timer> timer_;  // armed while a call needs a leader, and during an outage
};

}  // namespace ostraka::gateway::etcd_api
