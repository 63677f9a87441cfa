#include "codec/etcd/auth_messages.h"

#include "codec/etcd/schema.h"

namespace ostraka::etcd {
namespace {

constexpr std::string_view kPermissionTypes[] = {"READ", "WRITE", "READWRITE"};

}  // namespace

constinit const Schema UserAddOptions::kSchema = {
    {field<&UserAddOptions::no_password>(1, "no_password")}};

constinit const Schema User::kSchema = {{
    field<&User::name>(1, "name"),
    field<&User::password>(2, "password"),
    text<&User::roles>(3, "roles"),
    field<&User::options>(4, "options"),
}};

constinit const Schema Permission::kSchema = {{
    field<&Permission::perm_type>(1, "permType", kPermissionTypes),
    field<&Permission::key>(2, "key"),
    field<&Permission::range_end>(3, "range_end"),
}};

constinit const Schema Role::kSchema = {{
    field<&Role::name>(1, "name"),
    field<&Role::key_permission>(2, "keyPermission"),
}};

constinit const Schema AuthEnableRequest::kSchema = {};

constinit const Schema AuthEnableResponse::kSchema = {
    {field<&AuthEnableResponse::header>(1, "header")}};

constinit const Schema AuthDisableRequest::kSchema = {};

constinit const Schema AuthDisableResponse::kSchema = {
    {field<&AuthDisableResponse::header>(1, "header")}};

constinit const Schema AuthStatusRequest::kSchema = {};

constinit const Schema AuthStatusResponse::kSchema = {{
    field<&AuthStatusResponse::header>(1, "header"),
    field<&AuthStatusResponse::enabled>(2, "enabled"),
    field<&AuthStatusResponse::auth_revision>(3, "authRevision"),
}};

constinit const Schema AuthenticateRequest::kSchema = {{
    text<&AuthenticateRequest::name>(1, "name"),
    text<&AuthenticateRequest::password>(2, "password"),
}};

constinit const Schema AuthenticateResponse::kSchema = {{
    field<&AuthenticateResponse::header>(1, "header"),
    text<&AuthenticateResponse::token>(2, "token"),
}};

constinit const Schema AuthUserAddRequest::kSchema = {{
    text<&AuthUserAddRequest::name>(1, "name"),
    text<&AuthUserAddRequest::password>(2, "password"),
    field<&AuthUserAddRequest::options>(3, "options"),
    text<&AuthUserAddRequest::hashed_password>(4, "hashedPassword"),
}};

constinit const Schema AuthUserAddResponse::kSchema = {
    {field<&AuthUserAddResponse::header>(1, "header")}};

constinit const Schema AuthUserGetRequest::kSchema = {{text<&AuthUserGetRequest::name>(1, "name")}};

constinit const Schema AuthUserGetResponse::kSchema = {{
    field<&AuthUserGetResponse::header>(1, "header"),
    text<&AuthUserGetResponse::roles>(2, "roles"),
}};

constinit const Schema AuthUserListRequest::kSchema = {};

constinit const Schema AuthUserListResponse::kSchema = {{
    field<&AuthUserListResponse::header>(1, "header"),
    text<&AuthUserListResponse::users>(2, "users"),
}};

constinit const Schema AuthUserDeleteRequest::kSchema = {
    {text<&AuthUserDeleteRequest::name>(1, "name")}};

constinit const Schema AuthUserDeleteResponse::kSchema = {
    {field<&AuthUserDeleteResponse::header>(1, "header")}};

constinit const Schema AuthUserChangePasswordRequest::kSchema = {{
    text<&AuthUserChangePasswordRequest::name>(1, "name"),
    text<&AuthUserChangePasswordRequest::password>(2, "password"),
    text<&AuthUserChangePasswordRequest::hashed_password>(3, "hashedPassword"),
}};

constinit const Schema AuthUserChangePasswordResponse::kSchema = {
    {field<&AuthUserChangePasswordResponse::header>(1, "header")}};

constinit const Schema AuthUserGrantRoleRequest::kSchema = {{
    text<&AuthUserGrantRoleRequest::user>(1, "user"),
    text<&AuthUserGrantRoleRequest::role>(2, "role"),
}};

constinit const Schema AuthUserGrantRoleResponse::kSchema = {
    {field<&AuthUserGrantRoleResponse::header>(1, "header")}};

constinit const Schema AuthUserRevokeRoleRequest::kSchema = {{
    text<&AuthUserRevokeRoleRequest::name>(1, "name"),
    text<&AuthUserRevokeRoleRequest::role>(2, "role"),
}};

constinit const Schema AuthUserRevokeRoleResponse::kSchema = {
    {field<&AuthUserRevokeRoleResponse::header>(1, "header")}};

constinit const Schema AuthRoleAddRequest::kSchema = {{text<&AuthRoleAddRequest::name>(1, "name")}};

constinit const Schema AuthRoleAddResponse::kSchema = {
    {field<&AuthRoleAddResponse::header>(1, "header")}};

constinit const Schema AuthRoleGetRequest::kSchema = {{text<&AuthRoleGetRequest::role>(1, "role")}};

constinit const Schema AuthRoleGetResponse::kSchema = {{
    field<&AuthRoleGetResponse::header>(1, "header"),
    field<&AuthRoleGetResponse::perm>(2, "perm"),
}};

constinit const Schema AuthRoleListRequest::kSchema = {};

constinit const Schema AuthRoleListResponse::kSchema = {{
    field<&AuthRoleListResponse::header>(1, "header"),
    text<&AuthRoleListResponse::roles>(2, "roles"),
}};

constinit const Schema AuthRoleDeleteRequest::kSchema = {
    {text<&AuthRoleDeleteRequest::role>(1, "role")}};

constinit const Schema AuthRoleDeleteResponse::kSchema = {
    {field<&AuthRoleDeleteResponse::header>(1, "header")}};

constinit const Schema AuthRoleGrantPermissionRequest::kSchema = {{
    text<&AuthRoleGrantPermissionRequest::name>(1, "name"),
    field<&AuthRoleGrantPermissionRequest::perm>(2, "perm"),
}};

constinit const Schema AuthRoleGrantPermissionResponse::kSchema = {
    {field<&AuthRoleGrantPermissionResponse::header>(1, "header")}};

constinit const Schema AuthRoleRevokePermissionRequest::kSchema = {{
    text<&AuthRoleRevokePermissionRequest::role>(1, "role"),
    field<&AuthRoleRevokePermissionRequest::key>(2, "key"),
    field<&AuthRoleRevokePermissionRequest::range_end>(3, "range_end"),
}};

constinit const Schema AuthRoleRevokePermissionResponse::kSchema = {
    {field<&AuthRoleRevokePermissionResponse::header>(1, "header")}};

}  // namespace ostraka::etcd
