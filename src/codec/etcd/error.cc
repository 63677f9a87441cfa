#include "codec/etcd/error.h"

#include "base/assert.h"

#include <algorithm>

namespace ostraka::etcd {
namespace {

// The status codes of gRPC.
constexpr std::uint8_t kCancelled = 1;
constexpr std::uint8_t kUnknown = 2;
constexpr std::uint8_t kInvalidArgument = 3;
constexpr std::uint8_t kDeadlineExceeded = 4;
constexpr std::uint8_t kNotFound = 5;
constexpr std::uint8_t kPermissionDenied = 7;
constexpr std::uint8_t kResourceExhausted = 8;
constexpr std::uint8_t kFailedPrecondition = 9;
constexpr std::uint8_t kOutOfRange = 11;
constexpr std::uint8_t kUnimplemented = 12;
constexpr std::uint8_t kUnavailable = 14;
constexpr std::uint8_t kDataLoss = 15;
constexpr std::uint8_t kUnauthenticated = 16;

struct ErrorRow {
  Error error;
  std::uint8_t code;
  std::string_view text;
};

constexpr ErrorRow kErrors[] = {
    {Error::none, 0, ""},
    {Error::key_not_provided, kInvalidArgument, "etcdserver: key is not provided"},
    {Error::key_not_found, kInvalidArgument, "etcdserver: key not found"},
    {Error::value_provided, kInvalidArgument, "etcdserver: value is provided"},
    {Error::lease_provided, kInvalidArgument, "etcdserver: lease is provided"},
    {Error::too_many_operations, kInvalidArgument,
     "etcdserver: too many operations in txn request"},
    {Error::duplicate_key, kInvalidArgument, "etcdserver: duplicate key given in txn request"},
    {Error::invalid_sort_option, kInvalidArgument, "etcdserver: invalid sort option"},
    {Error::compacted, kOutOfRange, "etcdserver: mvcc: required revision has been compacted"},
    {Error::future_revision, kOutOfRange,
     "etcdserver: mvcc: required revision is a future revision"},
    {Error::no_space, kResourceExhausted, "etcdserver: mvcc: database space exceeded"},
    {Error::lease_not_found, kNotFound, "etcdserver: requested lease not found"},
    {Error::lease_exists, kFailedPrecondition, "etcdserver: lease already exists"},
    {Error::lease_ttl_too_large, kOutOfRange, "etcdserver: too large lease TTL"},
    {Error::request_too_large, kInvalidArgument, "etcdserver: request is too large"},
    {Error::too_many_requests, kResourceExhausted, "etcdserver: too many requests"},
    {Error::root_user_not_found, kFailedPrecondition, "etcdserver: root user does not exist"},
    {Error::root_role_not_granted, kFailedPrecondition,
     "etcdserver: root user does not have root role"},
    {Error::user_exists, kFailedPrecondition, "etcdserver: user name already exists"},
    {Error::user_empty, kInvalidArgument, "etcdserver: user name is empty"},
    {Error::user_not_found, kFailedPrecondition, "etcdserver: user name not found"},
    {Error::role_exists, kFailedPrecondition, "etcdserver: role name already exists"},
    {Error::role_not_found, kFailedPrecondition, "etcdserver: role name not found"},
    {Error::role_empty, kInvalidArgument, "etcdserver: role name is empty"},
    {Error::auth_failed, kInvalidArgument,
     "etcdserver: authentication failed, invalid user ID or password"},
    {Error::permission_not_given, kInvalidArgument, "etcdserver: permission not given"},
    {Error::permission_denied, kPermissionDenied, "etcdserver: permission denied"},
    {Error::role_not_granted, kFailedPrecondition, "etcdserver: role is not granted to the user"},
    {Error::permission_not_granted, kFailedPrecondition,
     "etcdserver: permission is not granted to the role"},
    {Error::auth_not_enabled, kFailedPrecondition, "etcdserver: authentication is not enabled"},
    {Error::invalid_auth_token, kUnauthenticated, "etcdserver: invalid auth token"},
    {Error::invalid_auth_management, kInvalidArgument, "etcdserver: invalid auth management"},
    {Error::auth_old_revision, kInvalidArgument, "etcdserver: revision of auth store is old"},
    {Error::no_password_user, kUnknown,
     "auth: authentication failed, password was given for no password user"},
    {Error::no_leader, kUnavailable, "etcdserver: no leader"},
    {Error::not_leader, kFailedPrecondition, "etcdserver: not leader"},
    {Error::leader_changed, kUnavailable, "etcdserver: leader changed"},
    {Error::stopped, kUnavailable, "etcdserver: server stopped"},
    {Error::timeout, kUnavailable, "etcdserver: request timed out"},
    {Error::corrupt, kDataLoss, "etcdserver: corrupt cluster"},
    {Error::member_not_found, kNotFound, "etcdserver: member not found"},
    {Error::bad_leader_transferee, kFailedPrecondition, "etcdserver: bad leader transferee"},
    {Error::watch_canceled, kCancelled, "etcdserver: watch canceled"},
    {Error::canceled, kCancelled, "etcdserver: request canceled"},
    {Error::deadline_exceeded, kDeadlineExceeded, "etcdserver: context deadline exceeded"},
    {Error::election_no_leader, kUnknown, "election: no leader"},
    {Error::election_not_leader, kUnknown, "election: not leader"},
    {Error::malformed, kInvalidArgument, "ostraka: malformed request"},
    {Error::limit_exceeded, kResourceExhausted, "ostraka: a limit is exceeded"},
    {Error::loading, kUnavailable,
     "ostraka: a restore or import of this keyspace has not finished"},
    {Error::not_empty, kFailedPrecondition, "ostraka: the keyspace is not empty"},
    {Error::unsupported, kUnimplemented, "ostraka: not supported"},
};

const ErrorRow* find_row(Error error) {
  const auto* row = std::ranges::find(kErrors, error, &ErrorRow::error);
  return row == std::end(kErrors) ? nullptr : row;
}

const ErrorRow& row_of(Error error) {
  const ErrorRow* row = find_row(error);
  OSTRAKA_ASSERT(row != nullptr, "every error has a row");
  return *row;
}

}  // namespace

std::uint8_t grpc_code_of(Error error) { return row_of(error).code; }

std::string_view text_of(Error error) { return row_of(error).text; }

std::optional<Error> error_from(std::uint8_t number) {
  const auto error = static_cast<Error>(number);
  return find_row(error) != nullptr ? std::optional(error) : std::nullopt;
}

}  // namespace ostraka::etcd
