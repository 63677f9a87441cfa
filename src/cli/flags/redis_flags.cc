#include "cli/flags/redis_flags.h"

#include "cli/client/endpoint_errors.h"
#include "cli/commands.h"
#include "cli/flags/password_flags.h"
#include "cli/help/sections.h"

#include <fmt/format.h>

#include <utility>

namespace ostraka::cli {
namespace {

std::string complaint_of(const client::RedisServer& server, const base::Error& error) {
  return client::error_message_about(
      server.address, error,
      {.example = "127.0.0.1:6379", .kind = "Redis", .uses_tls = server.tls != nullptr});
}

// Connects, and makes sure that a Redis server answers.
base::Result<client::RedisClient> reach(const client::RedisServer& server) {
  OSTRAKA_ASSIGN(client::RedisClient client, server.connect(client::kResponseTimeout));
  if (!server.password.empty() || !server.user.empty()) {
    return client;
  }
  OSTRAKA_ASSIGN(const client::Reply alive, client.call({"PING"}));
  if (alive.is_connection_limit()) {
    return base::fail(base::ErrorCode::busy, alive.text);
  }
  if (alive.is_error() && alive.text.starts_with("NOAUTH")) {
    return base::fail(base::ErrorCode::unauthenticated,
                      alive.text + " Use --password-file, and --user for an ACL user");
  }
  return client;
}

}  // namespace

void RedisFlags::declare(CLI::App& app) {
  declare_in_section(app, kConnectionSection, [&] {
    app.add_option("--endpoint", endpoints_,
                   "Redis address or URL of any node, or a comma-separated list (default: "
                   "OSTRAKA_ENDPOINT or 127.0.0.1:6379)")
        ->envname("OSTRAKA_ENDPOINT");
    add_user_flag(app, user_);
    add_password_flags(app, password_);
    tls_.declare(app);
  });
}

int RedisFlags::load() {
  const auto endpoints = client::parse_endpoints(endpoints_, client::PortKind::redis, "--endpoint");
  if (!endpoints.has_value()) {
    cli::print_error(endpoints.error().context);
    return kExitUsage;
  }
  candidates_.clear();
  for (const client::ListedEndpoint& endpoint : *endpoints) {
    auto credentials = tls_.load_for(endpoint);
    if (!credentials.has_value()) {
      cli::print_error(credentials.error().context);
      return kExitUsage;
    }
    candidates_.push_back({.address = endpoint.address,
                           .user = endpoint.user.empty() ? user_ : endpoint.user,
                           .password = endpoint.password.empty() ? password_ : endpoint.password,
                           .tls = *std::move(credentials)});
  }
  server_ = candidates_.front();
  return kExitOk;
}

int RedisFlags::connect(client::RedisClient& client) {
  std::vector<std::string> complaints;
  for (const client::RedisServer& candidate : candidates_) {
    base::Result<client::RedisClient> connected = reach(candidate);
    if (connected.has_value()) {
      client = *std::move(connected);
      server_ = candidate;
      return kExitOk;
    }
    if (connected.error().code == base::ErrorCode::unauthenticated) {
      cli::print_error(fmt::format("{}: {}", candidate.address, connected.error().context));
      return kExitFailed;
    }
    complaints.push_back(complaint_of(candidate, connected.error()));
  }
  cli::print_error(fmt::format("{}", fmt::join(complaints, "; ")));
  return kExitUnreachable;
}

void RedisFlags::print_error(const base::Error& error) const {
  cli::print_error(complaint_of(server_, error));
}

}  // namespace ostraka::cli
