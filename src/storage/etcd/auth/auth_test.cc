// Tests users, roles and permissions through the store, as front ends reach them.
#include "storage/etcd/auth/auth.h"

#include "base/prng.h"
#include "codec/command/operation.h"
#include "codec/etcd/auth_messages.h"
#include "codec/etcd/credentials.h"
#include "codec/etcd/internal_messages.h"
#include "storage/etcd/auth/key_set.h"
#include "storage/etcd/auth/records.h"
#include "storage/etcd/memory_rows.h"
#include "storage/etcd/store.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

namespace ostraka::etcd::auth {
namespace {

using enum CommandKind;
using Names = std::vector<std::string>;

constexpr Error kOk = Error::none;
constexpr Error kDenied = Error::permission_denied;
constexpr base::WallTime kLoginTime = base::WallTime::from_milliseconds(1'000'000);
constexpr base::WallTime kTokenExpiry = base::WallTime::from_milliseconds(2'000'000);

Credentials credentials_with(char key) {
  return {.cost = 1,
          .salt = std::string(kSaltBytes, 's'),
          .hash = std::string(kHashBytes, 'h'),
          .token_key = std::string(kTokenKeyBytes, key)};
}

class AuthTest : public ::testing::Test {
 protected:
  Error run(const Caller& caller, CommandKind kind, const std::string& request) {
    const MemoryRows::Map before = rows.all();
    const Outcome outcome =
        Store(rows)
            .execute({.kind = kind, .caller = caller, .request = request}, kLoginTime)
            .value();
    EXPECT_TRUE(outcome.error == kOk || rows.all() == before) << "a refusal has changed rows";
    body = outcome.body;
    return outcome.error;
  }
  template <typename Request>
  Error as(const std::string& user, CommandKind kind, const Request& request) {
    return run({.user = user}, kind, encode(request));
  }
  template <typename Request>
  Error root(CommandKind kind, const Request& request) {
    return as("root", kind, request);
  }

  Error add_user(const std::string& name, char key = 'k') {
    return root(user_add,
                AuthUserAddRequest{.name = name,
                                   .hashed_password = encode_credentials(credentials_with(key))});
  }
  Error grant_role(const std::string& user, const std::string& role) {
    return root(user_grant_role, AuthUserGrantRoleRequest{.user = user, .role = role});
  }
  Error permit(PermissionType type, const std::string& key, const std::string& range_end = {}) {
    return root(role_grant_permission,
                AuthRoleGrantPermissionRequest{.name = "app", .perm = {{type, key, range_end}}});
  }

  // Ann may read and write [b, d), read [r, s) and write [w, x).
  void enable() {
    const std::vector<Error> errors = {add_user("root"),
                                       grant_role("root", "root"),
                                       add_user("ann"),
                                       root(role_add, AuthRoleAddRequest{.name = "app"}),
                                       permit(PermissionType::read_write, "b", "d"),
                                       permit(PermissionType::read, "r", "s"),
                                       permit(PermissionType::write, "w", "x"),
                                       grant_role("ann", "app"),
                                       root(auth_enable, Empty{})};
    ASSERT_EQ(errors, std::vector(errors.size(), kOk));
  }

  std::string token_of(const std::string& user) {
    EXPECT_EQ(run({.is_internal = true}, auth_credentials, user), kOk);
    const LoginRecord record = decode<LoginRecord>(body).value();
    return make_token(user, record.auth_revision, kTokenExpiry,
                      decode_credentials(record.credentials).value());
  }
  // Goes through the encoding of the log.
  Error put_with(const std::string& token, base::WallTime now = kLoginTime) {
    const std::string request = encode(PutRequest{.key = "b"});
    const std::string logged = encode_shard_command(
        model::KeyspaceId(1),
        {.kind = put, .caller = caller_of_token(token, now), .request = request});
    codec::Operation operation;
    EXPECT_TRUE(codec::CommandReader(logged).next(operation).value());
    const Command command = decode_command(operation.value).value();
    return run(command.caller, command.kind, std::string(command.request));
  }

  MemoryRows rows;
  std::string body;  // of the last command
};

TEST_F(AuthTest, EnablingNeedsRootAndThenProtectsRoot) {
  EXPECT_EQ(root(auth_enable, Empty{}), Error::root_user_not_found);
  EXPECT_EQ(add_user("root"), kOk);
  EXPECT_EQ(root(auth_enable, Empty{}), Error::root_role_not_granted);
  EXPECT_EQ(grant_role("root", "root"), kOk);
  EXPECT_EQ(run({.is_internal = true}, auth_credentials, "root"), Error::auth_not_enabled);
  EXPECT_EQ(root(auth_enable, Empty{}), kOk);
  EXPECT_EQ(as("", auth_status, Empty{}), kOk);
  const auto status = decode<AuthStatusResponse>(body).value();
  EXPECT_TRUE(status.enabled);
  EXPECT_EQ(status.auth_revision, 3U);
  EXPECT_EQ(status.header.revision, 1);

  constexpr Error kInvalid = Error::invalid_auth_management;
  EXPECT_EQ(root(user_delete, AuthUserDeleteRequest{.name = "root"}), kInvalid);
  EXPECT_EQ(root(role_delete, AuthRoleDeleteRequest{.role = "root"}), kInvalid);
  EXPECT_EQ(root(user_revoke_role, AuthUserRevokeRoleRequest{.name = "root", .role = "root"}),
            kInvalid);
  EXPECT_EQ(run({.user = "root"}, auth_credentials, "root"), kDenied);
  EXPECT_EQ(root(auth_disable, Empty{}), kOk);
  EXPECT_EQ(as("", user_delete, AuthUserDeleteRequest{.name = "root"}), kOk);
}

TEST_F(AuthTest, ManagesUsersAndRoles) {
  enable();
  EXPECT_EQ(add_user(""), Error::user_empty);
  EXPECT_EQ(add_user("ann"), Error::user_exists);
  EXPECT_EQ(root(user_add, AuthUserAddRequest{.name = "x", .password = "clear"}), Error::malformed);
  EXPECT_EQ(root(role_add, AuthRoleAddRequest{}), Error::role_empty);
  EXPECT_EQ(root(role_add, AuthRoleAddRequest{.name = "app"}), Error::role_exists);
  EXPECT_EQ(grant_role("nobody", "app"), Error::user_not_found);
  EXPECT_EQ(grant_role("ann", "none"), Error::role_not_found);
  EXPECT_EQ(root(user_revoke_role, AuthUserRevokeRoleRequest{.name = "ann", .role = "root"}),
            Error::role_not_granted);
  EXPECT_EQ(root(role_grant_permission, AuthRoleGrantPermissionRequest{.name = "app"}),
            Error::permission_not_given);
  EXPECT_EQ(permit(PermissionType::read, "b", "a"), Error::invalid_auth_management);
  EXPECT_EQ(root(role_revoke_permission, AuthRoleRevokePermissionRequest{"app", "b", ""}),
            Error::permission_not_granted);

  EXPECT_EQ(permit(PermissionType::read, "b", "d"), kOk);
  EXPECT_EQ(permit(PermissionType::write, "a"), kOk);
  EXPECT_EQ(root(role_revoke_permission, AuthRoleRevokePermissionRequest{"app", "r", "s"}), kOk);
  EXPECT_EQ(as("ann", role_get, AuthRoleGetRequest{.role = "app"}), kOk);
  EXPECT_EQ(decode<AuthRoleGetResponse>(body)->perm,
            (Permissions{{PermissionType::write, "a", ""},
                         {PermissionType::read, "b", "d"},
                         {PermissionType::write, "w", "x"}}));
  EXPECT_EQ(root(user_list, Empty{}), kOk);
  EXPECT_EQ(decode<AuthUserListResponse>(body)->users, (Names{"ann", "root"}));
  EXPECT_EQ(root(role_list, Empty{}), kOk);
  EXPECT_EQ(decode<AuthRoleListResponse>(body)->roles, Names{"app"});

  EXPECT_EQ(root(role_delete, AuthRoleDeleteRequest{.role = "app"}), kOk);
  EXPECT_EQ(as("ann", user_get, AuthUserGetRequest{.name = "ann"}), kOk);
  EXPECT_EQ(decode<AuthUserGetResponse>(body)->roles, Names{});
}

TEST_F(AuthTest, RefusesWhatExceedsALimit) {
  enable();
  EXPECT_EQ(add_user(std::string(kAuthNameBytesMax + 1, 'n')), Error::limit_exceeded);
  EXPECT_EQ(permit(PermissionType::read, std::string(kRoleBytesMax, 'k')), Error::limit_exceeded);
  for (std::size_t count = 2; count <= kRolesPerUserMax + 1; ++count) {
    const std::string role = std::to_string(count);
    EXPECT_EQ(root(role_add, AuthRoleAddRequest{.name = role}), kOk);
    EXPECT_EQ(grant_role("ann", role), count <= kRolesPerUserMax ? kOk : Error::limit_exceeded);
  }
  State state = read_state(rows).value();
  state.user_count = kUsersMax;
  write_state(rows, state);
  EXPECT_EQ(add_user("bob"), Error::limit_exceeded);
  EXPECT_EQ(root(user_delete, AuthUserDeleteRequest{.name = "ann"}), kOk);
  EXPECT_EQ(add_user("bob"), kOk);
}

// Covers kinds that are added later, too.
TEST_F(AuthTest, EveryKindIsDeniedUnlessARuleAllowsIt) {
  enable();
  const std::set<CommandKind> for_anybody = {status, auth_status};
  // An empty request names no key and no lease.
  const std::set<CommandKind> for_users = {
      check_user,         lease_grant, lease_revoke, lease_keep_alive,
      lease_time_to_live, lease_step,  read_txn,     txn};
  for (int number = 0; number < 256; ++number) {
    const auto kind = static_cast<CommandKind>(number);
    const auto is_allowed = [&](const std::string& user) {
      return authorize(rows, {.kind = kind, .caller = {.user = user}}).value() == kOk;
    };
    EXPECT_EQ(is_allowed(""), for_anybody.contains(kind)) << number;
    EXPECT_EQ(is_allowed("stranger"), for_anybody.contains(kind)) << number;
    EXPECT_EQ(is_allowed("ann"), for_anybody.contains(kind) || for_users.contains(kind)) << number;
  }
  EXPECT_EQ(as("", put, PutRequest{.key = "b"}), Error::user_empty);
  EXPECT_EQ(as("stranger", put, PutRequest{.key = "b"}), kDenied);
  EXPECT_EQ(as("stranger", user_list, Empty{}), Error::user_not_found);
  EXPECT_EQ(as("ann", user_get, AuthUserGetRequest{.name = "root"}), kDenied);
}

TEST_F(AuthTest, ChecksKeysAndPreviousValues) {
  enable();
  const auto read = [this](const std::string& key, const std::string& range_end) {
    const Error error = as("ann", range_step, RangeStepRequest{.range = {key, range_end}});
    EXPECT_EQ(as("ann", check_watch, WatchCreateRequest{key, range_end}), error);
    EXPECT_EQ(as("ann", read_changes, ChangesRequest{key, range_end}), error);
    return error;
  };
  EXPECT_EQ(read("b", "d"), kOk);
  EXPECT_EQ(read("r1", ""), kOk);
  EXPECT_EQ(read("b", "s"), kDenied);
  EXPECT_EQ(read("b", std::string(1, '\0')), kDenied);
  EXPECT_EQ(read("w", ""), kDenied);
  EXPECT_EQ(as("ann", put, PutRequest{.key = "r"}), kDenied);
  EXPECT_EQ(as("ann", put, PutRequest{.key = "w"}), kOk);
  EXPECT_EQ(as("ann", put, PutRequest{.key = "w", .prev_kv = true}), kDenied);
  EXPECT_EQ(as("ann", delete_range, DeleteRangeRequest{"w", "x", true}), kDenied);
  EXPECT_EQ(as("ann", delete_range, DeleteRangeRequest{"w", "y"}), kDenied);
  EXPECT_EQ(as("ann", delete_range, DeleteRangeRequest{"w", "x"}), kOk);
}

TEST_F(AuthTest, AResumedRangeStaysInsideThePermittedRange) {
  enable();
  EXPECT_EQ(root(put, PutRequest{.key = "a", .value = "secret"}), kOk);
  static_cast<void>(
      as("ann", range_step, RangeStepRequest{.range = {"b", "d"}, .resume_key = "a"}));
  EXPECT_FALSE(body.contains("secret"));
}

TEST_F(AuthTest, ChecksEveryPartOfATxn) {
  enable();
  const RequestOp allowed{PutRequest{.key = "b"}};
  const auto with = [](Compare compare, const RequestOp& success, const RequestOp& failure) {
    return TxnRequest{.compare = {std::move(compare)}, .success = {success}, .failure = {failure}};
  };
  EXPECT_EQ(as("ann", txn, with({.key = "r"}, allowed, allowed)), kOk);
  EXPECT_EQ(as("ann", txn, with({.key = "w"}, allowed, allowed)), kDenied);
  EXPECT_EQ(as("ann", txn, with({.key = "r", .range_end = "t"}, allowed, allowed)), kDenied);
  for (const RequestOp& denied :
       {RequestOp{PutRequest{.key = "r"}}, RequestOp{PutRequest{.key = "w", .prev_kv = true}},
        RequestOp{RangeRequest{.key = "w"}}, RequestOp{DeleteRangeRequest{.key = "r"}}}) {
    EXPECT_EQ(as("ann", txn, with({.key = "r"}, denied, allowed)), kDenied);
    const TxnRequest in_unused_branch = with({.key = "r"}, allowed, denied);
    EXPECT_EQ(as("ann", txn, in_unused_branch), kDenied);
    EXPECT_EQ(as("ann", txn, with({.key = "r"}, allowed, {in_unused_branch})), kDenied);
  }
}

TEST_F(AuthTest, ALeaseNeedsPermissionForItsKeys) {
  enable();
  for (const auto& [id, key] : {std::pair(1, "b"), std::pair(2, "r"), std::pair(-1, "w")}) {
    EXPECT_EQ(as("ann", lease_step, LeaseStepRequest{}), kOk);
    EXPECT_EQ(as("ann", lease_grant, LeaseGrantRequest{.ttl = 60, .id = id}), kOk);
    EXPECT_EQ(root(put, PutRequest{.key = key, .lease = id}), kOk);
  }
  EXPECT_EQ(as("ann", lease_step, LeaseStepRequest{}), kDenied);
  EXPECT_EQ(as("ann", lease_time_to_live, LeaseTimeToLiveRequest{.id = -1}), kOk);
  for (const int id : {1, 2, -1}) {
    const Error writes = id == 2 ? kDenied : kOk;
    EXPECT_EQ(as("ann", lease_time_to_live, LeaseTimeToLiveRequest{.id = id, .keys = true}),
              id == -1 ? kDenied : kOk);
    EXPECT_EQ(as("ann", put, PutRequest{.key = "c", .lease = id}), writes);
    EXPECT_EQ(as("ann", lease_keep_alive, LeaseKeepAliveRequest{.id = id}), writes);
    EXPECT_EQ(as("ann", lease_revoke, LeaseRevokeRequest{.id = id}), writes);
  }
}

TEST_F(AuthTest, ATokenEndsWithItsTimePasswordUserOrEnabling) {
  enable();
  constexpr Error kInvalid = Error::invalid_auth_token;
  std::string token = token_of("ann");
  EXPECT_EQ(add_user("bob"), kOk);
  EXPECT_EQ(put_with(token), kOk);
  EXPECT_EQ(put_with(token, kTokenExpiry), kInvalid);

  EXPECT_EQ(root(user_change_password,
                 AuthUserChangePasswordRequest{
                     .name = "ann", .hashed_password = encode_credentials(credentials_with('2'))}),
            kOk);
  EXPECT_EQ(put_with(token), kInvalid);

  token = token_of("ann");
  EXPECT_EQ(root(auth_disable, Empty{}), kOk);
  EXPECT_EQ(put_with("not a token"), kOk);
  EXPECT_EQ(root(auth_enable, Empty{}), kOk);
  EXPECT_EQ(put_with(token), kInvalid);

  token = token_of("ann");
  EXPECT_EQ(put_with(token), kOk);
  EXPECT_EQ(root(user_delete, AuthUserDeleteRequest{.name = "ann"}), kOk);
  EXPECT_EQ(put_with(token), kInvalid);
  EXPECT_EQ(add_user("ann", '3'), kOk);
  EXPECT_EQ(put_with(token), kInvalid);
}

TEST_F(AuthTest, AnAlteredTokenIsInvalid) {
  enable();
  const std::string token = token_of("root");
  ASSERT_EQ(put_with(token), kOk);
  for (std::size_t i = 0; i < token.size(); ++i) {
    std::string altered = token;
    altered[i] = token[i] == '0' ? '1' : '0';
    EXPECT_EQ(put_with(altered), Error::invalid_auth_token) << i;
    EXPECT_EQ(put_with(token.substr(0, i)), Error::invalid_auth_token) << i;
  }
}

class CountedRows final : public Rows {
 public:
  base::Result<bool> get(base::ByteView /*key*/, std::string& /*value*/) override {
    ++gets;
    return false;
  }
  base::Status scan(base::ByteView /*lower*/, base::ByteView /*upper*/, Direction /*direction*/,
                    Visit /*visit*/) override {
    return base::fail(base::ErrorCode::io_error);
  }
  void put(base::ByteView /*key*/, base::ByteView /*value*/) override { FAIL(); }
  void remove(base::ByteView /*key*/) override { FAIL(); }

  int gets = 0;
};

TEST(Authorize, ReadsOneRowAndDecodesNothingWhileDisabled) {
  CountedRows rows;
  EXPECT_EQ(authorize(rows, {.kind = txn, .caller = {.user = "ann"}, .request = "\xff"}), kOk);
  EXPECT_EQ(rows.gets, 1);
}

TEST(KeySet, AgreesWithACheckOfEachKey) {
  struct Range {
    std::string key;
    std::string end;

    [[nodiscard]] bool has(const std::string& other) const {
      return end.empty() ? other == key : key <= other && (end[0] == '\0' || other < end);
    }
  };
  // Ranges use one-letter bounds; each two-letter key stands for the keys between two bounds.
  const Names keys = {"a", "am", "b", "bm", "c", "cm", "d", "dm", "e", "em"};
  base::Prng prng(1);
  const auto random_range = [&] {
    const std::size_t first = prng.below(5);
    const std::size_t last = first + prng.below(6 - first);
    const std::string end = last == 5 ? std::string(1, '\0') : keys[2 * last];
    return Range{.key = keys[2 * first], .end = last == first ? "" : end};
  };
  for (int round = 0; round < 2000; ++round) {
    std::vector<Range> granted(prng.below(5));
    KeySet set;
    for (Range& range : granted) {
      range = random_range();
      set.add(range.key, range.end);
    }
    set.merge();
    const Range wanted = random_range();
    const bool is_covered = std::ranges::all_of(keys, [&](const std::string& key) {
      return !wanted.has(key) ||
             std::ranges::any_of(granted, [&](const Range& range) { return range.has(key); });
    });
    ASSERT_EQ(set.contains(wanted.key, wanted.end), is_covered) << round;
  }
}

}  // namespace
}  // namespace ostraka::etcd::auth
