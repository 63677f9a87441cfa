// Tests the Auth service with the other services and a real store.
#include "codec/etcd/auth_messages.h"
#include "codec/etcd/lock_messages.h"
#include "gateway/etcd/auth/password_hasher.h"
#include "gateway/etcd/testing/test_node.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::etcd_api {
namespace {

using testing::FakeCall;
using testing::Metadata;

constexpr std::string_view kInvalidToken = "etcdserver: invalid auth token";
constexpr std::string_view kLoginFailed =
    "etcdserver: authentication failed, invalid user ID or password";

// Ann has the role `app`, which may read and write the keys a and b.
class AuthServiceTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string errors;
    for (const std::string user : {"root", "ann"}) {
      errors += auth("UserAdd", etcd::AuthUserAddRequest{user, user + "'s password"});
    }
    errors += auth("RoleAdd", etcd::AuthRoleAddRequest{"app"});
    for (const char* key : {"a", "b"}) {
      errors += auth("RoleGrantPermission", etcd::AuthRoleGrantPermissionRequest{
                                                "app", {{etcd::PermissionType::read_write, key}}});
    }
    errors += auth("UserGrantRole", etcd::AuthUserGrantRoleRequest{"root", "root"});
    errors += auth("UserGrantRole", etcd::AuthUserGrantRoleRequest{"ann", "app"});
    errors += auth("AuthEnable", etcd::Empty{});
    ASSERT_EQ(errors, "");
    root = log_in("root", "root's password");
    ann = log_in("ann", "ann's password");
  }

  // Calls a method as root, and returns the error text.
  template <typename Request>
  std::string auth(const std::string& method, const Request& request) {
    return node.status("/etcdserverpb.Auth/" + method, request, root).message;
  }
  Metadata log_in(const std::string& user, const std::string& password) {
    return {{"token", node.call<etcd::AuthenticateResponse>(
                              "/etcdserverpb.Auth/Authenticate",
                              etcd::AuthenticateRequest{user, password}, {{"token", "stale"}})
                          .token}};
  }
  std::string put(const std::string& key, const Metadata& metadata) {
    return node.status("/etcdserverpb.KV/Put", etcd::PutRequest{.key = key}, metadata).message;
  }

  // One watch for each letter; their IDs count from 0.
  std::unique_ptr<FakeCall> watch(std::string_view keys, const Metadata& metadata) {
    std::unique_ptr<FakeCall> call = node.open("/etcdserverpb.Watch/Watch", metadata);
    for (const char key : keys) {
      call->write(etcd::encode(etcd::WatchRequest{etcd::WatchCreateRequest{.key = {key}}}));
      node.run();
    }
    EXPECT_EQ(heard(*call), "");
    return call;
  }
  // The keys of the new events, and "[ID reason]" for each cancellation.
  std::string heard(FakeCall& call) {
    node.run();
    std::string text;
    for (const etcd::WatchResponse& response : call.take<etcd::WatchResponse>()) {
      for (const etcd::Event& event : response.events) {
        text += event.kv.key;
      }
      if (response.canceled) {
        const std::string& reason = response.cancel_reason;
        text +=
            "[" + std::to_string(response.watch_id) + reason.substr(reason.rfind(':') + 1) + "]";
      }
    }
    return text;
  }

  testing::TestNode node;
  Metadata root;
  Metadata ann;
};

TEST_F(AuthServiceTest, HasAllMethods) {
  EXPECT_EQ(std::ranges::count_if(node.services.methods(),
                                  [](const grpc::Method& method) {
                                    return method.path.starts_with("/etcdserverpb.Auth/");
                                  }),
            17);
}

TEST_F(AuthServiceTest, IdentifiesTheCallerByTokenOrCertificate) {
  const std::string& token = ann.at("token");
  EXPECT_EQ(put("a", ann), "");
  EXPECT_EQ(put("a", {{"authorization", token}}), "");
  EXPECT_EQ(put("a", {{"authorization", "Bearer " + token}}), "");
  EXPECT_EQ(put("c", ann), "etcdserver: permission denied");
  EXPECT_EQ(put("a", {}), "etcdserver: user name is empty");

  const auto put_with_certificate = [this](const Metadata& metadata) {
    const std::unique_ptr<FakeCall> call = node.open("/etcdserverpb.KV/Put", metadata);
    call->certificate_name = "root";
    call->write(etcd::encode(etcd::PutRequest{.key = "c"}));
    node.run();
    return call->status.value().message;
  };
  EXPECT_EQ(put_with_certificate({}), "");
  EXPECT_EQ(put_with_certificate(ann), "etcdserver: permission denied");
  EXPECT_EQ(put_with_certificate({{"token", "wrong"}}), kInvalidToken);
}

TEST_F(AuthServiceTest, RefusesAWrongLogin) {
  EXPECT_EQ(auth("Authenticate", etcd::AuthenticateRequest{"ann", "root's password"}),
            kLoginFailed);
  EXPECT_EQ(auth("Authenticate", etcd::AuthenticateRequest{"nobody", ""}), kLoginFailed);
  EXPECT_EQ(auth("Authenticate", etcd::AuthenticateRequest{"ann", std::string(1025, 'p')}),
            "ostraka: a password has at most 1024 bytes");
  EXPECT_EQ(auth("UserAdd", etcd::AuthUserAddRequest{"bot", "", {{.no_password = true}}}), "");
  EXPECT_EQ(auth("Authenticate", etcd::AuthenticateRequest{"bot", ""}),
            etcd::text_of(etcd::Error::no_password_user));
  EXPECT_EQ(auth("UserChangePassword", etcd::AuthUserChangePasswordRequest{"ann", "", "hash"}),
            "ostraka: hashedPassword is not supported; send the password");
  EXPECT_EQ(auth("UserChangePassword", etcd::AuthUserChangePasswordRequest{"ann", ""}), "");
  EXPECT_EQ(auth("Authenticate", etcd::AuthenticateRequest{"ann", ""}), kLoginFailed);
  EXPECT_EQ(auth("AuthDisable", etcd::Empty{}), "");
  EXPECT_EQ(auth("Authenticate", etcd::AuthenticateRequest{"root", "root's password"}),
            "etcdserver: authentication is not enabled");
}

TEST_F(AuthServiceTest, ATokenEndsWithThePasswordOrAfterAnHour) {
  EXPECT_EQ(auth("UserChangePassword", etcd::AuthUserChangePasswordRequest{"ann", "new password"}),
            "");
  EXPECT_EQ(put("a", ann), kInvalidToken);
  ann = log_in("ann", "new password");
  node.run(base::Duration::seconds(3590));
  EXPECT_EQ(put("a", ann), "");
  node.run(base::Duration::seconds(20));
  EXPECT_EQ(put("a", ann), kInvalidToken);
  for (const testing::StoreRouter::Seen& command : node.router.seen) {
    EXPECT_FALSE(command.request.contains("password"));
  }
}

TEST_F(AuthServiceTest, AWatchGetsNoEventAfterItsPermissionIsRevoked) {
  const std::unique_ptr<FakeCall> call = watch("ab", ann);
  EXPECT_EQ(put("a", root), "");
  EXPECT_EQ(heard(*call), "a");
  // The events wait for a slow check, and those of the other watch are not lost.
  node.router.fault = [](const etcd::Command& command) {
    return testing::Fault{.is_held = command.kind == etcd::CommandKind::read_txn};
  };
  EXPECT_EQ(auth("RoleRevokePermission", etcd::AuthRoleRevokePermissionRequest{"app", "a"}), "");
  EXPECT_EQ(put("a", root) + put("b", root), "");
  EXPECT_EQ(heard(*call), "");
  node.router.fault = nullptr;
  node.router.release();
  EXPECT_EQ(heard(*call), "[0 permission denied]b");

  EXPECT_EQ(auth("UserDelete", etcd::AuthUserDeleteRequest{"ann"}), "");
  EXPECT_EQ(put("b", root), "");
  EXPECT_EQ(heard(*call), "[1 invalid auth token]");
}

TEST_F(AuthServiceTest, AWatchOutlivesItsTokenButNotTheEnablingOfAuthentication) {
  const std::unique_ptr<FakeCall> old = watch("a", ann);
  node.run(base::Duration::seconds(3700));
  root = log_in("root", "root's password");
  EXPECT_EQ(auth("RoleAdd", etcd::AuthRoleAddRequest{"other"}) + put("a", root), "");
  EXPECT_EQ(heard(*old), "a");

  EXPECT_EQ(auth("AuthDisable", etcd::Empty{}), "");
  const std::unique_ptr<FakeCall> anonymous = watch("a", {});
  EXPECT_EQ(auth("AuthEnable", etcd::Empty{}), "");
  EXPECT_EQ(put("a", log_in("ann", "ann's password")), "");
  EXPECT_EQ(heard(*anonymous), "[0 user name is empty]");
}

TEST_F(AuthServiceTest, AStreamCreatesWatchesAfterItsTokenHasExpired) {
  const std::unique_ptr<FakeCall> call = watch("a", ann);
  node.run(base::Duration::seconds(3700));
  const std::string create = etcd::encode(etcd::WatchRequest{etcd::WatchCreateRequest{.key = "b"}});
  call->write(create);
  EXPECT_EQ(put("b", log_in("root", "root's password")), "");
  EXPECT_EQ(heard(*call), "b");
  EXPECT_EQ(heard(*node.begin("/etcdserverpb.Watch/Watch", create, ann)),
            "[-1 invalid auth token]");
}

TEST_F(AuthServiceTest, ARecreatedUserInheritsNoTokenOrStream) {
  const std::unique_ptr<FakeCall> watcher = watch("a", ann);
  const std::unique_ptr<FakeCall> renewer = node.open("/etcdserverpb.Lease/LeaseKeepAlive", ann);
  EXPECT_EQ(auth("UserDelete", etcd::AuthUserDeleteRequest{"ann"}), "");
  EXPECT_EQ(auth("UserAdd", etcd::AuthUserAddRequest{"ann", "ann's password"}), "");
  EXPECT_EQ(auth("UserGrantRole", etcd::AuthUserGrantRoleRequest{"ann", "app"}), "");
  renewer->write(etcd::encode(etcd::LeaseKeepAliveRequest{.id = 1}));
  EXPECT_EQ(put("a", ann), kInvalidToken);
  EXPECT_EQ(put("a", root), "");
  EXPECT_EQ(heard(*watcher), "[0 invalid auth token]");
  EXPECT_EQ(renewer->status.value().message, kInvalidToken);
}

TEST_F(AuthServiceTest, LockWaitsAndRenewalsEndWithThePermissionToWrite) {
  const auto permit = [this](etcd::PermissionType type) {
    return auth("RoleGrantPermission",
                etcd::AuthRoleGrantPermissionRequest{"app", {{type, "l/", "l0"}}});
  };
  EXPECT_EQ(permit(etcd::PermissionType::read_write), "");
  node.call<etcd::LeaseGrantResponse>("/etcdserverpb.Lease/LeaseGrant",
                                      etcd::LeaseGrantRequest{.ttl = 60, .id = 1}, ann);
  const std::string path = "/v3lockpb.Lock/Lock";
  const auto owner =
      node.call<etcd::LockResponse>(path, etcd::LockRequest{.name = "l", .lease = 1}, ann);
  const auto renewer = node.open("/etcdserverpb.Lease/LeaseKeepAlive", ann);
  const auto revoked = node.begin(path, etcd::encode(etcd::LockRequest{.name = "l"}), ann);
  const auto next = node.begin(path, etcd::encode(etcd::LockRequest{.name = "l"}), root);
  EXPECT_EQ(permit(etcd::PermissionType::read), "");
  renewer->write(etcd::encode(etcd::LeaseKeepAliveRequest{.id = 1}));
  node.call<etcd::UnlockResponse>("/v3lockpb.Lock/Unlock", etcd::UnlockRequest{owner.key}, root);
  node.run(base::Duration::seconds(1));
  EXPECT_EQ(renewer->status.value().code, grpc::Code::permission_denied);
  EXPECT_EQ(revoked->status.value().code, grpc::Code::permission_denied);
  EXPECT_EQ(next->status.value().code, grpc::Code::ok);
}

TEST_F(AuthServiceTest, AnObserverOutlivesItsToken) {
  const std::unique_ptr<FakeCall> observer = node.begin(
      "/v3electionpb.Election/Observe", etcd::encode(etcd::LeaderRequest{.name = "e"}), root);
  node.run(base::Duration::seconds(3700));
  root = log_in("root", "root's password");
  for (int proclamation = 0; proclamation < 2; ++proclamation) {
    EXPECT_EQ(put("e/1", root), "");
    node.run(base::Duration::milliseconds(50));
    EXPECT_EQ(observer->take<etcd::LeaderResponse>().size(), 1U);
  }
  EXPECT_FALSE(observer->status.has_value());
}

TEST(PasswordHasher, BoundsItsQueueAndSkipsCancelledRequests) {
  testing::TestNode node;
  PasswordHasher hasher(node.executor, node.secrets);
  std::size_t answers = 0;
  const auto request = [&] {
    return hasher.hash("password", "salt", 1, [&](const auto& /*hash*/) { ++answers; });
  };
  std::vector<Pending> handles;
  for (std::size_t i = 0; i < 1 + kWaitingHashesMax; ++i) {
    ASSERT_NE(handles.emplace_back(request()), nullptr);
  }
  EXPECT_EQ(request(), nullptr);
  handles.erase(handles.begin(), handles.end() - 2);
  EXPECT_NE(handles.emplace_back(request()), nullptr);
  EXPECT_EQ(answers, 0U);
  node.run(base::Duration::seconds(1));
  EXPECT_EQ(answers, 3U);
}

}  // namespace
}  // namespace ostraka::gateway::etcd_api
