// A server's TLS: its certificate, monitored for expiry, and the networks that present it.
//
// Threads: the main reactor; the other reactors read the certificate and write to the log. The
// reactors, the settings and the log outlive it.
#pragma once

#include "base/metrics_text.h"
#include "base/result.h"
#include "node/environment.h"
#include "node/server/flags.h"
#include "node/server/security/tls_files.h"
#include "platform/tls/network.h"
#include "port/executor.h"
#include "port/network.h"
#include "port/reactor_group.h"

#include <cstddef>
#include <memory>
#include <optional>

namespace ostraka::server {

class Encryption {
 public:
  Encryption(port::ReactorGroup& reactors, const TlsSettings& settings, node::Log& log);
  Encryption(const Encryption&) = delete;
  Encryption& operator=(const Encryption&) = delete;

  // Reads the files, at startup and on SIGHUP. Invalid files change nothing. Errors:
  // invalid_argument; the context names the flag, the file and the problem.
  [[nodiscard]] base::Status read_files() { return files_.read(); }
  // Call once, after read_files(). Handshakes use at most an eighth of `client_bytes` per network.
  // From then on, changed files are reloaded.
  void open(std::size_t client_bytes);
  // Call after open(). A network stays null where the settings ask for no TLS, except that
  // the peers always get a network of the main reactor.
  void add_networks(node::Environment& environment) const;
  void append_metrics(base::MetricsText& out) const;
  [[nodiscard]] std::optional<base::WallTime> certificate_expires_at() const;

 private:
  // Both return null for TlsMode::off.
  [[nodiscard]] std::unique_ptr<port::Network> wrap(port::Executor& executor, port::Network& plain,
                                                    TlsMode mode,
                                                    const tls::NetworkOptions& options) const;
  [[nodiscard]] std::unique_ptr<port::Network> for_clients(TlsMode mode,
                                                           tls::NetworkOptions options) const;
  void use(TlsCredentials credentials);
  void report_certificate();
  void warn_of_expiry();

  port::ReactorGroup& reactors_;
  port::Executor& executor_;
  const TlsSettings& settings_;
  node::Log& log_;
  TlsCredentials credentials_;
  TlsFiles files_;
  std::unique_ptr<port::Network> for_clients_;
  std::unique_ptr<port::Network> for_redis_cluster_;
  std::unique_ptr<port::Network> for_redis_keyspace_;
  std::unique_ptr<port::Network> for_etcd_;
  std::unique_ptr<port::Network> for_peers_;
  std::unique_ptr<port::Network> for_standby_;
  std::unique_ptr<port::Network> for_lock_;
  std::unique_ptr<port::Timer> warning_;
};

}  // namespace ostraka::server
