// Finds out who made a call, from its token or its client certificate.
//
// Threads: one reactor.
#pragma once

#include "etcd/api/command.h"
#include "gateway/etcd/call/pending.h"
#include "gateway/grpc/call.h"

#include <expected>
#include <functional>

namespace ostraka::gateway::etcd_api {

using Identity = std::expected<etcd::Caller, grpc::Status>;

class Authenticator {
 public:
  using OnIdentity = std::move_only_function<void(Identity)>;

  Authenticator() = default;
  Authenticator(const Authenticator&) = delete;
  Authenticator& operator=(const Authenticator&) = delete;
  virtual ~Authenticator() = default;

  // Calls `on_identity` once, either before it returns (the handle may then be null) or later.
  // `call` is used only until it returns. A call without credentials is anonymous, not an error.
  [[nodiscard]] virtual Pending identify(const grpc::Call& call, OnIdentity on_identity) = 0;
};

}  // namespace ostraka::gateway::etcd_api
