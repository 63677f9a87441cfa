#include "node/server/security/exposure.h"

#include "gateway/auth/users.h"
#include "gateway/resp/acl/command_catalog.h"
#include "platform/net/address.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::server {
namespace {

namespace auth = gateway::auth;
namespace resp = gateway::resp;

enum class Service : std::uint8_t { peers, redis, http, etcd };

// An address that other machines can reach without a certificate.
struct ExposedAddress {
  Service service;
  std::string name;  // "--redis 0.0.0.0:6379"
};

bool has_password(const Settings& settings) {
  return !settings.requirepass.empty() || !settings.requirepass_file.empty();
}

// The address for peers comes first: it needs the most, so one message names all that is missing.
std::vector<ExposedAddress> exposed_addresses(const Settings& settings) {
  std::vector<ExposedAddress> exposed;
  const auto add = [&](Service service, const char* flag, const std::string& address,
                       bool needs_certificate) {
    const base::Result<net::Address> parsed = net::parse_address(address);
    const bool is_loopback = parsed.has_value() && net::is_loopback(*parsed);
    if (!settings.insecure && !address.empty() && !is_loopback && !needs_certificate) {
      exposed.push_back({.service = service, .name = fmt::format("--{} {}", flag, address)});
    }
  };
  const TlsSettings& tls = settings.tls;
  const bool checks_clients = tls.client_verification == tls::PeerVerification::required;
  add(Service::peers, "peer", settings.peer, tls.peers == TlsMode::on);
  add(Service::redis, "redis", settings.redis, false);
  add(Service::http, "http", settings.http, false);
  add(Service::redis, "redis-tls", tls.redis, checks_clients);
  add(Service::http, "http-tls", tls.http, checks_clients);
  for (const auto& [keyspace, address] : settings.redis_cluster) {
    add(Service::redis, "redis-cluster", address,
        checks_clients && tls.redis_cluster == TlsMode::on);
  }
  for (const auto& [keyspace, address] : settings.redis_keyspace) {
    add(Service::redis, "redis-keyspace", address,
        checks_clients && tls.redis_keyspace == TlsMode::on);
  }
  for (const auto& [keyspace, address] : settings.etcd) {
    add(Service::etcd, "etcd", address, checks_clients && tls.etcd == TlsMode::on);
  }
  return exposed;
}

// Health checks often run as a `nopass` user who may only PING.
bool may_run_more_than_ping(const auth::User& user) {
  const auto matters = [](resp::CommandId id) {
    return id != resp::CommandId::ping && !resp::is_allowed_unauthenticated(id);
  };
  return std::ranges::any_of(user.first_arguments,
                             [&](const auto& allowed) {
                               return matters(static_cast<resp::CommandId>(allowed.first));
                             }) ||
         std::ranges::any_of(resp::all_commands(), [&](const resp::CommandSpec& spec) {
           return user.may_run(resp::catalog_index(spec.id)) && matters(spec.id);
         });
}

// A user's name is no secret, so any `nopass` user counts, not only the default one.
bool is_open(const Settings& settings, const auth::User& user) {
  const bool needs_secret = user.is_from_file ? !user.no_password : has_password(settings);
  return user.is_on && !needs_secret && may_run_more_than_ping(user);
}

}  // namespace

base::Status check_exposure(const Settings& settings) {
  for (const auto& [service, name] : exposed_addresses(settings)) {
    // An etcd keyspace starts without users, and its first client could make itself the root user.
    if (service == Service::etcd) {
      return base::fail(
          base::ErrorCode::invalid_argument,
          fmt::format("{} can be reached from other machines, and the Redis password does not "
                      "protect it: require client certificates with --etcd-tls on and "
                      "--tls-ca-cert-file, or use --insecure",
                      name));
    }
    // The users of the ACL file do not apply to HTTP.
    const bool has_logins =
        has_password(settings) || (service != Service::http && !settings.aclfile.empty());
    const bool is_for_peers = service == Service::peers;
    if (!has_logins || (is_for_peers && settings.peer_secret_file.empty())) {
      return base::fail(
          base::ErrorCode::invalid_argument,
          fmt::format(
              "{} can be reached from other machines: set --requirepass-file{}, or use --insecure",
              name, is_for_peers ? " and --peer-secret" : ""));
    }
  }
  return {};
}

base::Result<std::vector<std::string>> check_users(const Settings& settings,
                                                   const std::string& acl_text) {
  std::vector<std::string> warnings;
  if (settings.aclfile.empty()) {
    return warnings;
  }
  const std::string file = "--aclfile " + settings.aclfile;
  auth::Users users(resp::command_catalog());
  if (const base::Status read = users.load(acl_text); !read.has_value()) {
    return base::fail(read.error().code, fmt::format("{}: {}", file, read.error().context));
  }
  const std::vector<ExposedAddress> exposed = exposed_addresses(settings);
  const auto redis = std::ranges::find(exposed, Service::redis, &ExposedAddress::service);
  for (const auto& [name, user] : users.all()) {
    if (const auto unknown = auth::unknown_rules_of(resp::command_catalog(), *user);
        !unknown.empty()) {
      warnings.push_back(fmt::format("{}: user {}: rules for unknown commands have no effect: {}",
                                     file, name, fmt::join(unknown, " ")));
    }
    if (!is_open(settings, *user)) {
      continue;
    }
    const std::string problem = fmt::format(
        "{}: user {} {}nopass, so clients can run commands without a password", file, name,
        user->is_from_file ? "is " : "has no ACL entry and no --requirepass-file, which means ");
    if (redis != exposed.end()) {
      return base::fail(base::ErrorCode::invalid_argument,
                        fmt::format("{}, and {} can be reached from other machines: give the user "
                                    "a password, disable the user, or use --insecure",
                                    problem, redis->name));
    }
    warnings.push_back(problem);
  }
  return warnings;
}

}  // namespace ostraka::server
