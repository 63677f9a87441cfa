// The subcommand `server`: declares the server's flags and runs a node.
#include "cli/commands.h"
#include "cli/store/store_url.h"
#include "node/server/flags.h"
#include "node/server/json_log.h"
#include "node/server/run.h"
#include "protocol/engines/engines.h"

#include <CLI/CLI.hpp>

#include <csignal>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <string>

namespace ostraka::cli {

namespace {

constexpr const char* kServerHelp =
    "Flags override the keys of --config. SIGTERM and Ctrl-C stop the node cleanly; SIGHUP "
    "reloads\n"
    "the secret, ACL, certificate and encryption key files.\n"
    "Exit codes: 0 stopped, 1 could not start, 2 invalid flags, 5 a write or sync of the data\n"
    "directory failed, 6 the cluster rejected this data directory, 7 out of memory.\n"
    "Examples:\n"
    "  ostraka server\n"
    "  ostraka server --etcd 127.0.0.1:2379\n"
    "  ostraka server --name n1 --data-dir d1 --redis 127.0.0.1:6401 --http 127.0.0.1:8401 \\\n"
    "    --cluster n1=127.0.0.1:7401,n2=127.0.0.1:7402,n3=127.0.0.1:7403\n"
    "  ostraka server --name n4 --data-dir d4 --peer 127.0.0.1:7404 --redis 127.0.0.1:6404 \\\n"
    "    --http 127.0.0.1:8404 --join 127.0.0.1:7401";

class ServerCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("server", "Run a node");
    app->add_option("--config", config_, "TOML file whose keys are the names of these flags");
    app->add_option(
        "--name", flags_.name,
        "Name of this node in its cluster (default: n1; with --discover, the host name)");
    app->add_option("--data-dir", flags_.data_dir, "Data directory (default: ./ostraka.data)");
    app->add_option("--peer", flags_.peer,
                    "HOST:PORT to listen on for other nodes (default: the previous address; for a "
                    "new node, its --cluster entry or 127.0.0.1:7379)");
    app->add_option("--advertise", flags_.advertise,
                    "HOST:PORT that other nodes use to reach this node (default: --peer)");
    app->add_option("--cluster", flags_.cluster,
                    "Initial members of a new cluster as n1=HOST:PORT,n2=HOST:PORT,…, or the "
                    "members' new addresses after a move");
    app->add_option("--engine", flags_.engine,
                    "Replication engine of a new cluster: " + protocol::engine_names() +
                        " (default: " + std::string(protocol::kDefaultEngine) +
                        "); with --join, the cluster's engine is used");
    app->add_option("--join", flags_.join,
                    "Join an existing cluster as a learner through the HOST:PORT of any member");
    declare_discovery(*app);
    app->add_option(
        "--redis", flags_.redis,
        "HOST:PORT for Redis clients, or off if --redis-tls is set (default: 127.0.0.1:6379)");
    app->add_option("--http", flags_.http,
                    "HOST:PORT for health checks, metrics, status and the admin API, or off if "
                    "--http-tls is set (default: 127.0.0.1:8379)");
    declare_etcd(*app);
    declare_tls(*app);
    declare_sentinel(*app);
    app->add_option("--reactors", flags_.reactors,
                    "Number of event loops, 1 to 64. The first routes commands; the others run "
                    "the shards of keyspaces and serve the sockets of clients (default: 1)");
    declare_secrets(*app);
    declare_log(*app);
    app->add_option("--log-io", flags_.log_io,
                    "I/O method for the write-ahead log: auto (io_uring if the kernel allows it, "
                    "also for sockets) or thread (no io_uring) (default: auto)");
    app->add_option(
        "--lease-reads,--lease", flags_.lease,
        "Leader lease reads: on or off. With off, every read is confirmed by a quorum; set it on "
        "all nodes if machines can be suspended without their clocks advancing (default: on)");
    app->add_option("--cache-mb", flags_.cache_mb,
                    "Record cache size in MiB (default: 320; less on machines with under 2 GiB)");
    app->add_option("--client-memory-mb", flags_.client_memory_mb,
                    "Memory limit in MiB for partially received requests and unsent replies "
                    "(default: 512; less on machines with under 2 GiB)");
    app->add_option("--scrub-mb", flags_.scrub_mb,
                    "Rate in MiB per second at which stored data is scanned for corruption; 0 = "
                    "disabled (default: 4)");
    app->add_option(
        "--verify-hours", flags_.verify_hours,
        "Hours between background consistency checks of a shard; 0 = disabled (default: 24)");
    app->add_option("--snapshot-rate-mb,--copy-mb", flags_.copy_mb,
                    "Rate limit in MiB per second for snapshots sent to new replicas; 0 = "
                    "unlimited (default: 32)");
    app->add_option("--raise-version-after", flags_.raise_version_after,
                    "Minutes to wait, once every node supports a new cluster version, before "
                    "activating it, or never. Activation prevents a downgrade (default: 60)");
    declare_placement(*app);
    declare_standby(*app);
    app->footer(kServerHelp);
    return app;
  }

  int run() override {
    server::Flags flags = flags_;
    if (!config_.empty()) {
      std::ifstream file(config_, std::ios::binary);
      if (!file) {
        print_error("--config " + config_ + ": cannot be read");
        return kExitUsage;
      }
      const std::string text{std::istreambuf_iterator<char>(file),
                             std::istreambuf_iterator<char>()};
      const base::Result<server::Flags> from_file = server::parse_config(text, config_);
      if (!from_file.has_value()) {
        print_error(from_file.error().context);
        return kExitUsage;
      }
      flags = server::merge(flags_, *from_file);
      apply_log_format(flags.log_format.value_or(""));
    }
    if (const char* password = std::getenv("OSTRAKA_REQUIREPASS");
        password != nullptr && *password != '\0') {
      flags = server::merge(flags, {.requirepass = password});
    }
    const base::Result<server::Settings> settings = server::resolve_flags(flags);
    if (!settings.has_value()) {
      print_error(settings.error().context);
      return kExitUsage;
    }
    std::signal(SIGPIPE, SIG_IGN);  // keep serving even if the log output is closed
    return static_cast<int>(server::run({.settings = *settings,
                                         .version = std::string(version()),
                                         .executable = own_path(),
                                         .config_file = config_,
                                         .flags_json = server::describe_flags(flags),
                                         .open_store = open_store_for_node}));
  }

 private:
  void declare_discovery(CLI::App& app) {
    app.add_option("--discover", flags_.discover,
                   "Seed nodes as [NAME=]HOST:PORT,…, the same on every node. A node with an empty "
                   "directory forms a cluster with them, joins theirs, or replaces its lost disk");
  }

  void declare_placement(CLI::App& app) {
    app.add_option("--label", flags_.label,
                   "Locality labels of this node, such as zone=a,host=m7; a shard's replicas are "
                   "spread across their values");
    app.add_option("--redis-cluster", flags_.redis_cluster,
                   "KEYSPACE=HOST:PORT,…: listen addresses for Redis Cluster clients, one per "
                   "keyspace sharded by slots");
    app.add_option("--advertise-redis-cluster", flags_.advertise_redis_cluster,
                   "KEYSPACE=HOST:PORT,…: addresses announced to Redis Cluster clients (default: "
                   "--redis-cluster)");
    declare_backups(app);
    declare_shared_storage(app);
    app.add_option("--dead-after", flags_.dead_after,
                   "Time until an unreachable node is declared dead and its shards are "
                   "re-replicated, in seconds or as a duration such as 30s or 5m (default: 300)");
    app.add_option(
        "--max-clock-offset-ms,--clock-offset-ms", flags_.clock_offset_ms,
        "Maximum offset between this node's clock and the majority's; beyond it, the clock is "
        "fenced and the majority's time is used; 0 = unlimited (default: 500)");
  }

  void declare_backups(CLI::App& app) {
    app.add_option("--backup-dir", flags_.backup_dir,
                   "Directory or URL, such as s3://BUCKET/PREFIX, for scheduled backups and for "
                   "those started in the web console (default: none)");
    app.add_option("--backup-every", flags_.backup_every,
                   "Interval of scheduled backups, such as 1h; set it on every node, because the "
                   "leader runs them (default: none)");
    app.add_option("--backup-keep", flags_.backup_keep,
                   "Period that scheduled backups must cover, such as 7d; older restore points are "
                   "deleted (default: all are kept)");
    app.add_option("--backup-continuous", flags_.backup_continuous,
                   "Archive every change, for point-in-time restore. The nodes retain changes for "
                   "this long, such as 6h, while backups fail (default: off)");
    app.add_option("--backup-full-every", flags_.backup_full_every,
                   "Interval of full backups in the schedule (default: as --backup-keep)");
    app.add_option("--backup-rate-mb", flags_.backup_rate_mb,
                   "Read rate limit of scheduled backups in MB per second; 0 = unlimited "
                   "(default: 8)");
    app.add_option("--backup-user", flags_.backup_user,
                   "User that scheduled backups log in as (default: a built-in user that can only "
                   "back up)");
    app.add_option("--backup-password-file", flags_.backup_password_file,
                   "File with the password of --backup-user");
  }

  void declare_shared_storage(CLI::App& app) {
    app.add_option("--store-cache-mb", flags_.store_cache_mb,
                   "Disk space for cached tables of shared storage, in MiB (default: 4096)");
    app.add_option("--store-memory-mb", flags_.store_memory_mb,
                   "Memory for cached tables of shared storage, in MiB (default: 128)");
    app.add_option("--store-backlog-mb", flags_.store_backlog_mb,
                   "Writes to a keyspace that this node keeps until its store has them, in MiB; "
                   "further writes are refused (default: 1024)");
    app.add_option("--store-flush-after", flags_.store_flush_after,
                   "Time after which a shard uploads even a few writes (default: 30s)");
    app.add_option("--store-collect-every", flags_.store_collect_every,
                   "Interval of the search for unused tables in the stores (default: 2m)");
  }

  void declare_standby(CLI::App& app) {
    app.add_option("--standby-user", flags_.standby_user,
                   "User as which this node logs in to the paired cluster (default: default)");
    app.add_option("--standby-password-file", flags_.standby_password_file,
                   "File that contains the password at the paired cluster on a single line "
                   "(default: no login)");
    app.add_option("--standby-ca-cert-file", flags_.standby_ca_cert_file,
                   "Connect to the paired cluster with TLS, and trust the CA certificates in this "
                   "file (default: plaintext)");
    app.add_option("--lock-user", flags_.lock_user,
                   "etcd user as which this node logs in to the failover lock (default: no login)");
    app.add_option("--lock-password-file", flags_.lock_password_file,
                   "File that contains the password of --lock-user on a single line");
    app.add_option("--lock-ca-cert-file", flags_.lock_ca_cert_file,
                   "File with the trusted CA certificates for a failover lock with https URLs");
  }

  void declare_log(CLI::App& app) {
    app.add_option("--log-level", flags_.log_level,
                   "debug, info, warning, error or off (default: info)");
    // Applied while parsing, so that an error about another flag has this format too.
    app.add_option("--log-format", flags_.log_format,
                   "text, or json for one JSON object per line (default: text)")
        ->each(apply_log_format)
        ->trigger_on_parse();
  }

  static void apply_log_format(const std::string& format) {
    if (format == "json") {
      server::use_json_log();
    }
  }

  void declare_sentinel(CLI::App& app) {
    app.add_option("--sentinel-name", flags_.sentinel_name,
                   "NAME,…: act as a Redis Sentinel for these master names on the Redis ports; set "
                   "it on all nodes (default: off)");
    app.add_option("--sentinel-announce", flags_.sentinel_announce,
                   "HOST or HOST:PORT at which Sentinel clients reach this node (default: from "
                   "--redis and --redis-tls)");
  }

  void declare_etcd(CLI::App& app) {
    app.add_option("--etcd", flags_.etcd,
                   "[KEYSPACE=]HOST:PORT,…: listen addresses for etcd clients, one per keyspace; "
                   "repeatable. Without a name it serves the keyspace 'etcd', which the cluster "
                   "creates once (default: none)")
        ->join(',');
    app.add_option("--advertise-etcd", flags_.advertise_etcd,
                   "[KEYSPACE=]URL,…: URLs that etcd clients see in the member list, such as "
                   "https://db1.example.com:2379; repeatable (default: from --etcd)")
        ->join(',');
    app.add_option("--etcd-progress-interval", flags_.etcd_progress_interval,
                   "Interval of progress notifications to idle etcd watches that ask for them, "
                   "such as 5s (default: 10m)");
    app.add_option("--etcd-max-request-bytes", flags_.etcd_max_request_bytes,
                   "Largest etcd request, from 1024 to 16777216 bytes (default: 1572864)");
    app.add_option("--etcd-max-txn-ops", flags_.etcd_max_txn_ops,
                   "Most operations in an etcd transaction, from 1 to 10000 (default: 128)");
    app.add_option("--etcd-client-names", flags_.etcd_client_names,
                   "NAME,…: common names of the client certificates that may use the etcd "
                   "addresses (default: all)");
  }

  void declare_secrets(CLI::App& app) {
    app.add_option("--requirepass", flags_.requirepass,
                   "Client password; visible to other users in the process list");
    app.add_option(
        "--requirepass-file", flags_.requirepass_file,
        "File that contains the client password on a single line (or OSTRAKA_REQUIREPASS)");
    app.add_option(
        "--aclfile", flags_.aclfile,
        "ACL file in the Redis format, which this node uses instead of the cluster's users");
    app.add_option(
        "--audit-dir", flags_.audit_dir,
        "Directory for the audit log of logins, denials and admin actions (default: none)");
    app.add_option("--audit-mb", flags_.audit_mb,
                   "Size of all files of the audit log together (default: 100)");
    app.add_option("--peer-secret", flags_.peer_secret,
                   "File with the secret that all nodes share (at least 16 characters)");
    app.add_option("--encryption-key-file", flags_.encryption_key_file,
                   "File with the master keys for encryption at rest, from 'ostraka key generate'; "
                   "set it from the first start of a data directory (default: no encryption)");
    app.add_flag_callback(
        "--insecure", [this] { flags_.insecure = true; },
        "Allow listening on non-loopback addresses without a password and a peer secret, and for "
        "etcd clients without client certificates");
  }
  void declare_tls(CLI::App& app) {
    app.add_option("--redis-tls", flags_.redis_tls, "HOST:PORT for Redis clients with TLS");
    app.add_option("--http-tls", flags_.http_tls, "HOST:PORT for HTTPS");
    app.add_option("--tls-cert-file", flags_.tls_cert_file,
                   "Certificate file of this node, including intermediate certificates");
    app.add_option("--tls-key-file", flags_.tls_key_file, "Private key file of the certificate");
    app.add_option("--tls-ca-cert-file", flags_.tls_ca_cert_file,
                   "File with the trusted CA certificates");
    app.add_option("--tls-auth-clients", flags_.tls_auth_clients,
                   "Require client certificates signed by a trusted CA: yes, no or optional "
                   "(default: yes if --tls-ca-cert-file is set)");
    app.add_option("--peer-tls", flags_.peer_tls,
                   "TLS between nodes: on, both (TLS and plaintext, for a rolling migration) or "
                   "off (default: off)");
    app.add_option("--redis-cluster-tls", flags_.redis_cluster_tls,
                   "TLS on the --redis-cluster addresses: on, both (TLS and plaintext) or off "
                   "(default: follows --redis and --redis-tls)");
    app.add_option("--etcd-tls", flags_.etcd_tls,
                   "TLS on the --etcd addresses: on, both (TLS and plaintext) or off (default: "
                   "follows --redis and --redis-tls)");
  }

  std::string config_;
  server::Flags flags_;
};

}  // namespace

std::unique_ptr<Command> make_server_command() { return std::make_unique<ServerCommand>(); }

}  // namespace ostraka::cli
