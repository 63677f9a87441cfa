// Tests the parsing and validation of server flags and configuration files.
#include "node/server/flags.h"

#include "node/server/flag_table.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace ostraka::server {
namespace {

std::string refusal(const Flags& flags) {
  const base::Result<Settings> settled = resolve_flags(flags);
  return settled.has_value() ? "accepted" : settled.error().context;
}

constexpr const char* kThree = "n3=127.0.0.1:7003,n1=127.0.0.1:7001,n2=127.0.0.1:7002";

TEST(Flags, EveryMemberHasOneRow) {
  const auto padded_size = [](auto member) {
    return std::max(sizeof(Flags().*member), alignof(Flags));
  };
  std::size_t bytes = 0;
  for (const FlagRow& row : flag_rows()) {
    EXPECT_EQ(std::ranges::count(flag_rows(), row.member, &FlagRow::member), 1) << row.name;
    EXPECT_FALSE(help_of(row).empty()) << row.name;
    bytes += std::visit(padded_size, row.member);
  }
  EXPECT_GE(bytes, sizeof(Flags));
}

TEST(Flags, NoFlagsGiveOneNodeOnLoopback) {
  const base::Result<Settings> settled = resolve_flags({});
  ASSERT_TRUE(settled.has_value());
  EXPECT_EQ(settled->data_dir, "./ostraka.data");
  EXPECT_EQ(settled->redis, "127.0.0.1:6379");
  EXPECT_EQ(settled->http, "127.0.0.1:8379");
  EXPECT_EQ(settled->peer, "127.0.0.1:7379");
  EXPECT_EQ(settled->name, "n1");
  EXPECT_TRUE(settled->cluster.empty());
}

TEST(Flags, EtcdAddressesAreListedByKeyspace) {
  const base::Result<Flags> file = parse_config(
      "etcd = '127.0.0.1:1,k8s=127.0.0.1:2'\nadvertise-etcd = 'k8s=https://db1:2'\n"
      "etcd-tls = 'off'\netcd-progress-interval = '1s'",
      "file");
  ASSERT_TRUE(file.has_value()) << file.error().context;
  const auto settled = resolve_flags(merge({.etcd_progress_interval = "5s"}, *file));
  ASSERT_TRUE(settled.has_value()) << settled.error().context;
  using Texts = std::map<std::string, std::string>;
  EXPECT_EQ(settled->etcd, (Texts{{"etcd", "127.0.0.1:1"}, {"k8s", "127.0.0.1:2"}}));
  EXPECT_EQ(settled->advertise_etcd, (Texts{{"k8s", "https://db1:2"}}));
  EXPECT_EQ(settled->etcd_progress_interval, base::Duration::seconds(5));
}

TEST(Flags, LoginsToOtherClustersComeFromFlagsOrTheFile) {
  const base::Result<Flags> file = parse_config(
      "standby-user = 'a'\nstandby-password-file = 'b'\nstandby-ca-cert-file = 'c'\n"
      "lock-user = 'd'\nlock-password-file = 'e'\nlock-ca-cert-file = 'f'",
      "file");
  ASSERT_TRUE(file.has_value()) << file.error().context;
  for (const Flags& flags : {merge({}, *file), merge(*file, {})}) {
    const Settings settled = resolve_flags(flags).value();
    EXPECT_EQ(settled.standby_login.user + settled.standby_login.password_file +
                  settled.tls.standby_ca_cert_file + settled.lock_login.user +
                  settled.lock_login.password_file + settled.tls.lock_ca_cert_file,
              "abcdef");
  }
  EXPECT_EQ(resolve_flags({.standby_password_file = "b"}).value().standby_login.user, "default");
}

TEST(Flags, IncompleteLoginsToOtherClustersAreRefused) {
  EXPECT_TRUE(refusal({.standby_user = "a"}).contains("requires --standby-password-file"));
  EXPECT_TRUE(refusal({.lock_user = "a"}).contains("together"));
  EXPECT_TRUE(refusal({.lock_password_file = "a"}).contains("together"));
  EXPECT_TRUE(refusal({.standby_ca_cert_file = ""}).contains("--standby-ca-cert-file is empty"));
  EXPECT_TRUE(refusal({.tls_cert_file = "c", .lock_ca_cert_file = "a"}).contains("--tls-key-file"));
  EXPECT_EQ(refusal({.tls_cert_file = "c", .tls_key_file = "k", .standby_ca_cert_file = "a"}),
            "accepted");
}

TEST(Flags, InvalidEtcdFlagsAreRefusedByName) {
  constexpr const char* kOne = "127.0.0.1:1";
  EXPECT_TRUE(refusal({.etcd = "http://127.0.0.1:1"}).contains("not a valid HOST:PORT"));
  EXPECT_TRUE(refusal({.etcd = "=127.0.0.1:1"}).contains("a keyspace name"));
  EXPECT_TRUE(refusal({.etcd = "127.0.0.1:1,etcd=127.0.0.1:2"}).contains("twice"));
  EXPECT_TRUE(refusal({.etcd = "127.0.0.1:6379"}).contains("--redis and --etcd"));
  EXPECT_TRUE(refusal({.etcd = kOne, .advertise_etcd = "db1:1"}).contains("http://HOST:PORT"));
  EXPECT_TRUE(
      refusal({.etcd = kOne, .advertise_etcd = "http://0.0.0.0:1"}).contains("can connect"));
  EXPECT_TRUE(refusal({.etcd = kOne, .advertise_etcd = "k=http://a:1"}).contains("names 'k'"));
  EXPECT_TRUE(refusal({.etcd = kOne, .etcd_tls = "on"}).contains("--tls-cert-file"));
  EXPECT_TRUE(refusal({.etcd_progress_interval = "5"}).contains("--etcd-progress-interval"));
}

TEST(Flags, PeerDefaultsToOnesOwnEntryOfTheCluster) {
  const base::Result<Settings> settled = resolve_flags({.name = "n2", .cluster = kThree});
  ASSERT_TRUE(settled.has_value()) << settled.error().to_string();
  EXPECT_EQ(settled->peer, "127.0.0.1:7002");
  EXPECT_EQ(settled->advertise, "127.0.0.1:7002");
  ASSERT_EQ(settled->cluster.size(), 3U);
  EXPECT_EQ(settled->cluster[0].name, "n1");
}

TEST(Flags, ContradictionsAreRefusedByName) {
  EXPECT_NE(refusal({.name = "n1", .cluster = kThree, .join = "127.0.0.1:1"}).find("--join"),
            std::string::npos);
  EXPECT_NE(refusal({.name = "n9", .cluster = kThree}).find("--name n9"), std::string::npos);
  EXPECT_NE(refusal({.cluster = kThree}).find("--name"), std::string::npos);
  EXPECT_NE(refusal({.join = "127.0.0.1:7001"}).find("--name"), std::string::npos);
  EXPECT_NE(
      refusal({.name = "n1", .advertise = "127.0.0.1:9", .cluster = kThree}).find("--advertise"),
      std::string::npos);
  EXPECT_NE(refusal({.name = "a b"}).find("--name"), std::string::npos);
  EXPECT_NE(refusal({.redis = "6379"}).find("--redis"), std::string::npos);
  EXPECT_NE(refusal({.http = "host:99999"}).find("--http"), std::string::npos);
  EXPECT_NE(refusal({.log_level = "loud"}).find("--log-level"), std::string::npos);
  EXPECT_NE(refusal({.log_io = "aio"}).find("--log-io 'aio': expected one of auto, thread"),
            std::string::npos);
  EXPECT_EQ(refusal({.log_io = "thread"}), "accepted");
  EXPECT_NE(refusal({.lease = "no"}).find("--lease-reads 'no': expected on or off"),
            std::string::npos);
  EXPECT_NE(refusal({.cache_mb = -1}).find("--cache-mb -1: must be from 0 to 32768"),
            std::string::npos);
  EXPECT_NE(refusal({.cache_mb = 32769}).find("--cache-mb"), std::string::npos);
  EXPECT_EQ(refusal({.engine = "multi-paxos"}), "accepted");
  EXPECT_NE(
      refusal({.engine = "paxos"}).find("--engine 'paxos': expected one of raft, multi-paxos, zab"),
      std::string::npos);
  EXPECT_NE(refusal({.engine = ""}).find("--engine"), std::string::npos);
  EXPECT_NE(refusal({.reactors = 0}).find("--reactors"), std::string::npos);
  EXPECT_GE(resolve_flags(parse_config("reactors = 'auto'", "c.toml").value())->reactors, 1U);
  EXPECT_NE(refusal({.reactors = 65}).find("--reactors"), std::string::npos);
  EXPECT_NE(refusal({.name = "n1", .cluster = "n1=h:1,n1=h:2"}).find("twice"), std::string::npos);
}

TEST(Flags, TheCacheIsGivenInMebibytesAndHasADefault) {
  EXPECT_EQ(resolve_flags({.cache_mb = 2})->record_cache.bytes, 2U << 20U);
  EXPECT_EQ(resolve_flags({.cache_mb = 0})->record_cache.bytes, 0U);
  EXPECT_EQ(resolve_flags({})->record_cache.bytes, std::nullopt);
  EXPECT_NE(refusal({.scrub_mb = 1025}).find("--scrub-mb 1025: must be from 0 to 1024"),
            std::string::npos);
  EXPECT_NE(refusal({.copy_mb = -1}).find("(--copy-mb) -1: must be from 0 to 16384"),
            std::string::npos);
  EXPECT_NE(refusal({.label = "capacity=big"}).find("must be a number"), std::string::npos);
  EXPECT_EQ(resolve_flags({.copy_mb = 3})->replica_copy_bytes, 3U << 20U);
  EXPECT_EQ(resolve_flags({.scrub_mb = 0})->scrub_bytes, 0U);
  EXPECT_EQ(resolve_flags({.verify_hours = 2})->verify_interval, base::Duration::seconds(7200));
  EXPECT_NE(refusal({.verify_hours = -1}).find("--verify-hours -1: must be from 0"),
            std::string::npos);
}

TEST(Flags, TheMemoryOfClientsHoldsAtLeastOneOfThem) {
  EXPECT_EQ(resolve_flags({.client_memory_mb = 1024})->client_memory_bytes, std::size_t{1} << 30U);
  EXPECT_NE(refusal({.client_memory_mb = 255}).find("--client-memory-mb 255: must be from 256"),
            std::string::npos);
}

TEST(Flags, TlsIsAskedForByItsAddressesAndNeedsFiles) {
  const Flags files{.tls_cert_file = "c", .tls_key_file = "k"};
  const auto with = [&files](const Flags& flags) { return merge(flags, files); };
  EXPECT_EQ(refusal({.redis_tls = "127.0.0.1:6380"}),
            "TLS requires --tls-cert-file and --tls-key-file");
  EXPECT_NE(refusal(files).find("has no effect without"), std::string::npos);
  EXPECT_EQ(refusal(with({.redis_tls = "127.0.0.1:6380"})), "accepted");
  EXPECT_NE(
      refusal(with({.redis_tls = "6380"})).find("--redis-tls '6380' is not a valid HOST:PORT"),
      std::string::npos);
  EXPECT_NE(refusal(with({.http_tls = "127.0.0.1:6379"})).find("--redis and --http-tls are both"),
            std::string::npos);
  const base::Result<Settings> settled =
      resolve_flags(with({.redis = "off", .redis_tls = "127.0.0.1:6379"}));
  ASSERT_TRUE(settled.has_value()) << settled.error().context;
  EXPECT_EQ(settled->redis, "");
  EXPECT_NE(refusal({.http = "off"}).find("--http-tls"), std::string::npos);
  EXPECT_NE(refusal({.redis = ""}).find("--redis is empty"), std::string::npos);
}

TEST(Flags, CertificatesAreRequiredWhenACaIsGiven) {
  const auto proof = [](std::optional<std::string> authority, std::optional<std::string> asked) {
    const auto settled = resolve_flags({.redis_tls = "127.0.0.1:1",
                                        .tls_cert_file = "c",
                                        .tls_key_file = "k",
                                        .tls_ca_cert_file = std::move(authority),
                                        .tls_auth_clients = std::move(asked)});
    return settled.has_value() ? std::optional(settled->tls.client_verification) : std::nullopt;
  };
  EXPECT_EQ(proof({}, {}), tls::PeerVerification::none);
  EXPECT_EQ(proof("ca", {}), tls::PeerVerification::required);
  EXPECT_EQ(proof("ca", "no"), tls::PeerVerification::none);
  EXPECT_EQ(proof("ca", "optional"), tls::PeerVerification::optional);
  EXPECT_EQ(proof({}, "yes"), std::nullopt);
  EXPECT_EQ(proof("ca", "maybe"), std::nullopt);
  EXPECT_NE(refusal({.tls_cert_file = "c", .tls_key_file = "k", .peer_tls = "on"})
                .find("--tls-ca-cert-file"),
            std::string::npos);
}

// A listener that requires client certificates needs no other secret for remote clients.
TEST(Flags, CertificatesProtectAddressesBeyondThisMachine) {
  Flags flags{.peer = "10.0.0.1:1",
              .redis_tls = "10.0.0.1:2",
              .tls_cert_file = "c",
              .tls_key_file = "k",
              .tls_ca_cert_file = "ca",
              .peer_tls = "on"};
  EXPECT_EQ(refusal(flags), "accepted");
  flags.tls_auth_clients = "optional";
  EXPECT_NE(refusal(flags).find("--redis-tls 10.0.0.1:2 can be reached"), std::string::npos);
  flags.tls_auth_clients = "yes";
  flags.peer_tls = "both";
  EXPECT_NE(refusal(flags).find("--peer 10.0.0.1:1 can be reached"), std::string::npos);
}

TEST(Flags, ValuesMayBeInUpperCase) {
  EXPECT_EQ(resolve_flags({.log_level = "INFO"})->log_level, "info");
  EXPECT_EQ(resolve_flags({.log_io = "Thread"})->log_io, "thread");
  EXPECT_EQ(resolve_flags({.engine = "Raft"})->engine, "raft");
}

TEST(Flags, APasswordHidesOneInAnotherForm) {
  const Flags merged = merge({.requirepass_file = "f"}, {.requirepass = "p"});
  EXPECT_EQ(merged.requirepass, std::nullopt);
  EXPECT_EQ(resolve_flags(merged)->requirepass_file, "f");
  EXPECT_EQ(merge({}, {.requirepass = "p"}).requirepass, "p");
  EXPECT_NE(refusal({.requirepass = "p", .requirepass_file = "f"}).find("mutually exclusive"),
            std::string::npos);
  EXPECT_EQ(refusal({.redis = "0.0.0.0:6379", .requirepass_file = "p", .peer_secret = "f"}),
            "accepted");
}

TEST(Flags, AClusterVersionWaitsForMinutesOrForEver) {
  EXPECT_NE(refusal({.raise_version_after = "1h"}).find("minutes from 0"), std::string::npos);
  EXPECT_NE(refusal({.label = "zone"}).find("LABEL=VALUE"), std::string::npos);
  EXPECT_NE(refusal({.label = "zone=a,=b"}).find("'=b'"), std::string::npos);
  EXPECT_EQ(resolve_flags({.label = "zone=a,host=m7"})->labels.at("host"), "m7");
  for (const char* wrong :
       {"1", "2s", "", "m", "5 m", "5x", "-5", "366d", "99999999999999999999"}) {
    EXPECT_NE(refusal({.dead_after = wrong}).find("from 3"), std::string::npos) << wrong;
  }
  EXPECT_EQ(resolve_flags({.dead_after = "300"})->dead_after, base::Duration::seconds(300));
  EXPECT_EQ(resolve_flags({.dead_after = "30s"})->dead_after, base::Duration::seconds(30));
  EXPECT_EQ(resolve_flags({.dead_after = "5m"})->dead_after, base::Duration::seconds(300));
  EXPECT_NE(refusal({.redis_cluster = "s=here"}).find("HOST:PORT"), std::string::npos);
  EXPECT_EQ(resolve_flags({.redis_cluster = "s=127.0.0.1:1"})->redis_cluster.at("s"),
            "127.0.0.1:1");
  EXPECT_NE(refusal({.redis_keyspace = "s=here"}).find("HOST:PORT"), std::string::npos);
  EXPECT_NE(refusal({.redis_keyspace = "s=127.0.0.1:1,s=127.0.0.1:2"}).find("twice"),
            std::string::npos);
  EXPECT_EQ(
      resolve_flags({.redis_keyspace = "s=127.0.0.1:1,t=127.0.0.1:2"})->redis_keyspace.at("t"),
      "127.0.0.1:2");
  const auto advertising = [](const char* pairs) {
    return Flags{.redis_cluster = "s=127.0.0.1:1", .advertise_redis_cluster = pairs};
  };
  EXPECT_EQ(resolve_flags(advertising("s=db:2"))->advertise_redis_cluster.at("s"), "db:2");
  EXPECT_NE(refusal(advertising("s=0.0.0.0:2")).find("can connect to"), std::string::npos);
  EXPECT_NE(refusal(advertising("t=db:2")).find("has no address"), std::string::npos);
  EXPECT_EQ(resolve_flags({})->raise_version_after, base::Duration::seconds(3600));
  EXPECT_EQ(resolve_flags({.raise_version_after = "0"})->raise_version_after, base::Duration());
  EXPECT_EQ(resolve_flags({.raise_version_after = "never"})->raise_version_after, std::nullopt);
}

TEST(Flags, TheBoundOfClocksIsOffOrOneThatCanBeMeasured) {
  for (const std::int64_t wrong : {-1, 9, 5001}) {
    EXPECT_NE(refusal({.clock_offset_ms = wrong}).find("from 10 to 5000"), std::string::npos);
  }
  EXPECT_EQ(resolve_flags({.clock_offset_ms = 0})->clock_offset_max, base::Duration());
  EXPECT_EQ(resolve_flags({.clock_offset_ms = 10})->clock_offset_max,
            base::Duration::milliseconds(10));
  EXPECT_FALSE(resolve_flags({})->clock_offset_max.has_value());
}

TEST(Flags, ListeningBeyondLoopbackNeedsSecrets) {
  EXPECT_NE(refusal({.redis = "0.0.0.0:6379"}).find("--insecure"), std::string::npos);
  EXPECT_NE(refusal({.http = "10.0.0.1:80"}).find("--insecure"), std::string::npos);
  EXPECT_NE(refusal({.peer = "10.0.0.1:80", .requirepass = "p"}).find("--peer-secret"),
            std::string::npos);
  EXPECT_NE(refusal({.peer = "10.0.0.1:80", .peer_secret = "f"}).find("--requirepass-file"),
            std::string::npos);
  EXPECT_EQ(refusal({.redis = "0.0.0.0:6379", .insecure = true}), "accepted");
  EXPECT_EQ(refusal({.redis = "0.0.0.0:6379", .requirepass = "p", .peer_secret = "f"}), "accepted");
  EXPECT_EQ(refusal({.redis = "[::1]:6379"}), "accepted");
}

TEST(Flags, APasswordIsEnoughWhenOnlyClientsComeFromElsewhere) {
  EXPECT_EQ(refusal({.redis = "0.0.0.0:6379", .http = "0.0.0.0:8379", .requirepass = "p"}),
            "accepted");
  // All missing flags are reported in one message.
  EXPECT_NE(refusal({.peer = "0.0.0.0:7379", .redis = "0.0.0.0:6379"}).find("--peer-secret"),
            std::string::npos);
}

TEST(Flags, TheCachesMayFollowTheMemory) {
  const auto flags = parse_config("cache-mb = 'auto'\nblock-cache-mb = 8\n", "c.toml");
  ASSERT_TRUE(flags.has_value()) << flags.error().context;
  EXPECT_TRUE(describe_flags(*flags).contains(R"("cache-mb":"auto","block-cache-mb":8)"));
  EXPECT_EQ(resolve_flags(*flags)->record_cache.choose(1, 2), 2U);
  EXPECT_EQ(resolve_flags(*flags)->block_cache.choose(1, 2), 8U << 20U);
  EXPECT_EQ(resolve_flags({})->block_cache.choose(1, 2), 1U);
  EXPECT_TRUE(refusal({.block_cache_mb = 0}).contains("--block-cache-mb 0: must be from 1 to"));
  EXPECT_TRUE(parse_config("cache-mb = 'all'", "c.toml").error().context.contains("or \"auto\""));
  EXPECT_FALSE(parse_config("scrub-mb = 'auto'", "c.toml").has_value());
}

TEST(ConfigFile, HasTheNamesOfTheFlags) {
  const base::Result<Flags> flags = parse_config(
      "name = \"n1\"\ndata-dir = \"/d\"\nredis = \"127.0.0.1:1\"\nreactors = 1\n"
      "insecure = true\nlog-level = \"debug\"\nlog-io = \"thread\"\nlease = \"off\"\n"
      "cache-mb = 2048\nscrub-mb = 8\nraise-version-after = 15\n",
      "c.toml");
  ASSERT_TRUE(flags.has_value()) << flags.error().to_string();
  EXPECT_EQ(flags->name, "n1");
  EXPECT_EQ(flags->data_dir, "/d");
  EXPECT_EQ(flags->reactors, 1);
  EXPECT_EQ(flags->insecure, true);
  EXPECT_EQ(flags->log_io, "thread");
  EXPECT_EQ(flags->lease, "off");
  EXPECT_EQ(flags->cache_mb, 2048);
  EXPECT_EQ(flags->scrub_mb, 8);
  EXPECT_EQ(flags->raise_version_after, "15");
}

TEST(ConfigFile, AcceptsStandardAndReleasedNames) {
  for (const char* const text :
       {"snapshot-rate-mb = 7\nmax-clock-offset-ms = 900\nlease-reads = \"off\"\n",
        "copy-mb = 7\nclock-offset-ms = 900\nlease = \"off\"\n"}) {
    const base::Result<Flags> flags = parse_config(text, "c.toml");
    ASSERT_TRUE(flags.has_value()) << flags.error().to_string();
    EXPECT_EQ(flags->copy_mb, 7);
    EXPECT_EQ(flags->clock_offset_ms, 900);
    EXPECT_EQ(flags->lease, "off");
  }
  const base::Result<Flags> both = parse_config("snapshot-rate-mb = 1\ncopy-mb = 2\n", "c.toml");
  ASSERT_FALSE(both.has_value());
  EXPECT_TRUE(both.error().context.contains("c.toml:2: 'copy-mb' is an alias of"));
}

TEST(ConfigFile, UnknownAndMistypedKeysAreNamedWithTheirLine) {
  const base::Result<Flags> unknown = parse_config("name = \"n1\"\ndatadir = \"x\"\n", "c.toml");
  ASSERT_FALSE(unknown.has_value());
  EXPECT_NE(unknown.error().context.find("c.toml:2: unknown key 'datadir'"), std::string::npos);
  const base::Result<Flags> mistyped = parse_config("\nredis = 6379\n", "c.toml");
  ASSERT_FALSE(mistyped.has_value());
  EXPECT_NE(mistyped.error().context.find("c.toml:2: 'redis'"), std::string::npos);
  const base::Result<Flags> broken = parse_config("name = \n", "c.toml");
  ASSERT_FALSE(broken.has_value());
  EXPECT_NE(broken.error().context.find("c.toml:1:"), std::string::npos);
}

TEST(ConfigFile, TakesWhatWindowsSaves) {
  const std::string text = "name = \"n1\"\r\n";
  EXPECT_EQ(parse_config("\xEF\xBB\xBF" + text, "c.toml")->name, "n1");
  std::string wide = "\xFF\xFE";
  for (const char c : text) {
    wide += {c, '\0'};
  }
  EXPECT_EQ(parse_config(wide, "c.toml")->name, "n1");
  const base::Result<Flags> unmarked = parse_config(wide.substr(2), "c.toml");
  ASSERT_FALSE(unmarked.has_value());
  EXPECT_NE(unmarked.error().context.find("c.toml: it holds zero bytes"), std::string::npos);
}

TEST(Flags, AFlagOverridesTheFile) {
  const Flags merged = merge({.redis = "127.0.0.1:2"}, {.name = "n7", .redis = "127.0.0.1:1"});
  EXPECT_EQ(merged.redis, "127.0.0.1:2");
  EXPECT_EQ(merged.name, "n7");
}

}  // namespace
}  // namespace ostraka::server
