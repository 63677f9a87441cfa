// `store attach`: gives a cluster the keyspaces that another one has left in a store.
#pragma once

#include "cli/admin/admin_client.h"

#include <CLI/CLI.hpp>

#include <string>
#include <vector>

namespace ostraka::cli {

class StoreAttach {
 public:
  void declare(CLI::App& store);
  [[nodiscard]] bool parsed() const { return app_->parsed(); }
  [[nodiscard]] int run();

 private:
  [[nodiscard]] Answer request(bool is_confirmed) const;

  AdminEndpoint endpoint_;
  std::string url_;
  std::string name_;
  std::string folder_;
  std::vector<std::string> skipped_;
  bool is_read_only_ = false;
  bool allows_plaintext_ = false;
  bool confirmed_ = false;
  bool dry_run_ = false;
  CLI::App* app_ = nullptr;
};

}  // namespace ostraka::cli
