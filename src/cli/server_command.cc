#include "cli/commands.h"
#include "protocol/engines/engines.h"
#include "server/flags.h"
#include "server/run.h"

#include <CLI/CLI.hpp>

#include <csignal>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <string>

namespace ostraka::cli {

namespace {

constexpr const char* kServerHelp =
    "A flag overrides the same key of --config. Stops cleanly on SIGTERM and Ctrl-C; SIGHUP "
    "reads\n"
    "the files with secrets, users and certificates again.\n"
    "Exit codes: 0 stopped, 1 could not start, 2 wrong flags, 5 a write or sync of the data\n"
    "directory failed, 6 the cluster refuses this data directory.\n"
    "Examples:\n"
    "  ostraka server\n"
    "  ostraka server --name n1 --data-dir d1 --redis 127.0.0.1:6401 --http 127.0.0.1:8401 \\\n"
    "    --cluster n1=127.0.0.1:7401,n2=127.0.0.1:7402,n3=127.0.0.1:7403\n"
    "  ostraka server --name n4 --data-dir d4 --peer 127.0.0.1:7404 --redis 127.0.0.1:6404 \\\n"
    "    --http 127.0.0.1:8404 --join 127.0.0.1:7401";

class ServerCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("server", "Run one node");
    app->add_option("--config", config_, "TOML file whose keys are the names of these flags");
    app->add_option("--name", flags_.name, "Name of this node in its cluster (n1)");
    app->add_option("--data-dir", flags_.data_dir, "Where the data is (./ostraka.data)");
    app->add_option("--peer", flags_.peer,
                    "HOST:PORT for the other nodes (as before; of a new node its --cluster entry, "
                    "or 127.0.0.1:7379)");
    app->add_option("--advertise", flags_.advertise,
                    "HOST:PORT where the other nodes reach this one (--peer)");
    app->add_option("--cluster", flags_.cluster,
                    "Members n1=HOST:PORT,n2=HOST:PORT,… of a new cluster, or where they are after "
                    "a move");
    app->add_option("--engine", flags_.engine,
                    "Replication engine of a new cluster: " + protocol::engine_names() + " (" +
                        std::string(protocol::kDefaultEngine) + "); --join takes the cluster's");
    app->add_option("--join", flags_.join,
                    "HOST:PORT of any member: enter its cluster as a learner");
    app->add_option("--redis", flags_.redis,
                    "HOST:PORT for Redis clients; off with --redis-tls (127.0.0.1:6379)");
    app->add_option("--http", flags_.http,
                    "HOST:PORT for health, metrics, status, administration; off with --http-tls "
                    "(127.0.0.1:8379)");
    declare_tls(*app);
    app->add_option("--reactors", flags_.reactors, "Event loops; this version runs 1");
    declare_secrets(*app);
    app->add_option("--log-level", flags_.log_level, "debug, info, warning, error or off (info)");
    app->add_option("--log-io", flags_.log_io,
                    "How batches of the log are written: auto (io_uring where the kernel takes "
                    "it, for sockets as well) or thread, without io_uring (auto)");
    app->add_option("--lease", flags_.lease,
                    "on, or off: reads ask a quorum each time; for machines that may be stopped "
                    "without their clocks showing it, on all nodes alike (on)");
    app->add_option("--cache-mb", flags_.cache_mb,
                    "MiB of memory for records that were read or written lately (320; less below 2 "
                    "GiB of memory)");
    app->add_option("--client-memory-mb", flags_.client_memory_mb,
                    "MiB of memory for requests and replies that clients leave half done (512; "
                    "less below 2 GiB of memory)");
    app->add_option("--scrub-mb", flags_.scrub_mb,
                    "MiB of stored data read in a second to find damage; 0 = none (4)");
    app->add_option("--verify-hours", flags_.verify_hours,
                    "Hours between background consistency checks of a shard; 0 = none (24)");
    app->add_option("--copy-mb", flags_.copy_mb,
                    "MiB a second read for, and sent to, new copies of shards; 0 = no bound (32)");
    app->add_option("--raise-version-after", flags_.raise_version_after,
                    "Minutes from when every node knows a new cluster version until it is in force "
                    "and the release before cannot come back, or never (60)");
    app->add_option("--label", flags_.label,
                    "Where this node stands, as zone=a,host=m7: copies of a shard are kept apart");
    app->add_option("--redis-cluster", flags_.redis_cluster,
                    "KEYSPACE=HOST:PORT,…: addresses for clients of Redis Cluster, one for each "
                    "keyspace cut by slots");
    app->add_option("--advertise-redis-cluster", flags_.advertise_redis_cluster,
                    "KEYSPACE=HOST:PORT,…: where those clients reach this node (--redis-cluster)");
    app->add_option(
        "--dead-after", flags_.dead_after,
        "Silence, in seconds or as 30s or 5m, until a node is given up and its copies of "
        "shards are made good on others (300)");
    app->add_option(
        "--clock-offset-ms", flags_.clock_offset_ms,
        "By how much this node's clock may differ from a majority's before it is fenced "
        "and their time is used; 0 = no bound (500)");
    app->footer(kServerHelp);
    return app;
  }

  int run() override {
    server::Flags flags = flags_;
    if (!config_.empty()) {
      std::ifstream file(config_, std::ios::binary);
      if (!file) {
        complain("--config " + config_ + ": cannot be read");
        return kExitUsage;
      }
      const std::string text{std::istreambuf_iterator<char>(file),
                             std::istreambuf_iterator<char>()};
      const base::Result<server::Flags> from_file = server::parse_config(text, config_);
      if (!from_file.has_value()) {
        complain(from_file.error().context);
        return kExitUsage;
      }
      flags = server::merge(flags_, *from_file);
    }
    if (const char* password = std::getenv("OSTRAKA_REQUIREPASS");
        password != nullptr && *password != '\0') {
      flags = server::merge(flags, {.requirepass = password});
    }
    const base::Result<server::Settings> settings = server::settle(flags);
    if (!settings.has_value()) {
      complain(settings.error().context);
      return kExitUsage;
    }
    std::signal(SIGPIPE, SIG_IGN);  // it serves whether anybody reads its messages or not
    return static_cast<int>(server::run({.settings = *settings,
                                         .version = std::string(version()),
                                         .executable = own_path(),
                                         .config_file = config_}));
  }

 private:
  void declare_secrets(CLI::App& app) {
    app.add_option("--requirepass", flags_.requirepass,
                   "Password of clients; other users can see it in the list of processes");
    app.add_option("--requirepass-file", flags_.requirepass_file,
                   "File whose one line is the password of clients (or OSTRAKA_REQUIREPASS)");
    app.add_option("--aclfile", flags_.aclfile,
                   "File with the users of Redis clients and their rights, as Redis writes it");
    app.add_option("--peer-secret", flags_.peer_secret,
                   "File with the secret that all nodes share (16 characters or more)");
    app.add_flag_callback(
        "--insecure", [this] { flags_.insecure = true; },
        "Listen beyond this machine without password and secret");
  }
  void declare_tls(CLI::App& app) {
    app.add_option("--redis-tls", flags_.redis_tls, "HOST:PORT for Redis clients with TLS");
    app.add_option("--http-tls", flags_.http_tls, "HOST:PORT for HTTPS");
    app.add_option(
        "--tls-cert-file", flags_.tls_cert_file,
        "File with the certificate of this node, and those between it and its authority");
    app.add_option("--tls-key-file", flags_.tls_key_file, "File with the key of the certificate");
    app.add_option("--tls-ca-cert-file", flags_.tls_ca_cert_file,
                   "File with the certificates of the authorities that are believed");
    app.add_option("--tls-auth-clients", flags_.tls_auth_clients,
                   "Whether clients show a certificate of those authorities: yes, no or optional "
                   "(yes with --tls-ca-cert-file)");
    app.add_option("--peer-tls", flags_.peer_tls,
                   "TLS between the nodes: on, both (with those that speak it, while a cluster "
                   "moves) or off (off)");
    app.add_option("--redis-cluster-tls", flags_.redis_cluster_tls,
                   "TLS on the addresses of --redis-cluster: on, both (TLS and plaintext) or off "
                   "(what --redis and --redis-tls serve)");
  }

  std::string config_;
  server::Flags flags_;
};

}  // namespace

std::unique_ptr<Command> make_server_command() { return std::make_unique<ServerCommand>(); }

}  // namespace ostraka::cli
