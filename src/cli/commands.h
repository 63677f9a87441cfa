// The subcommands of `ostraka`. Each has a factory, which the table in commands.cc lists. The
// laboratory's subcommands are in cli/lab.
//
// Threads: the main thread.
#pragma once

#include "cli/terminal/report.h"

#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace CLI {  // NOLINT(readability-identifier-naming): the library's name
class App;
}

namespace ostraka::cli {

// Every subcommand reports its outcome with these names.
using console::kExitFailed;
using console::kExitOk;
using console::kExitUnknown;
using console::kExitUnreachable;
using console::kExitUsage;
using console::print_error;

class Command {
 public:
  Command() = default;
  Command(const Command&) = delete;
  Command& operator=(const Command&) = delete;
  virtual ~Command() = default;
  // Adds its subcommand to `root` and binds its flags to members of this object.
  virtual CLI::App* declare(CLI::App& root) = 0;
  // Called once when the subcommand was chosen. Returns the exit code.
  [[nodiscard]] virtual int run() = 0;
};

using CommandFactory = std::unique_ptr<Command> (*)();

struct CommandRow {
  CommandFactory make;
  const char* section;  // of --help; empty for an obsolete subcommand, which is not listed
};

// Every subcommand, in the order of --help. The laboratory's subcommands are placeholders that run
// `ostraka-lab` (laboratory.h).
[[nodiscard]] std::span<const CommandRow> program_commands();

// The release and commit of this program, as "0.3.0+1a2b3c4d" (cmake/version_source.cmake).
[[nodiscard]] std::string_view version();
// The path of this executable, for starting servers.
[[nodiscard]] std::string own_path();

std::unique_ptr<Command> make_server_command();
std::unique_ptr<Command> make_demo_command();
std::unique_ptr<Command> make_status_command();
std::unique_ptr<Command> make_leader_command();
std::unique_ptr<Command> make_member_command();
std::unique_ptr<Command> make_recover_command();
std::unique_ptr<Command> make_fork_command();
std::unique_ptr<Command> make_key_command();
std::unique_ptr<Command> make_keyspace_command();
std::unique_ptr<Command> make_shard_command();
std::unique_ptr<Command> make_cluster_command();
std::unique_ptr<Command> make_node_command();
std::unique_ptr<Command> make_standby_command();
std::unique_ptr<Command> make_site_command();
std::unique_ptr<Command> make_user_command();
std::unique_ptr<Command> make_revocation_command();
std::unique_ptr<Command> make_get_command();
std::unique_ptr<Command> make_put_command();
std::unique_ptr<Command> make_del_command();
std::unique_ptr<Command> make_scan_command();
std::unique_ptr<Command> make_txn_command();
std::unique_ptr<Command> make_changes_command();
std::unique_ptr<Command> make_import_command();
std::unique_ptr<Command> make_export_command();
std::unique_ptr<Command> make_backup_command();
std::unique_ptr<Command> make_store_command();
std::unique_ptr<Command> make_bench_command();
std::unique_ptr<Command> make_cert_command();
std::unique_ptr<Command> make_debug_command();
std::unique_ptr<Command> name_sim_command();
std::unique_ptr<Command> name_check_command();
std::unique_ptr<Command> name_lab_command();
std::unique_ptr<Command> make_version_command();
std::unique_ptr<Command> make_completion_command();
std::unique_ptr<Command> make_manual_command();

}  // namespace ostraka::cli
