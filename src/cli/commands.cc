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

constexpr const char* kStartSection = "Get started";
constexpr const char* kDataSection = "Read and write data";
constexpr const char* kManageSection = "Manage a cluster";
constexpr const char* kProtectSection = "Back up and recover";
constexpr const char* kSecureSection = "Security";
constexpr const char* kHelpSection = "Help";
constexpr const char* kDevelopSection = "For developers";

constexpr auto kCommands = std::to_array<CommandRow>({
    {make_server_command, kStartSection},
    {make_demo_command, kStartSection},
    {make_status_command, kStartSection},
    {make_get_command, kDataSection},
    {make_put_command, kDataSection},
    {make_del_command, kDataSection},
    {make_scan_command, kDataSection},
    {make_txn_command, kDataSection},
    {make_changes_command, kDataSection},
    {make_import_command, kDataSection},
    {make_export_command, kDataSection},
    {make_keyspace_command, kManageSection},
    {make_shard_command, kManageSection},
    {make_node_command, kManageSection},
    {make_leader_command, kManageSection},
    {make_cluster_command, kManageSection},
    {make_store_command, kManageSection},
    {make_site_command, kManageSection},
    {make_backup_command, kProtectSection},
    {make_standby_command, kProtectSection},
    {make_recover_command, kProtectSection},
    {make_fork_command, kProtectSection},
    {make_user_command, kSecureSection},
    {make_cert_command, kSecureSection},
    {make_revocation_command, kSecureSection},
    {make_key_command, kSecureSection},
    {make_version_command, kHelpSection},
    {make_manual_command, kHelpSection},
    {make_completion_command, kHelpSection},
    {make_debug_command, kHelpSection},
    {make_bench_command, kDevelopSection},
    {name_lab_command, kDevelopSection},
    {name_sim_command, kDevelopSection},
    {name_check_command, kDevelopSection},
    {make_member_command, ""},
});

}  // namespace

std::unique_ptr<Command> name_sim_command() { return std::make_unique<ExternalCommand>(kSim); }
std::unique_ptr<Command> name_check_command() { return std::make_unique<ExternalCommand>(kCheck); }
std::unique_ptr<Command> name_lab_command() { return std::make_unique<ExternalCommand>(kLab); }

std::span<const CommandRow> program_commands() { return kCommands; }

std::string own_path() {
  std::array<char, PATH_MAX> path{};
  const ssize_t length = ::readlink("/proc/self/exe", path.data(), path.size());
  return length > 0 ? std::string(path.data(), static_cast<std::size_t>(length)) : "ostraka";
}

}  // namespace ostraka::cli
