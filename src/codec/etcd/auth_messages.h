// The messages of the Auth service.
//
// Names and meanings are those of etcd 3.6. Threads: values.
#pragma once

#include "codec/etcd/messages.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::etcd {

enum class PermissionType : std::int32_t { read, write, read_write };

struct UserAddOptions {
  bool no_password = false;
  static const Schema kSchema;
  friend bool operator==(const UserAddOptions&, const UserAddOptions&) = default;
};

struct User {
  std::string name = {};
  std::string password = {};
  std::vector<std::string> roles = {};
  std::optional<UserAddOptions> options = {};
  static const Schema kSchema;
  friend bool operator==(const User&, const User&) = default;
};

struct Permission {
  PermissionType perm_type = PermissionType::read;
  std::string key = {};
  std::string range_end = {};
  static const Schema kSchema;
  friend bool operator==(const Permission&, const Permission&) = default;
};

struct Role {
  std::string name = {};
  std::vector<Permission> key_permission = {};
  static const Schema kSchema;
  friend bool operator==(const Role&, const Role&) = default;
};

struct AuthEnableRequest {
  static const Schema kSchema;
};

struct AuthEnableResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct AuthDisableRequest {
  static const Schema kSchema;
};

struct AuthDisableResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct AuthStatusRequest {
  static const Schema kSchema;
};

struct AuthStatusResponse {
  ResponseHeader header = {};
  bool enabled = false;
  std::uint64_t auth_revision = 0;
  static const Schema kSchema;
};

struct AuthenticateRequest {
  std::string name = {};
  std::string password = {};
  static const Schema kSchema;
};

struct AuthenticateResponse {
  ResponseHeader header = {};
  std::string token = {};
  static const Schema kSchema;
};

struct AuthUserAddRequest {
  std::string name = {};
  std::string password = {};
  std::optional<UserAddOptions> options = {};
  std::string hashed_password = {};
  static const Schema kSchema;
};

struct AuthUserAddResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct AuthUserGetRequest {
  std::string name = {};
  static const Schema kSchema;
};

struct AuthUserGetResponse {
  ResponseHeader header = {};
  std::vector<std::string> roles = {};
  static const Schema kSchema;
};

struct AuthUserListRequest {
  static const Schema kSchema;
};

struct AuthUserListResponse {
  ResponseHeader header = {};
  std::vector<std::string> users = {};
  static const Schema kSchema;
};

struct AuthUserDeleteRequest {
  std::string name = {};
  static const Schema kSchema;
};

struct AuthUserDeleteResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct AuthUserChangePasswordRequest {
  std::string name = {};
  std::string password = {};
  std::string hashed_password = {};
  static const Schema kSchema;
};

struct AuthUserChangePasswordResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct AuthUserGrantRoleRequest {
  std::string user = {};
  std::string role = {};
  static const Schema kSchema;
};

struct AuthUserGrantRoleResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct AuthUserRevokeRoleRequest {
  std::string name = {};
  std::string role = {};
  static const Schema kSchema;
};

struct AuthUserRevokeRoleResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct AuthRoleAddRequest {
  std::string name = {};
  static const Schema kSchema;
};

struct AuthRoleAddResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct AuthRoleGetRequest {
  std::string role = {};
  static const Schema kSchema;
};

struct AuthRoleGetResponse {
  ResponseHeader header = {};
  std::vector<Permission> perm = {};
  static const Schema kSchema;
};

struct AuthRoleListRequest {
  static const Schema kSchema;
};

struct AuthRoleListResponse {
  ResponseHeader header = {};
  std::vector<std::string> roles = {};
  static const Schema kSchema;
};

struct AuthRoleDeleteRequest {
  std::string role = {};
  static const Schema kSchema;
};

struct AuthRoleDeleteResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct AuthRoleGrantPermissionRequest {
  std::string name = {};
  std::optional<Permission> perm = {};
  static const Schema kSchema;
};

struct AuthRoleGrantPermissionResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

struct AuthRoleRevokePermissionRequest {
  std::string role = {};
  std::string key = {};
  std::string range_end = {};
  static const Schema kSchema;
};

struct AuthRoleRevokePermissionResponse {
  ResponseHeader header = {};
  static const Schema kSchema;
};

}  // namespace ostraka::etcd
