#include "gateway/etcd/auth/caller.h"

#include "codec/etcd/credentials.h"

#include <string>
#include <string_view>

namespace ostraka::gateway::etcd_api {

etcd::Caller caller_of(const grpc::Call& call, base::WallTime now) {
  std::string_view token = call.metadata("token");
  if (token.empty()) {
    token = call.metadata("authorization");
  }
  if (token.empty()) {
    return {.user = std::string(call.common_name())};
  }
  if (constexpr std::string_view kScheme = "Bearer "; token.starts_with(kScheme)) {
    token.remove_prefix(kScheme.size());
  }
  return etcd::caller_of_token(token, now);
}

}  // namespace ostraka::gateway::etcd_api
