#include "storage/etcd/internal/lease_commands.h"

#include "storage/etcd/internal/key_writer.h"
#include "storage/etcd/internal/leases.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::etcd {

base::Result<LeaseGrantResponse> grant_lease(Context& context, const LeaseGrantRequest& request) {
  if (request.id == 0) {
    return context.refuse(Error::malformed, "a lease without an ID");
  }
  if (request.ttl > kLeaseTtlMax) {
    return context.refuse(Error::lease_ttl_too_large);
  }
  if (context.extension.has_ended(request.id)) {
    return context.refuse(Error::too_many_requests);  // its predecessor still has rows
  }
  Leases leases(context);
  OSTRAKA_ASSIGN(const std::optional<Lease> existing, leases.find(request.id));
  if (existing.has_value()) {
    return context.refuse(Error::lease_exists);
  }
  const std::int64_t ttl = std::max(request.ttl, kLeaseTtlMin);
  OSTRAKA_TRY(leases.start({.id = request.id, .granted_ttl = ttl, .remaining_ms = ttl * 1000}));
  return LeaseGrantResponse{.header = context.response_header(), .id = request.id, .ttl = ttl};
}

base::Result<LeaseRevokeResponse> revoke_lease(Context& context,
                                               const LeaseRevokeRequest& request) {
  KeyWriter writer(context);
  OSTRAKA_TRY(writer.revoke(request.id));
  OSTRAKA_TRY(writer.check_backlog());
  return LeaseRevokeResponse{.header = context.response_header()};
}

base::Result<LeaseKeepAliveResponse> renew_lease(Context& context,
                                                 const LeaseKeepAliveRequest& request) {
  LeaseKeepAliveResponse response{.header = context.response_header(), .id = request.id};
  Leases leases(context);
  OSTRAKA_ASSIGN(const std::optional<Lease> lease, leases.find(request.id));
  if (lease.has_value()) {
    response.ttl = lease->ttl;
    OSTRAKA_TRY(leases.start(
        {.id = lease->id, .granted_ttl = lease->ttl, .remaining_ms = lease->ttl * 1000}));
  }
  return response;
}

base::Result<LeaseTimeToLiveResponse> describe_lease(Context& context,
                                                     const LeaseTimeToLiveRequest& request) {
  LeaseTimeToLiveResponse response{
      .header = context.response_header(), .id = request.id, .ttl = -1};
  OSTRAKA_ASSIGN(const std::optional<Lease> lease, Leases(context).find(request.id));
  if (!lease.has_value()) {
    return response;
  }
  response.ttl = lease_record_of(*lease, context.header, context.extension).remaining_ms / 1000;
  response.granted_ttl = lease->ttl;
  if (request.keys && lease->key_count > 0) {
    std::uint64_t bytes = 0;
    const auto add = [&](base::ByteView key, base::ByteView row) -> base::Result<bool> {
      OSTRAKA_ASSIGN(const Record record, decode_record(row));
      if (context.extension.deletion_of(key, record) == nullptr) {
        response.keys.emplace_back(key);
        bytes += key.size();
      }
      return bytes <= context.limits.result_bytes;
    };
    OSTRAKA_TRY(Leases(context).scan_keys(request.id, {}, add));
    if (bytes > context.limits.result_bytes) {
      return context.refuse(Error::limit_exceeded,
                            "a lease lists at most " + std::to_string(context.limits.result_bytes) +
                                " bytes of keys; read them with a Range call");
    }
  }
  return response;
}

base::Status expire_leases(Context& context) {
  OSTRAKA_ASSIGN(const std::vector<std::int64_t> expired, Leases(context).take_expired());
  KeyWriter writer(context);
  for (const std::int64_t id : expired) {
    OSTRAKA_TRY(writer.revoke(id));
  }
  return {};
}

}  // namespace ostraka::etcd
