// Behaviour of commands that starts with a cluster version, because nodes of an older release would
// misread or ignore it (docs/design/0008).
#pragma once

#include "codec/types/long_string.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/plan.h"
#include "gateway/resp/server/server_context.h"
#include "model/cluster_version.h"

#include <cstddef>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

// Cursors of SCAN, HSCAN, SSCAN and ZSCAN are below 2^53, so that a double holds them exactly.
[[nodiscard]] inline bool has_short_cursors(const ServerContext& server) {
  return server.info.cluster_version() >= model::kClusterVersionShortCursors;
}

// APPEND carries the size limit of a string in its log entry.
[[nodiscard]] inline bool limits_append(const ServerContext& server) {
  return server.info.cluster_version() >= model::kClusterVersionAppendLimit;
}

// The error reply while older nodes may still be in the cluster; otherwise an empty string.
[[nodiscard]] inline std::string newer_command_error(const ServerContext& server,
                                                     std::string_view feature) {
  if (server.info.cluster_version() >= model::kClusterVersionNewerCommands) {
    return {};
  }
  const std::string refusal =
      "ERR " + std::string(feature) + " needs cluster version 5: upgrade every node";
  return std::string(version_error(server, refusal));
}

// For encoders. False: the plan has that error.
[[nodiscard]] inline bool allows_newer_command(const EncodeContext& context,
                                               std::string_view feature, Plan& plan) {
  const std::string error = newer_command_error(context.server, feature);
  return error.empty() || plan.fail(error);
}

// The size up to which APPEND, SETRANGE, SETBIT and BITFIELD may grow a string. A plain string is
// limited like an argument, because every edit rewrites it and every reader needs it whole.
[[nodiscard]] inline std::size_t string_bytes_max(const ServerContext& server) {
  return server.info.cluster_version() >= model::kClusterVersionChunkedStrings
             ? codec::kStringBytesMax
             : server.options.connection.requests.bulk_bytes_max;
}

}  // namespace ostraka::gateway::resp
