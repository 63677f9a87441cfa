#include "node/etcd/etcd_audit.h"

#include "codec/etcd/error.h"
#include "gateway/etcd/auth/caller.h"

#include <algorithm>
#include <array>
#include <string>

namespace ostraka::node {
namespace {

bool is_etcd_admin_action(std::string_view method) {
  constexpr std::array<std::string_view, 5> kQueries{
      "Auth/AuthStatus", "Auth/UserGet", "Auth/UserList", "Auth/RoleGet", "Auth/RoleList"};
  if (method.starts_with("Auth/")) {
    return std::ranges::count(kQueries, method) == 0;
  }
  return method == "Maintenance/Snapshot" || method == "Maintenance/MoveLeader" ||
         method == "Maintenance/Defragment";
}

// Empty if the status is not a denial.
std::string_view etcd_denial_of(const gateway::grpc::Status& status) {
  if (status.code == gateway::grpc::Code::permission_denied) {
    return "role";
  }
  return status.code == gateway::grpc::Code::unauthenticated ||
                 status.message == etcd::text_of(etcd::Error::user_empty)
             ? "unauthenticated"
             : "";
}

}  // namespace

void audit_etcd_call(gateway::auth::Audit& audit, std::string_view keyspace, base::WallTime now,
                     const gateway::grpc::CallEvent& event) {
  using gateway::auth::AuditKind;
  const std::string_view method = event.path.substr(event.path.find('.') + 1);
  const bool is_ok = event.status != nullptr && event.status->code == gateway::grpc::Code::ok;
  const std::string_view denial = event.status == nullptr ? "" : etcd_denial_of(*event.status);
  const bool is_login = method == "Auth/Authenticate";
  if (is_login ? event.status == nullptr : denial.empty() && !is_etcd_admin_action(method)) {
    return;
  }
  const std::string client = event.call.peer_address();
  gateway::auth::AuditEvent line{.protocol = "etcd", .client = client, .keyspace = keyspace};
  line.outcome = is_ok ? "ok" : "failed";
  if (is_login) {
    line.kind = AuditKind::login;
    line.user = event.target;
    audit.record(line);
    return;
  }
  // The start is recorded too, because a client that cancels its call gets no status.
  if (event.status == nullptr) {
    line.outcome = "requested";
  } else if (!denial.empty()) {
    line.kind = AuditKind::denial;
    line.outcome = denial;
  }
  const std::string user =
      denial == "unauthenticated" ? "" : gateway::etcd_api::caller_of(event.call, now).user;
  line.user = user;
  line.action = method;
  line.target = event.target;
  audit.record(line);
}

}  // namespace ostraka::node
