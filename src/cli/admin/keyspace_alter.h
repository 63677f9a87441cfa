// `keyspace show`, `alter` and `replace`: print the settings of a keyspace, and change it online.
#pragma once

#include "cli/admin/admin_client.h"
#include "cli/admin/change_preview.h"
#include "cli/admin/keyspace_flags.h"

#include <CLI/CLI.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::cli {

class KeyspaceChanges {
 public:
  void declare(CLI::App& keyspace);
  [[nodiscard]] bool parsed() const {
    return show_->parsed() || alter_->parsed() || replace_->parsed();
  }
  [[nodiscard]] int run();

 private:
  void declare_alter();
  void declare_replace();
  int alter();
  int replace();

  AdminEndpoint endpoint_;
  std::string name_;
  std::optional<KeyspaceFlags> flags_;
  std::optional<std::string> new_name_;
  std::string replacement_;
  std::optional<std::uint64_t> copy_rate_;
  bool cancels_ = false;
  bool no_wait_ = false;
  ChangePreview preview_;
  CLI::App* show_ = nullptr;
  CLI::App* alter_ = nullptr;
  CLI::App* replace_ = nullptr;
};

}  // namespace ostraka::cli
