#include "cli/data/load_endpoints.h"

#include "cli/backup/backup_client.h"
#include "cli/commands.h"
#include "cli/terminal/progress.h"

#include <fmt/format.h>

#include <chrono>
#include <optional>
#include <string>

namespace ostraka::cli {
namespace {

constexpr BackupClient::Options kEndpointCheck{.wait_timeout = std::chrono::seconds(10)};

}  // namespace

void LoadEndpoints::declare(CLI::App& app) {
  app.add_flag("--all-endpoints", uses_all_,
               "Write through all nodes of --endpoint in parallel, instead of the first that "
               "answers; all of them must stay available");
}

int LoadEndpoints::choose(const RedisFlags& flags) {
  if (!uses_all_) {
    servers_ = {flags.server()};
    return kExitOk;
  }
  // The list may name several clusters, each of which would receive a part of the keys.
  std::optional<std::string> cluster;
  for (const client::RedisServer& server : flags.servers()) {
    console::Progress progress;
    const auto identity = BackupClient(server, kEndpointCheck, progress).identity();
    progress.end();
    if (!identity.has_value()) {
      print_error(fmt::format("--all-endpoints: {}: {}; nothing was written", server.address,
                              identity.error().context));
      return identity.error().code == base::ErrorCode::connection_refused ? kExitUnreachable
                                                                          : kExitFailed;
    }
    if (cluster.has_value() && *cluster != *identity) {
      print_error(
          fmt::format("--all-endpoints: {} and {} are in different clusters; nothing was written",
                      flags.servers().front().address, server.address));
      return kExitUsage;
    }
    cluster = *identity;
  }
  servers_ = flags.servers();
  return kExitOk;
}

base::Status LoadEndpoints::await_database(std::uint64_t database) const {
  if (!uses_all_) {
    return {};
  }
  for (const client::RedisServer& server : servers_) {
    console::Progress progress;
    const auto selected = BackupClient(server, kEndpointCheck, progress)
                              .call({"PING"}, static_cast<std::uint32_t>(database));
    progress.end();
    OSTRAKA_TRY(selected);
  }
  return {};
}

}  // namespace ostraka::cli
