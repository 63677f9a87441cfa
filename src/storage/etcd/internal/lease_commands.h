// The commands of the Lease service, and expiry. Threads: that of the rows.
#pragma once

#include "base/result.h"
#include "codec/etcd/messages.h"
#include "storage/etcd/internal/context.h"

namespace ostraka::etcd {

[[nodiscard]] base::Result<LeaseGrantResponse> grant_lease(Context& context,
                                                           const LeaseGrantRequest& request);
[[nodiscard]] base::Result<LeaseRevokeResponse> revoke_lease(Context& context,
                                                             const LeaseRevokeRequest& request);
// A lease that no tick has ended yet is renewed even after its deadline: its keys still exist, so
// no client can have seen it expire.
[[nodiscard]] base::Result<LeaseKeepAliveResponse> renew_lease(
    Context& context, const LeaseKeepAliveRequest& request);
[[nodiscard]] base::Result<LeaseTimeToLiveResponse> describe_lease(
    Context& context, const LeaseTimeToLiveRequest& request);

// Ends as many expired leases as one tick may. The deadlines are read during apply, so a tick that
// a former leader proposed cannot end a lease that was renewed since.
[[nodiscard]] base::Status expire_leases(Context& context);

}  // namespace ostraka::etcd
