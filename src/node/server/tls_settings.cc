// Resolves and validates the TLS flags.
#include "node/server/flags.h"

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <utility>

namespace ostraka::server {
namespace {

constexpr std::string_view kOff = "off";

std::unexpected<base::Error> bad(std::string context) {
  return base::fail(base::ErrorCode::invalid_argument, std::move(context));
}

// "off" leaves only the TLS listener.
base::Status resolve_plaintext_address(const char* flag, std::string& plain,
                                       const std::string& secure) {
  if (plain.empty()) {
    return bad(fmt::format("--{} is empty: expected HOST:PORT or off", flag));
  }
  if (plain != kOff) {
    return {};
  }
  if (secure.empty()) {
    return bad(fmt::format("--{} off requires --{}-tls", flag, flag));
  }
  plain.clear();
  return {};
}

base::Status resolve_client_verification(const Flags& flags, TlsSettings& out) {
  const std::string asked =
      flags.tls_auth_clients.value_or(out.ca_cert_file.empty() ? "no" : "yes");
  if (asked != "yes" && asked != "no" && asked != "optional") {
    return bad(fmt::format("--tls-auth-clients '{}': expected yes, no or optional", asked));
  }
  if (asked != "no" && out.ca_cert_file.empty()) {
    return bad(
        fmt::format("--tls-auth-clients {} requires --tls-ca-cert-file with the CA that signs "
                    "client certificates",
                    asked));
  }
  out.client_verification = asked == "no"    ? tls::PeerVerification::none
                            : asked == "yes" ? tls::PeerVerification::required
                                             : tls::PeerVerification::optional;
  return {};
}

base::Result<TlsMode> parse_tls_mode(const char* flag, const std::string& asked) {
  if (asked != "off" && asked != "both" && asked != "on") {
    return bad(fmt::format("--{} '{}': expected on, both or off", flag, asked));
  }
  return asked == "on" ? TlsMode::on : asked == "both" ? TlsMode::both : TlsMode::off;
}

// TLS between nodes is always mutual.
base::Status resolve_peer_tls(const Flags& flags, TlsSettings& out) {
  const std::string asked = flags.peer_tls.value_or("off");
  OSTRAKA_ASSIGN(out.peers, parse_tls_mode("peer-tls", asked));
  if (out.peers != TlsMode::off && out.ca_cert_file.empty()) {
    return bad(fmt::format(
        "--peer-tls {} requires --tls-ca-cert-file with the CA that signs node certificates",
        asked));
  }
  return {};
}

// A keyspace has one address of each kind. By default it serves the clients that the
// ordinary addresses serve, so that closing the plaintext address leaves no other one open.
base::Status resolve_keyspace_tls(const Flags& flags, Settings& out) {
  const char* const usual = out.tls.redis.empty() ? "off" : out.redis.empty() ? "on" : "both";
  OSTRAKA_ASSIGN(out.tls.redis_cluster,
                 parse_tls_mode("redis-cluster-tls", flags.redis_cluster_tls.value_or(usual)));
  OSTRAKA_ASSIGN(out.tls.redis_keyspace,
                 parse_tls_mode("redis-keyspace-tls", flags.redis_keyspace_tls.value_or(usual)));
  OSTRAKA_ASSIGN(out.tls.etcd, parse_tls_mode("etcd-tls", flags.etcd_tls.value_or(usual)));
  return {};
}

}  // namespace

base::Status resolve_tls(const Flags& flags, Settings& out) {
  TlsSettings& tls = out.tls;
  tls = {.redis = flags.redis_tls.value_or(""),
         .http = flags.http_tls.value_or(""),
         .cert_file = flags.tls_cert_file.value_or(""),
         .key_file = flags.tls_key_file.value_or(""),
         .ca_cert_file = flags.tls_ca_cert_file.value_or(""),
         .standby_ca_cert_file = flags.standby_ca_cert_file.value_or(""),
         .lock_ca_cert_file = flags.lock_ca_cert_file.value_or("")};
  OSTRAKA_TRY(resolve_plaintext_address("redis", out.redis, tls.redis));
  OSTRAKA_TRY(resolve_plaintext_address("http", out.http, tls.http));
  OSTRAKA_TRY(resolve_peer_tls(flags, tls));
  OSTRAKA_TRY(resolve_keyspace_tls(flags, out));
  const bool has_files = !tls.cert_file.empty() && !tls.key_file.empty();
  const bool has_a_file = !tls.cert_file.empty() || !tls.key_file.empty();
  // A connection to another cluster may present the certificate, but does not need one.
  const bool connects = !tls.standby_ca_cert_file.empty() || !tls.lock_ca_cert_file.empty();
  const bool uses_files = tls.is_enabled() || (connects && has_a_file);
  if (uses_files && !has_files) {
    return bad("TLS requires --tls-cert-file and --tls-key-file");
  }
  if (!uses_files && has_a_file) {
    return bad(
        "--tls-cert-file has no effect without --redis-tls, --http-tls, --etcd-tls or --peer-tls");
  }
  return resolve_client_verification(flags, tls);
}

}  // namespace ostraka::server
