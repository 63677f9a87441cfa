#include "gateway/etcd/cluster/cluster_service.h"

#include "codec/etcd/cluster_messages.h"
#include "gateway/etcd/call/task_call.h"

#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

ResponseTask serve_member_list(TaskCall* call) {
  OSTRAKA_CO_ASSIGN(const auto request, call->parse_request<etcd::MemberListRequest>());
  const ReadMode mode = request.linearizable ? ReadMode::leader : ReadMode::replica;
  OSTRAKA_CO_ASSIGN(const auto status,
                    co_await call->read_status(etcd::CommandKind::check_user, mode));
  etcd::MemberListResponse response{.header = status.header};
  for (MemberView& member : call->context().host.members()) {
    response.members.push_back({.id = member.id,
                                .name = std::move(member.name),
                                .peer_urls = std::move(member.peer_urls),
                                .client_urls = std::move(member.client_urls)});
  }
  co_return call->encode_response(std::move(response));
}

class ClusterService final : public Service {
 public:
  explicit ClusterService(Context& context) : context_(context) {}

  void add_methods(Methods& methods) override {
    methods.push_back(method<etcd::MemberListRequest, etcd::MemberListResponse>(
        "/etcdserverpb.Cluster/MemberList", "/v3/cluster/member/list",
        start<TaskCall>(context_, &serve_member_list)));
    methods.push_back(method<etcd::MemberAddRequest, etcd::MemberAddResponse>(
        "/etcdserverpb.Cluster/MemberAdd", "/v3/cluster/member/add",
        unimplemented("to add a member, start it with `ostraka server --join`")));
    methods.push_back(method<etcd::MemberRemoveRequest, etcd::MemberRemoveResponse>(
        "/etcdserverpb.Cluster/MemberRemove", "/v3/cluster/member/remove",
        unimplemented("to remove a member, use `ostraka node remove`")));
    methods.push_back(method<etcd::MemberUpdateRequest, etcd::MemberUpdateResponse>(
        "/etcdserverpb.Cluster/MemberUpdate", "/v3/cluster/member/update",
        unimplemented("a member's addresses are settings of `ostraka server`")));
    methods.push_back(method<etcd::MemberPromoteRequest, etcd::MemberPromoteResponse>(
        "/etcdserverpb.Cluster/MemberPromote", "/v3/cluster/member/promote",
        unimplemented("to promote a member, use `ostraka node promote`")));
  }

 private:
  Context& context_;
};

}  // namespace

std::unique_ptr<Service> make_cluster_service(Context& context) {
  return std::make_unique<ClusterService>(context);
}

}  // namespace ostraka::gateway::etcd_api
