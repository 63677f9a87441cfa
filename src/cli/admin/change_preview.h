// --dry-run and --yes of the commands that change a keyspace: prints the guarantees before and
// after the change, and asks before one is weakened.
#pragma once

#include "cli/admin/admin_client.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <optional>

namespace ostraka::cli {

class ChangePreview {
 public:
  void declare(CLI::App& command);
  // Returns an exit code if the command ends here. Otherwise the caller posts `body` to `path`; it
  // then has the confirmation, if one is needed.
  [[nodiscard]] std::optional<int> review(const AdminEndpoint& endpoint, const char* path,
                                          nlohmann::ordered_json& body) const;

 private:
  bool is_dry_run_ = false;
  bool is_confirmed_ = false;
};

}  // namespace ostraka::cli
