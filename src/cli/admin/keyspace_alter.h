// `keyspace show` and `keyspace alter`: print the settings of a keyspace, and change them online.
#pragma once

#include "cli/admin/admin_client.h"
#include "cli/admin/change_preview.h"
#include "cli/admin/keyspace_flags.h"

#include <CLI/CLI.hpp>

#include <optional>
#include <string>

namespace ostraka::cli {

class KeyspaceChanges {
 public:
  void declare(CLI::App& keyspace);
  [[nodiscard]] bool parsed() const { return show_->parsed() || alter_->parsed(); }
  [[nodiscard]] int run();

 private:
  void declare_alter();
  int alter();

  AdminEndpoint endpoint_;
  std::string name_;
  std::optional<KeyspaceFlags> flags_;
  std::optional<std::string> new_name_;
  bool no_wait_ = false;
  ChangePreview preview_;
  CLI::App* show_ = nullptr;
  CLI::App* alter_ = nullptr;
};

}  // namespace ostraka::cli
