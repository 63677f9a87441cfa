#include "node/server/run.h"

#include "base/assert.h"
#include "base/prng.h"
#include "node/node.h"
#include "node/server/backup/child_backups.h"
#include "node/server/backup/scheduled_backups.h"
#include "node/server/json_log.h"
#include "node/server/process/event_loops.h"
#include "node/server/process/linux_process.h"
#include "node/server/process/memory_limit.h"
#include "node/server/process/service_manager.h"
#include "node/server/process/stderr_log.h"
#include "node/server/process/stop_limit.h"
#include "node/server/secrets.h"
#include "node/server/security/data_directory.h"
#include "node/server/security/encryption.h"
#include "node/server/security/exposure.h"
#include "platform/engine_rocksdb/engine_rocksdb.h"
#include "platform/file/posix_file_system.h"
#include "platform/http2/library.h"
#include "platform/lua/lua_interpreter.h"
#include "platform/net/reactor.h"
#include "platform/tls/secrets.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

namespace ostraka::server {

namespace {

// Write errors are ignored: the server does not depend on anyone reading this output.
void notify(std::FILE* stream, const std::string& text) {
  static_cast<void>(std::fputs(text.c_str(), stream));
  static_cast<void>(std::fflush(stream));
  std::clearerr(stream);
}

void last_line(const std::string& text) {
  std::fflush(stdout);
  if (is_json_log()) {
    write_json_record("error", text);
  } else {
    notify(stderr, "ostraka: " + text + "\n");
  }
}

struct Advice {
  base::ErrorCode code;
  const char* text;
};

// Like node::Options::stop_limit, for what that limit cannot interrupt: a hung disk call.
constexpr unsigned kStopSeconds = 5;

// The remedy for each error. The error's own text describes the problem.
constexpr std::array kAdvice{
    Advice{base::ErrorCode::address_in_use, "; stop the other process or choose another port"},
    Advice{base::ErrorCode::busy, "; stop the other process or choose another --data-dir"},
    Advice{base::ErrorCode::identity_mismatch,
           "; check --data-dir: a new node needs its own directory"},
    Advice{base::ErrorCode::permission_denied,
           "; check the owner and the permissions, or choose another --data-dir or port"},
    Advice{base::ErrorCode::corruption,
           "; the directory was not modified: restore it, or remove this member and add it again "
           "with another --data-dir"},
    Advice{base::ErrorCode::format_unknown, "; written by a newer release: use that release"},
    Advice{base::ErrorCode::disk_full, "; free space on the file system"},
};

const char* advice_for(base::ErrorCode code) {
  const auto* at = std::ranges::find(kAdvice, code, &Advice::code);
  return at == kAdvice.end() ? "" : at->text;
}

// Prefers the error's context where the generic text misleads: a locked directory is "busy", whose
// text is about queues. The same applies to an error about a flag.
std::string start_line(const base::Error& error) {
  const bool is_context_sufficient = error.context.starts_with("--") ||
                                     error.code == base::ErrorCode::busy ||
                                     error.code == base::ErrorCode::unauthenticated ||
                                     error.code == base::ErrorCode::identity_mismatch ||
                                     error.code == base::ErrorCode::already_exists;
  return (is_context_sufficient ? error.context : error.to_string()) + advice_for(error.code);
}

// Binds and releases each listen address before the data directory is touched, so that a port in
// use leaves no trace there. An existing directory stores its own peer address.
std::string problem_of_addresses(const Settings& settings, port::Network& network) {
  std::error_code unreadable;  // opening the directory reports the cause
  const bool is_old = std::filesystem::exists(settings.data_dir + "/IDENTITY", unreadable);
  std::vector<std::unique_ptr<port::Listener>> opened;
  for (const auto& [flag, address] : listening(settings)) {
    if (address == &settings.peer && !settings.peer_given && is_old) {
      continue;
    }
    auto listener = network.listen(*address, [](std::unique_ptr<port::Stream>) {});
    if (!listener.has_value()) {
      const base::Error& error = listener.error();
      const std::size_t reason = error.context.rfind(": ");
      return fmt::format("--{} {}: {}{}", flag, *address,
                         error.context.substr(reason == std::string::npos ? 0 : reason + 2),
                         error.code == base::ErrorCode::invalid_argument
                             ? "; it must be an address of this machine"
                             : advice_for(error.code));
    }
    opened.push_back(std::move(*listener));
  }
  return std::string();
}

std::uint64_t files_wanted() {
  // Files needed in addition to clients: storage engine tables, log segments and peers.
  constexpr std::uint64_t kOwnFiles = 512;
  return node::Options{}.redis.clients_max + kOwnFiles;
}

// Direct reads open each table a second time.
std::uint64_t files_for_direct_reads() {
  return files_wanted() + static_cast<std::uint64_t>(engine_rocksdb::Options{}.open_files_max);
}

// Each further table takes two of the spare files. With too few, reads reopen tables continually.
int open_tables_max(std::uint64_t file_limit) {
  constexpr std::uint64_t kMoreTablesMax = 16'128;  // 16,384 tables in all, about 1 TB
  const std::uint64_t spare = file_limit - std::min(file_limit, files_for_direct_reads());
  return engine_rocksdb::Options{}.open_files_max +
         static_cast<int>(std::min(spare / 2, kMoreTablesMax));
}

// Returns the limit, and warns if it is still too low.
std::uint64_t raise_file_limit(node::Log& log) {
  const std::uint64_t limit = raise_open_files_limit();
  if (const std::uint64_t wanted = files_wanted(); limit < wanted) {
    log.write(node::LogLevel::warning,
              fmt::format("the open file limit is {}, below the {} that {} clients need; raise the "
                          "limit (ulimit -Hn, or LimitNOFILE in systemd)",
                          limit, wanted, node::Options{}.redis.clients_max));
  }
  return limit;
}

// The sizes from the flags, or else the defaults for this memory limit.
MemorySizes memory_sizes(const Settings& settings, const MemoryLimit& memory) {
  const node::Options full;
  const MemorySizes defaults =
      scale_defaults({.cache_bytes = full.state.cache_bytes,
                      .block_cache_bytes = engine_rocksdb::Options{}.cache_bytes,
                      .client_bytes = full.redis.memory_bytes_max},
                     memory.bytes);
  const MemorySizes grown = grow_caches(defaults, memory.bytes);
  return {.cache_bytes = settings.record_cache.choose(defaults.cache_bytes, grown.cache_bytes),
          .block_cache_bytes =
              settings.block_cache.choose(defaults.block_cache_bytes, grown.block_cache_bytes),
          .client_bytes = settings.client_memory_bytes.value_or(defaults.client_bytes)};
}

// The kernel kills a process at its cgroup limit without a message, so the log names it beforehand.
void report_memory(const Settings& settings, const MemoryLimit& memory, node::Log& log) {
  const MemorySizes sizes = memory_sizes(settings, memory);
  const bool is_short = memory.bytes < kMemoryBytesMin;
  log.write(is_short ? node::LogLevel::warning : node::LogLevel::info,
            fmt::format("memory: {} MiB available ({}), --block-cache-mb {}, --cache-mb {}, "
                        "--client-memory-mb {}{}",
                        memory.bytes >> 20U, memory.source, sizes.block_cache_bytes >> 20U,
                        sizes.cache_bytes >> 20U, sizes.client_bytes >> 20U,
                        is_short ? fmt::format("; below the minimum of {} MiB, large values or "
                                               "heavy load can make the node run out of memory",
                                               kMemoryBytesMin >> 20U)
                                 : std::string()));
}

// If io_uring is not permitted, the server writes its log on a thread instead.
void choose_log_io(const std::string& log_io, net::ReactorGroup& reactors, node::Log& log) {
  if (log_io == "thread") {
    log.write(node::LogLevel::info, "the write-ahead log uses a writer thread (--log-io thread)");
    return;
  }
  const base::Status opened = reactors.open_rings();
  log.write(
      node::LogLevel::info,
      opened.has_value()
          ? "the write-ahead log uses io_uring"
          : fmt::format("the write-ahead log uses a writer thread: io_uring is unavailable ({})",
                        opened.error().context));
}

const char* directory_advice(const base::Error& error) {
  if (error.code == base::ErrorCode::not_found) {
    return "; create its parent directory first, or choose another --data-dir";
  }
  return error.code == base::ErrorCode::permission_denied ? advice_for(error.code)
                                                          : "; choose another --data-dir";
}

// On failure, logs the reason and returns false.
bool open_directories(const Settings& settings, port::Network& network, DataDirectory& directory) {
  if (const std::string problem = problem_of_addresses(settings, network); !problem.empty()) {
    last_line(problem);
    return false;
  }
  const std::string& path = settings.data_dir;
  auto opened = file::open_file_system(path);
  if (!opened.has_value()) {
    last_line(fmt::format("data directory {}: {}{}", path, opened.error().context,
                          directory_advice(opened.error())));
    return false;
  }
  if (const base::Status keyed = directory.open(*std::move(opened)); !keyed.has_value()) {
    last_line(start_line(keyed.error()));
    return false;
  }
  return true;
}

class Listener final : public node::NodeListener {
 public:
  Listener(net::Reactor& reactor, ServiceManager& manager, const Settings& settings)
      : reactor_(reactor), manager_(manager), settings_(settings) {}

  void on_ready(const node::Addresses& addresses) override {
    ready_ = true;
    std::string where;
    for (const auto& [what, address] : {std::pair{"redis", &addresses.redis},
                                        {"http", &addresses.http},
                                        {"redis with TLS", &addresses.redis_tls},
                                        {"http with TLS", &addresses.http_tls}}) {
      where += address->empty() ? "" : fmt::format("{} {}, ", what, *address);
    }
    for (const auto& [keyspace, address] : addresses.redis_keyspace) {
      where += fmt::format("redis-keyspace {}={}, ", keyspace, address);
    }
    for (const auto& [keyspace, address] : addresses.etcd) {
      where += fmt::format("etcd {}={}, ", keyspace, address);
    }
    std::string line = fmt::format("ready to serve: {}peers {}, node {}, data {}", where,
                                   addresses.peer, settings_.name, settings_.data_dir);
    serving_ = fmt::format("serving redis on {}",
                           addresses.redis.empty() ? addresses.redis_tls : addresses.redis);
    // Signals are handled once the reactor runs. Before that, a supervisor that reacts to this line
    // with SIGTERM or SIGHUP would kill the process.
    reactor_.post([this, text = std::move(line)] {
      // Container runtimes merge both streams into one log.
      notify(stdout, settings_.logs_json ? json_record("info", text) : text + "\n");
      manager_.ready(serving_);
    });
  }
  void on_fatal(const base::Error& reason) override {
    if (!fatal_.has_value()) {
      fatal_ = reason;
    }
    reactor_.stop();
  }
  [[nodiscard]] const std::optional<base::Error>& fatal() const { return fatal_; }
  [[nodiscard]] bool was_ready() const { return ready_; }
  // Call after ServiceManager::reloading().
  void ready_again() {
    if (ready_) {
      manager_.ready(serving_);
    }
  }

 private:
  net::Reactor& reactor_;
  ServiceManager& manager_;
  const Settings& settings_;
  std::string serving_;
  std::optional<base::Error> fatal_;
  bool ready_ = false;
};

// Generates an unpredictable secret.
std::string generate_secret(std::size_t bytes) {
  std::string secret;
  while (secret.size() < bytes) {
    const std::uint64_t drawn = random_seed();
    secret.append(reinterpret_cast<const char*>(&drawn), sizeof drawn);
  }
  secret.resize(bytes);
  return secret;
}

node::Options node_options(const RunOptions& options, Secrets secrets, const MemoryLimit& memory) {
  const Settings& settings = options.settings;
  node::Options out;
  out.name = settings.name;
  out.version = options.version;
  out.peer_listen = settings.peer_given ? settings.peer : "";
  out.may_listen = [settings](const std::string& address) {
    Settings stored = settings;
    stored.peer = address;
    return check_exposure(stored);
  };
  out.advertise = settings.advertise;
  out.redis_listen = settings.redis;
  out.http_listen = settings.http;
  out.redis_tls_listen = settings.tls.redis;
  out.http_tls_listen = settings.tls.http;
  out.cluster = settings.cluster;
  out.engine = settings.engine;
  out.join = settings.join;
  out.discover = settings.discover;
  out.peer_secret = std::move(secrets.peer);
  out.raise_version_after = settings.raise_version_after;
  out.labels = settings.labels;
  out.redis_cluster = settings.redis_cluster;
  out.redis_keyspace = settings.redis_keyspace;
  out.advertise_redis_cluster = settings.advertise_redis_cluster;
  out.etcd.listen = settings.etcd;
  out.etcd.advertise = settings.advertise_etcd;
  out.etcd.is_https = settings.tls.etcd == TlsMode::on;
  out.etcd.progress_interval = settings.etcd_progress_interval.value_or(out.etcd.progress_interval);
  out.etcd.request_bytes_max = settings.etcd_max_request_bytes;
  out.etcd.txn_operations_max = settings.etcd_max_txn_ops;
  out.etcd.client_names = settings.etcd_client_names;
  out.store.clock_offset_max = settings.clock_offset_max.value_or(out.store.clock_offset_max);
  out.dead_after = settings.dead_after.value_or(out.dead_after);
  out.config_file = options.config_file;
  out.flags_json = options.flags_json;
  out.sentinel_names = settings.sentinel_names;
  out.sentinel_announce = settings.sentinel_announce;
  out.sentinel_roles = settings.sentinel_roles;
  out.executable = options.executable;
  out.seed = random_seed();
  out.audit_bytes_max = settings.audit_bytes.value_or(out.audit_bytes_max);
  out.redis.password = std::move(secrets.password);
  out.standby = {.login = {.user = settings.standby_login.user,
                           .password = std::move(secrets.standby_password)},
                 .lock_user = settings.lock_login.user,
                 .lock_password = std::move(secrets.lock_password)};
  out.redis.generate_secret = generate_secret;
  const MemorySizes sizes = memory_sizes(settings, memory);
  out.redis.memory_bytes_max = sizes.client_bytes;
  if (!settings.lease_reads) {
    out.store.lease_reads = store::LeaseReads::never;
  }
  out.store.replica.has_free_memory = [limit = memory.bytes](std::size_t bytes) {
    return allocated_bytes() + bytes <= limit;
  };
  out.state.cache_bytes = sizes.cache_bytes;
  out.tables = settings.tables;
  out.store.scrub_bytes_per_second =
      settings.scrub_bytes.value_or(out.store.scrub_bytes_per_second);
  out.consistency.interval = settings.verify_interval.value_or(out.consistency.interval);
  out.store.snapshot_bytes_per_second =
      settings.replica_copy_bytes.value_or(out.store.snapshot_bytes_per_second);
  return out;
}

ExitCode exit_code_of(const base::Error& fatal, bool was_ready) {
  if (fatal.code == base::ErrorCode::identity_mismatch) {
    return ExitCode::refused;
  }
  return was_ready ? ExitCode::storage_failed : ExitCode::failed;
}

// Does not return if the node had a fatal error.
void end_at_fatal(const Listener& listener) {
  const std::optional<base::Error>& fatal = listener.fatal();
  if (fatal.has_value()) {
    const bool refused = fatal->code == base::ErrorCode::identity_mismatch;
    last_line(refused ? fatal->context : start_line(*fatal));
    // Skips destructors, which could write: the state of the files is unknown.
    std::fflush(nullptr);
    std::_Exit(static_cast<int>(exit_code_of(*fatal, listener.was_ready())));
  }
}

// On failure, logs the reason and returns false.
bool open_encryption(Encryption& encryption, DataDirectory& directory, std::size_t client_bytes) {
  base::Status read = encryption.read_files();
  if (read.has_value()) {
    read = directory.read_keys();
  }
  if (!read.has_value()) {
    last_line(read.error().context);
    return false;
  }
  encryption.open(client_bytes);
  return true;
}

void log_warnings(const std::vector<std::string>& warnings, node::Log& log) {
  for (const std::string& warning : warnings) {
    log.write(node::LogLevel::warning, warning);
  }
}

// Includes the secrets and users read from files. On failure, logs the reason and returns none.
std::optional<node::Options> read_options(const RunOptions& options, const MemoryLimit& memory,
                                          node::Log& log) {
  base::Result<Secrets> secrets = read_secrets(options.settings);
  if (!secrets.has_value()) {
    last_line(secrets.error().context);
    return std::nullopt;
  }
  const std::string users = std::move(secrets->users);
  const auto warnings = check_users(options.settings, users);
  if (!warnings.has_value()) {
    last_line(warnings.error().context);
    return std::nullopt;
  }
  log_warnings(secrets->warnings, log);
  log_warnings(*warnings, log);
  node::Options out = node_options(options, std::move(*secrets), memory);
  if (!options.settings.aclfile.empty()) {  // otherwise the node follows the cluster's users
    const base::Status loaded = out.redis.users->load(users);
    OSTRAKA_ASSERT(loaded.has_value(), "check_users() has parsed the same text");
  }
  return out;
}

// Handles SIGHUP by rereading the secret files. Invalid files change nothing.
void read_files_again(const Settings& settings, Encryption& encryption, node::Node& node,
                      node::Log& log) {
  if (const base::Status read = encryption.read_files(); !read.has_value()) {
    log.write(node::LogLevel::error,
              fmt::format("SIGHUP: {}; the certificate is unchanged", read.error().context));
  }
  base::Result<Secrets> secrets = read_secrets(settings);
  if (!secrets.has_value()) {
    log.write(node::LogLevel::error,
              fmt::format("SIGHUP: {}; the secrets are unchanged", secrets.error().context));
    return;
  }
  log_warnings(secrets->warnings, log);
  if (const auto warnings = check_users(settings, secrets->users); warnings.has_value()) {
    log_warnings(*warnings, log);
    const base::Status loaded =
        settings.aclfile.empty() ? base::Status() : node.load_users(secrets->users);
    OSTRAKA_ASSERT(loaded.has_value(), "check_users() has parsed the same text");
  } else {
    log.write(node::LogLevel::error,
              fmt::format("SIGHUP: {}; the users are unchanged", warnings.error().context));
  }
  node.change_secrets(std::move(secrets->password), std::move(secrets->peer));
  node.change_standby_passwords(std::move(secrets->standby_password),
                                std::move(secrets->lock_password));
  log.write(node::LogLevel::info, "SIGHUP: the secret files were reloaded");
}

// Signals that a tool or a closed terminal may send must not end the server, even during startup.
void ignore_harmless_signals() {
  for (const int signal : {SIGHUP, SIGUSR1, SIGUSR2}) {
    std::signal(signal, SIG_IGN);
  }
}

MemoryLimit prepare_process() {
  ignore_harmless_signals();
  MemoryLimit memory = find_memory_limit();
  exit_when_out_of_memory(memory);
  return memory;
}

// Also raises the limit of open files.
engine_rocksdb::Options engine_options(const Settings& settings, const MemoryLimit& memory,
                                       node::Log& log) {
  const std::uint64_t file_limit = raise_file_limit(log);
  return {.cache_bytes = memory_sizes(settings, memory).block_cache_bytes,
          .open_files_max = open_tables_max(file_limit),
          .direct_reads = file_limit >= files_for_direct_reads()};
}

node::EngineFactory engine_factory(engine_rocksdb::Options options, port::ReactorGroup& reactors) {
  options.reactors = &reactors;
  return [options](port::FileSystem& files, port::Executor& executor) {
    return engine_rocksdb::open(files, executor, options);
  };
}

std::unique_ptr<port::Interpreter> make_interpreter(node::Log& log) {
  script::Options options;
  options.log = [&log](int level, base::ByteView line) {
    constexpr node::LogLevel kLevels[] = {node::LogLevel::debug, node::LogLevel::debug,
                                          node::LogLevel::info, node::LogLevel::warning};
    log.write(kLevels[level], fmt::format("script: {}", line));
  };
  return script::make_lua_interpreter(std::move(options));
}

}  // namespace

ExitCode run(const RunOptions& options) {
  const MemoryLimit memory = prepare_process();
  StderrLog log(options.settings.log_level);
  std::optional<node::Options> prepared = read_options(options, memory, log);
  if (!prepared) {
    return ExitCode::usage;
  }
  const engine_rocksdb::Options engine = engine_options(options.settings, memory, log);
  DataDirectory directory(options.settings, log);  // outlives the reactor, whose jobs may write
  EventLoops loops(options.settings.reactors);
  net::Reactor& reactor = loops.main();
  prepared->redis.turn_began = [&reactor] { return reactor.turn_began(); };
  Encryption encryption(loops.group(), options.settings.tls, log);
  if (!open_encryption(encryption, directory, prepared->redis.memory_bytes_max)) {
    return ExitCode::usage;
  }
  ScheduledBackups schedule(options.settings, *prepared->redis.users, reactor, log);
  LinuxProcess process(loops.group(), encryption, schedule);
  if (!open_directories(options.settings, loops.group().network(), directory)) {
    return ExitCode::failed;
  }
  prepared->audit_entry = directory.audit_entry();
  const std::unique_ptr<port::Interpreter> interpreter = make_interpreter(log);
  http2::Library http2;
  ServiceManager manager(reactor, log);
  Listener listener(reactor, manager, options.settings);
  node::Environment environment{.executor = reactor,
                                .network = loops.client_network(),
                                .files = directory.files(),
                                .open_engine = engine_factory(engine, loops.group()),
                                .process = process,
                                .log = log,
                                .interpreter = interpreter.get(),
                                .http2 = &http2,
                                .secrets = &tls::secrets(),
                                .reactors = &loops.group(),
                                .audit_files = directory.audit_files(),
                                .open_store = options.open_store};
  ChildBackups backups(options.settings);
  environment.backups = backups.if_configured();
  encryption.add_networks(environment);
  auto node = std::make_unique<node::Node>(std::move(environment), std::move(*prepared), listener);
  if (const base::Status started = node->start(); !started.has_value()) {
    last_line(start_line(started.error()));
    return ExitCode::failed;
  }
  choose_log_io(options.settings.log_io, loops.group(), log);
  report_memory(options.settings, memory, log);
  schedule.start(*node);
  bool stopping = false;
  reactor.on_signals({SIGINT, SIGTERM, SIGHUP}, [&](int signal) {
    if (signal == SIGHUP && !stopping) {
      manager.reloading();
      read_files_again(options.settings, encryption, *node, log);
      directory.reload_keys(reactor);
      listener.ready_again();
    } else if (!std::exchange(stopping, true)) {
      manager.stopping();
      schedule.stop();
      log.write(node::LogLevel::info, fmt::format("signal {}: stopping", signal));
      limit_shutdown_time(kStopSeconds);
      node->stop([&reactor] { reactor.stop(); });
    }
  });
  reactor.run();
  end_at_fatal(listener);
  node.reset();
  log.write(node::LogLevel::info, "stopped");
  return ExitCode::stopped;
}  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the node owns the engine factory

}  // namespace ostraka::server
