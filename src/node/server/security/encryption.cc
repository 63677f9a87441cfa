#include "node/server/security/encryption.h"

#include "platform/relay/network.h"
#include "platform/tls/mixed_network.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>
#include <utility>

namespace ostraka::server {
namespace {

constexpr std::int64_t kDayMs = std::int64_t{24} * 3600 * 1000;
// Leaves enough time to obtain a new certificate. The warning repeats daily.
constexpr std::int64_t kWarnedDays = 30;
// A separate lane, so that peer handshakes do not queue after client handshakes.
constexpr unsigned kLaneOfNodes = 61;
constexpr std::size_t kHandshakeBytes = 64U << 10;  // OpenSSL's memory per handshake in progress

}  // namespace

Encryption::Encryption(port::ReactorGroup& reactors, const TlsSettings& settings, node::Log& log)
    : reactors_(reactors),
      executor_(reactors.executor(port::kMainReactor)),
      settings_(settings),
      log_(log),
      files_(executor_, settings, log, [this](TlsCredentials read) { use(std::move(read)); }),
      warning_(executor_.make_timer([this] { warn_of_expiry(); })) {}

void Encryption::use(TlsCredentials credentials) {
  reactors_.run_exclusively([&] { credentials_ = std::move(credentials); });
  if (!settings_.cert_file.empty()) {
    report_certificate();
  }
}

void Encryption::report_certificate() {
  log_.write(node::LogLevel::info,
             fmt::format("TLS: the certificate in {} is valid until {}", settings_.cert_file,
                         tls::date_of(credentials_.own.expires_at())));
  if (settings_.peers != TlsMode::off && !credentials_.own.allows_client_auth()) {
    log_.write(
        node::LogLevel::error,
        fmt::format(
            "TLS: the certificate in {} lacks clientAuth, so other nodes reject connections from "
            "this node; --peer-tls needs a certificate with extendedKeyUsage=serverAuth,clientAuth",
            settings_.cert_file));
  }
  if (!(settings_.standby_ca_cert_file.empty() && settings_.lock_ca_cert_file.empty()) &&
      !credentials_.own.allows_client_auth()) {
    log_.write(node::LogLevel::warning,
               fmt::format("TLS: the certificate in {} lacks clientAuth, so this node presents no "
                           "certificate to the paired cluster and the failover lock",
                           settings_.cert_file));
  }
  warn_of_expiry();
}

std::unique_ptr<port::Network> Encryption::wrap(port::Executor& executor, port::Network& plain,
                                                TlsMode mode,
                                                const tls::NetworkOptions& options) const {
  return mode == TlsMode::on ? tls::make_network(executor, plain, credentials_.own, options)
         : mode == TlsMode::both
             ? tls::make_mixed_network(executor, plain, credentials_.own, options)
             : nullptr;
}

std::unique_ptr<port::Network> Encryption::for_clients(TlsMode mode,
                                                       tls::NetworkOptions options) const {
  if (mode == TlsMode::off || reactors_.size() == 1) {
    return wrap(executor_, reactors_.network(), mode, options);
  }
  // The limit holds for the process, and each reactor counts its own handshakes.
  options.handshakes_max =
      std::max<std::size_t>(options.handshakes_max / (reactors_.size() - 1), 1);
  return relay::make_network(reactors_, [&](port::Executor& executor, port::Network& plain) {
    return wrap(executor, plain, mode, options);
  });
}

void Encryption::open(std::size_t client_bytes) {
  port::Network& plain = reactors_.network();
  const auto log = [this](std::string_view line) { log_.write(node::LogLevel::warning, line); };
  const tls::NetworkOptions client_verification{
      .verify_clients = settings_.client_verification,
      .handshakes_max = client_bytes / 8 / kHandshakeBytes,
      .log = log};
  if (!settings_.redis.empty() || !settings_.http.empty()) {
    for_clients_ = for_clients(TlsMode::on, client_verification);
  }
  for_redis_cluster_ = for_clients(settings_.redis_cluster, client_verification);
  for_redis_keyspace_ = for_clients(settings_.redis_keyspace, client_verification);
  tls::NetworkOptions with_http2 = client_verification;
  with_http2.application_protocols = {"h2", "http/1.1"};  // gRPC clients insist on ALPN
  for_etcd_ = for_clients(settings_.etcd, with_http2);
  const tls::NetworkOptions of_nodes{.verify_clients = tls::PeerVerification::of_node,
                                     .verify_servers = tls::PeerVerification::of_node,
                                     .handshake_lane = kLaneOfNodes,
                                     .log = log};
  for_peers_ = wrap(executor_, plain, settings_.peers, of_nodes);
  const tls::NetworkOptions by_host_name{.verify_servers = tls::PeerVerification::required,
                                         .handshake_lane = kLaneOfNodes};
  if (!settings_.standby_ca_cert_file.empty()) {
    for_standby_ = tls::make_network(executor_, plain, credentials_.standby, by_host_name);
  }
  if (!settings_.lock_ca_cert_file.empty()) {
    for_lock_ = tls::make_network(executor_, plain, credentials_.lock, by_host_name);
  }
  files_.watch();
}

void Encryption::add_networks(node::Environment& environment) const {
  environment.secure_network = for_clients_.get();
  environment.peer_network = for_peers_ == nullptr ? &reactors_.network() : for_peers_.get();
  environment.redis_cluster_network = for_redis_cluster_.get();
  environment.redis_keyspace_network = for_redis_keyspace_.get();
  environment.etcd_network = for_etcd_.get();
  environment.standby_network = for_standby_.get();
  environment.lock_network = for_lock_.get();
}

void Encryption::warn_of_expiry() {
  const std::int64_t left =
      credentials_.own.expires_at().as_milliseconds() - executor_.wall_now().as_milliseconds();
  if (left <= 0) {
    log_.write(node::LogLevel::error, fmt::format("TLS: the certificate in {} has expired and will "
                                                  "be rejected; replace it",
                                                  settings_.cert_file));
  } else if (left < kWarnedDays * kDayMs) {
    log_.write(node::LogLevel::warning,
               fmt::format("TLS: the certificate in {} expires in {} days; replace it",
                           settings_.cert_file, left / kDayMs));
  }
  warning_->arm(executor_.now() + base::Duration::milliseconds(kDayMs));
}

std::optional<base::WallTime> Encryption::certificate_expires_at() const {
  return settings_.cert_file.empty() ? std::nullopt : std::optional(credentials_.own.expires_at());
}

void Encryption::append_metrics(base::MetricsText& out) const {
  out.gauge({"ostraka_tls_certificate_end_seconds",
             "Expiry time of this node's certificate, in seconds since 1970; +Inf without TLS."},
            !settings_.cert_file.empty()
                ? static_cast<double>(credentials_.own.expires_at().as_milliseconds()) / 1000
                : std::numeric_limits<double>::infinity());
}

}  // namespace ostraka::server
