// The errors of the etcd API. Clients recognise an error by its exact text.
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace ostraka::etcd {

// The numbers are stored with the replies of sessions; never reuse one.
enum class Error : std::uint8_t {
  none = 0,
  key_not_provided = 1,
  key_not_found = 2,
  value_provided = 3,
  lease_provided = 4,
  too_many_operations = 5,
  duplicate_key = 6,
  invalid_sort_option = 7,
  compacted = 8,
  future_revision = 9,
  no_space = 10,
  lease_not_found = 11,
  lease_exists = 12,
  lease_ttl_too_large = 13,
  request_too_large = 14,
  too_many_requests = 15,
  root_user_not_found = 16,
  root_role_not_granted = 17,
  user_exists = 18,
  user_empty = 19,
  user_not_found = 20,
  role_exists = 21,
  role_not_found = 22,
  role_empty = 23,
  auth_failed = 24,
  permission_not_given = 25,
  permission_denied = 26,
  role_not_granted = 27,
  permission_not_granted = 28,
  auth_not_enabled = 29,
  invalid_auth_token = 30,
  invalid_auth_management = 31,
  auth_old_revision = 32,
  no_password_user = 33,
  no_leader = 34,
  not_leader = 35,
  leader_changed = 36,
  stopped = 37,
  timeout = 38,
  corrupt = 39,
  member_not_found = 40,
  bad_leader_transferee = 41,
  watch_canceled = 42,
  canceled = 43,
  deadline_exceeded = 44,
  election_no_leader = 45,
  election_not_leader = 46,
  // Errors that etcd lacks.
  malformed = 100,
  limit_exceeded = 101,
  loading = 102,
  not_empty = 103,
  unsupported = 104,
};

// The number of the gRPC status code.
[[nodiscard]] std::uint8_t grpc_code_of(Error error);
// The status message, such as "etcdserver: no leader". Empty for `none`.
[[nodiscard]] std::string_view text_of(Error error);
// Empty if this version has no error with the number.
[[nodiscard]] std::optional<Error> error_from(std::uint8_t number);

}  // namespace ostraka::etcd
