// Tests the guard against unauthenticated access from other machines.
#include "node/server/security/exposure.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace ostraka::server {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr const char* kOpen = "user default on nopass ~* &* +@all";
constexpr const char* kEverywhere = "0.0.0.0:6379";

// "refused: …", "warning: …", or empty.
std::string verdict(Flags flags, const std::string& acl_text) {
  flags.aclfile = "users.acl";
  const base::Result<Settings> settings = resolve_flags(flags);
  if (!settings.has_value()) {
    return "refused: " + settings.error().context;
  }
  const auto warnings = check_users(*settings, acl_text);
  if (!warnings.has_value()) {
    return "refused: " + warnings.error().context;
  }
  return warnings->empty() ? "" : "warning: " + warnings->front();
}

auto is_refused_as_open() { return AllOf(StartsWith("refused"), HasSubstr("nopass")); }
auto is_warned_as_open() { return AllOf(StartsWith("warning"), HasSubstr("nopass")); }

TEST(Exposure, OnlyClientCertificatesProtectAnEtcdAddress) {
  Flags flags{.requirepass = "p", .etcd = "0.0.0.0:2379"};
  const auto is_refused = AllOf(StartsWith("refused: --etcd"), HasSubstr("client certificates"));
  EXPECT_THAT(verdict(flags, ""), is_refused);
  flags.tls_cert_file = "n1.crt";
  flags.tls_key_file = "n1.key";
  flags.etcd_tls = "on";
  EXPECT_THAT(verdict(flags, ""), is_refused);
  flags.tls_ca_cert_file = "ca.crt";
  EXPECT_EQ(verdict(flags, ""), "");
  flags.tls_auth_clients = "optional";
  EXPECT_THAT(verdict(flags, ""), is_refused);
  flags.tls_auth_clients = "yes";
  flags.etcd_tls = "both";
  EXPECT_THAT(verdict(flags, ""), is_refused);
  flags.insecure = true;
  EXPECT_EQ(verdict(flags, ""), "");
}

TEST(Exposure, AUserWithoutAPasswordIsRefusedBeyondLoopback) {
  const Flags exposed{.redis = kEverywhere, .requirepass = "p"};
  EXPECT_THAT(verdict(exposed, kOpen), is_refused_as_open());
  EXPECT_THAT(verdict(exposed, "user default on nopass +flushall"), is_refused_as_open());
  EXPECT_THAT(verdict(exposed, "user default on nopass ~* +get|a"), is_refused_as_open());
  EXPECT_THAT(verdict(exposed, "user admin on nopass ~* +@all"), is_refused_as_open());
  EXPECT_THAT(verdict({.redis = kEverywhere}, ""), is_refused_as_open());
  EXPECT_THAT(verdict({.redis_cluster = "s=0.0.0.0:6380"}, kOpen), is_refused_as_open());
}

TEST(Exposure, AFileThatDemandsPasswordsIsEnoughForRedisButNotForHttp) {
  for (const char* file : {"user default on >p ~* +@all", "user default off nopass ~* +@all",
                           "user default on nopass +ping +auth"}) {
    EXPECT_EQ(verdict({.redis = kEverywhere}, file), "") << file;
    EXPECT_THAT(verdict({.http = "0.0.0.0:80"}, file), StartsWith("refused: --http")) << file;
  }
  EXPECT_EQ(verdict({.redis = kEverywhere, .requirepass = "p"}, ""), "");
}

TEST(Exposure, OnLoopbackOrWhenInsecureAWarningNamesNopass) {
  EXPECT_THAT(verdict({.requirepass = "p"}, kOpen), is_warned_as_open());
  EXPECT_THAT(verdict({}, ""), is_warned_as_open());
  EXPECT_THAT(verdict({.redis = kEverywhere, .insecure = true}, kOpen), is_warned_as_open());
}

TEST(Exposure, ClientCertificatesProtectAClusterAddressOnlyWithoutPlaintext) {
  Flags flags{.redis = "off",
              .redis_tls = kEverywhere,
              .tls_cert_file = "c",
              .tls_key_file = "k",
              .tls_ca_cert_file = "a",
              .redis_cluster = "s=0.0.0.0:6380"};
  EXPECT_THAT(verdict(flags, kOpen), is_warned_as_open());
  flags.redis_cluster_tls = "both";
  EXPECT_THAT(verdict(flags, kOpen), is_refused_as_open());
}

TEST(Exposure, ClientCertificatesProtectAKeyspaceAddressOnlyWithoutPlaintext) {
  Flags flags{.redis = "off",
              .redis_tls = kEverywhere,
              .tls_cert_file = "c",
              .tls_key_file = "k",
              .tls_ca_cert_file = "a",
              .redis_keyspace = "s=0.0.0.0:6380"};
  EXPECT_THAT(verdict(flags, kOpen), is_warned_as_open());
  flags.redis_keyspace_tls = "both";
  EXPECT_THAT(verdict(flags, kOpen), is_refused_as_open());
}

TEST(Exposure, AnUnknownCommandIsNamed) {
  EXPECT_THAT(verdict({}, "user default on >p +@all -flushal"),
              AllOf(StartsWith("warning"), HasSubstr("-flushal")));
}

}  // namespace
}  // namespace ostraka::server
