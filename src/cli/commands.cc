#include "cli/commands.h"

#include "cli/laboratory.h"

#include <CLI/CLI.hpp>
#include <unistd.h>

#include <array>
#include <climits>

namespace ostraka::cli {

namespace {

// A placeholder that only provides a line in --help. main.cc runs `ostraka-lab` for these
// subcommands before parsing.
class ExternalCommand final : public Command {
 public:
  explicit ExternalCommand(const LaboratoryCommand& command) : command_(command) {}
  CLI::App* declare(CLI::App& root) override {
    return root.add_subcommand(std::string(command_.name), std::string(command_.summary));
  }
  int run() override { return kExitFailed; }

 private:
  const LaboratoryCommand& command_;
};

constexpr std::array<CommandFactory, 35> kCommands{
    make_server_command,     make_demo_command,       make_status_command, make_leader_command,
    make_member_command,     make_cluster_command,    make_node_command,   make_keyspace_command,
    make_shard_command,      make_standby_command,    make_site_command,   make_user_command,
    make_revocation_command, make_recover_command,    make_fork_command,   make_get_command,
    make_put_command,        make_del_command,        make_scan_command,   make_txn_command,
    make_changes_command,    make_backup_command,     make_store_command,  make_key_command,
    make_import_command,     make_export_command,     make_bench_command,  make_cert_command,
    make_debug_command,      name_sim_command,        name_check_command,  name_lab_command,
    make_version_command,    make_completion_command, make_manual_command,
};

}  // namespace

std::unique_ptr<Command> name_sim_command() { return std::make_unique<ExternalCommand>(kSim); }
std::unique_ptr<Command> name_check_command() { return std::make_unique<ExternalCommand>(kCheck); }
std::unique_ptr<Command> name_lab_command() { return std::make_unique<ExternalCommand>(kLab); }

std::span<const CommandFactory> program_commands() { return kCommands; }

std::string own_path() {
  std::array<char, PATH_MAX> path{};
  const ssize_t length = ::readlink("/proc/self/exe", path.data(), path.size());
  return length > 0 ? std::string(path.data(), static_cast<std::size_t>(length)) : "ostraka";
}

}  // namespace ostraka::cli
