#include "cli/migrate/etcd/etcd_source.h"

#include "codec/etcd/auth_messages.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::migrate {
namespace {

// etcd counts the rest of the range for every page, so small pages make the import quadratic. It
// also builds each page in memory, so the number of keys follows the size of the previous page.
constexpr std::int64_t kPageKeysMax = 10'000;
constexpr std::int64_t kPageBytes = std::int64_t{4} << 20;

}  // namespace

base::Result<etcd::RangeResponse> EtcdSource::count(std::int64_t revision) {
  const etcd::RangeRequest all{.key = std::string(kZeroByte),
                               .range_end = std::string(kZeroByte),
                               .revision = revision,
                               .count_only = true};
  OSTRAKA_ASSIGN(auto counted, gateway_.call<etcd::RangeResponse>("kv/range", all));
  if (counted.header.revision < 1 || counted.header.revision == INT64_MAX || counted.count < 0) {
    return gateway_.fail(base::ErrorCode::malformed, "its revision or its count is not valid");
  }
  return counted;
}

base::Status EtcdSource::open() {
  OSTRAKA_TRY(gateway_.log_in());
  OSTRAKA_ASSIGN(const etcd::RangeResponse counted, count(0));
  revision_ = counted.header.revision;
  key_count_ = static_cast<std::uint64_t>(counted.count);
  return {};
}

base::Result<std::uint64_t> EtcdSource::count_keys(std::int64_t revision) {
  OSTRAKA_ASSIGN(const etcd::RangeResponse counted, count(revision));
  return static_cast<std::uint64_t>(counted.count);
}

base::Result<etcd::ResponseHeader> EtcdSource::current_header() {
  const etcd::RangeRequest one{.key = std::string(kZeroByte), .count_only = true};
  OSTRAKA_ASSIGN(const auto response, gateway_.call<etcd::RangeResponse>("kv/range", one));
  return response.header;
}

base::Result<std::set<std::int64_t>> EtcdSource::list_leases() {
  OSTRAKA_ASSIGN(const auto listed,
                 gateway_.call<etcd::LeaseLeasesResponse>("lease/leases", etcd::Empty()));
  std::set<std::int64_t> ids;
  for (const etcd::LeaseStatus& lease : listed.leases) {
    ids.insert(lease.id);
  }
  return ids;
}

base::Result<etcd::LeaseTtls> EtcdSource::read_leases(const std::set<std::int64_t>& ids) {
  etcd::LeaseTtls leases;
  for (const std::int64_t id : ids) {
    OSTRAKA_ASSIGN(const auto lease,
                   gateway_.call<etcd::LeaseTimeToLiveResponse>(
                       "lease/timetolive", etcd::LeaseTimeToLiveRequest{.id = id}));
    if (lease.granted_ttl > 0) {
      leases[id] = lease.granted_ttl;
    }
  }
  return leases;
}

bool EtcdSource::has_users() {
  const auto users = gateway_.call<etcd::AuthUserListResponse>("auth/user/list", etcd::Empty());
  return gateway_.is_logged_in() || (users.has_value() && !users->users.empty());
}

base::Result<etcd::UsersAndRoles> EtcdSource::read_users_and_roles() {
  etcd::UsersAndRoles all;
  OSTRAKA_ASSIGN(const auto users,
                 gateway_.call<etcd::AuthUserListResponse>("auth/user/list", etcd::Empty()));
  for (const std::string& name : users.users) {
    OSTRAKA_ASSIGN(auto user, gateway_.call<etcd::AuthUserGetResponse>(
                                  "auth/user/get", etcd::AuthUserGetRequest{.name = name}));
    all.users.push_back({.name = name, .roles = std::move(user.roles)});
  }
  OSTRAKA_ASSIGN(const auto roles,
                 gateway_.call<etcd::AuthRoleListResponse>("auth/role/list", etcd::Empty()));
  for (const std::string& name : roles.roles) {
    OSTRAKA_ASSIGN(auto role, gateway_.call<etcd::AuthRoleGetResponse>(
                                  "auth/role/get", etcd::AuthRoleGetRequest{.role = name}));
    all.roles.push_back({.name = name, .key_permission = std::move(role.perm)});
  }
  // etcd 3.4 lacks this call, but only issues a token while authentication is enabled.
  const auto status = gateway_.call<etcd::AuthStatusResponse>("auth/status", etcd::Empty());
  all.is_enabled = status.has_value() ? status->enabled : gateway_.is_logged_in();
  return all;
}

base::Result<etcd::RangeResponse> EtcdSource::read_page() {
  for (;;) {
    const etcd::RangeRequest request{.key = next_key_,
                                     .range_end = std::string(kZeroByte),
                                     .limit = page_keys_,
                                     .revision = revision_};
    auto page = gateway_.call<etcd::RangeResponse>("kv/range", request);
    if (page.has_value() || page.error().code != base::ErrorCode::too_large || page_keys_ == 1) {
      return page;
    }
    page_keys_ = std::max<std::int64_t>(page_keys_ / 10, 1);
  }
}

base::Result<bool> EtcdSource::next(std::vector<etcd::KeyValue>& kvs) {
  OSTRAKA_ASSIGN(etcd::RangeResponse page, read_page());
  std::int64_t bytes = 1;
  for (const etcd::KeyValue& kv : page.kvs) {
    if (kv.key < next_key_ || kv.mod_revision > revision_) {
      return gateway_.fail(base::ErrorCode::malformed, "it returned a key that was not requested");
    }
    next_key_ = kv.key + '\0';
    bytes += std::ssize(kv.key) + std::ssize(kv.value);
  }
  page_keys_ = std::clamp<std::int64_t>(std::ssize(page.kvs) * kPageBytes / bytes, 1,
                                        std::min(4 * page_keys_, kPageKeysMax));
  given_keys_ += page.kvs.size();
  const bool has_more = page.more && !page.kvs.empty() && given_keys_ <= key_count_;
  if (!has_more && given_keys_ != key_count_) {
    return gateway_.fail(
        base::ErrorCode::malformed,
        fmt::format("it counted {} keys and returned {}", key_count_, given_keys_));
  }
  kvs = std::move(page.kvs);
  return has_more;
}

}  // namespace ostraka::migrate
