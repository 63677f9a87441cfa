// The subcommand `fork`: makes copied data directories a separate cluster.
#include "cli/commands.h"
#include "node/server/fork.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <memory>
#include <string>

namespace ostraka::cli {
namespace {

class ForkCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand(
        "fork", "Make copies of a cluster's data directories a separate cluster");
    app->add_option("--data-dir", options_.data_dir, "Copy of a member's data directory")
        ->required();
    app->add_option("--cluster-name", options_.cluster_name,
                    "Name of the new cluster: the same for all copies, and new for each fork")
        ->required();
    app->add_option("--encryption-key-file", options_.encryption_key_file,
                    "File with the master keys, if the directory is encrypted");
    app->footer(
        "Run it on every copy before you start them. The directory leaves its cluster for good.\n"
        "The copies must show one moment: stop the cluster, or snapshot all volumes atomically.\n"
        "Otherwise fork only the newest copy, and run 'ostraka recover' on it.\n"
        "If interrupted, run it again.\n"
        "Exit codes: 0 success, 1 rejected or failed, 2 invalid flags.\n"
        "Example: ostraka fork --data-dir /mnt/copy-of-n1 --cluster-name rehearsal-1");
    return app;
  }

  int run() override {
    const base::Result<node::ForkReport> report = server::fork_data_directory(options_);
    if (!report.has_value()) {
      const base::Error& error = report.error();
      print_error(fmt::format("--data-dir {}: {}", options_.data_dir,
                              error.code == base::ErrorCode::busy
                                  ? "another process is using the directory: fork a stopped copy"
                                  : error.to_string()));
      return kExitFailed;
    }
    fmt::print(
        "'{}' {} belongs to the fork '{}', cluster {:016x}.\n"
        "Fork the other copies with the same name. Then start them with a --cluster or --discover "
        "list of their new addresses.\n",
        report->node, report->was_forked ? "already" : "now", options_.cluster_name,
        report->cluster.value());
    return kExitOk;
  }

 private:
  server::ForkOptions options_;
};

}  // namespace

std::unique_ptr<Command> make_fork_command() { return std::make_unique<ForkCommand>(); }

}  // namespace ostraka::cli
