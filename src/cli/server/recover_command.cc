// The subcommand `recover`: unsafe recovery of a cluster that has permanently lost its quorum, from
// one stopped member.
#include "cli/commands.h"
#include "cli/store/store_url.h"
#include "model/primary_config.h"
#include "model/replication_descriptor.h"
#include "model/replication_names.h"
#include "node/server/recover.h"
#include "protocol/engines/engines.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <ctime>
#include <string>
#include <string_view>

namespace ostraka::cli {

namespace {

std::string time_of(base::WallTime written) {
  const std::time_t seconds = written.as_milliseconds() / 1000;
  std::tm parts{};
  std::array<char, 32> text{};
  const std::size_t length = ::gmtime_r(&seconds, &parts) == nullptr
                                 ? 0
                                 : std::strftime(text.data(), text.size(), "%F %T UTC", &parts);
  return {text.data(), length};
}

std::string others_of(const node::SurvivorReport& report) {
  std::string names;
  for (const model::Member& member : report.found.members) {
    if (member.name != report.name) {
      names +=
          fmt::format("{}'{}' ({})", names.empty() ? "" : ", ", member.name, member.peer_address);
    }
  }
  return names;
}

void print_keyspace(const node::KeyspaceSurvey& keyspace, bool contributes) {
  const bool is_leaderless = !model::descriptor_of(keyspace.replication).has_shards;
  const char* parts = is_leaderless ? "partitions" : "shards";
  fmt::print(
      "keyspace '{}' (database {}, {}): {} of {} {} are on this node{}\n", keyspace.name,
      keyspace.database, model::name_of(keyspace.replication.kind), keyspace.local_shards,
      keyspace.parts, parts,
      keyspace.written.as_milliseconds() == 0 ? "" : ", newest write " + time_of(keyspace.written));
  if (contributes) {
    return;
  }
  if (keyspace.local_shards > 0) {
    fmt::print("  may lose: writes to these {} that this node did not receive\n", parts);
  }
  if (keyspace.local_shards < keyspace.parts) {
    fmt::print("  loses all keys of the other {} unless other nodes contribute them; held by: {}\n",
               keyspace.parts - keyspace.local_shards, fmt::join(keyspace.others, ", "));
  }
  if (const int quorum =
          std::max(keyspace.replication.read_quorum, keyspace.replication.write_quorum);
      is_leaderless && quorum > 1) {
    fmt::print(
        "  its quorums require {} nodes; until they have joined, clients must use "
        "OSTRAKA.CONSISTENCY one\n",
        quorum);
  }
  if (model::has_mode(keyspace.replication, model::BackupMode::protection)) {
    fmt::print("  in protection mode it becomes available when a node has joined as its backup\n");
  }
}

void print_contribution(const node::SurvivorReport& report) {
  if (report.contributes) {
    fmt::print("node '{}': completing an earlier contribution.\n", report.name);
    return;
  }
  fmt::print("node '{}' of cluster {:016x}\n", report.name, report.cluster.value());
  for (const node::KeyspaceSurvey& keyspace : report.keyspaces) {
    print_keyspace(keyspace, /*contributes=*/true);
  }
  fmt::print(
      "'{}' leaves its cluster permanently, and its replica of databases 0 to 15 is deleted. "
      "Answer no unless another member was recovered and is running. When this node joins the "
      "recovered cluster, missing shards are restored from this node and leaderless keys are "
      "merged. Replicas of shards that the cluster already serves are deleted, even if they are "
      "newer.\n",
      report.name);
}

void print_losses(const node::SurvivorReport& report) {
  const store::SalvageReport& found = report.found;
  if (!found.committed.is_none()) {
    fmt::print("log entries up to {}: known to be committed\n", found.committed.value());
  }
  if (found.last > found.committed) {
    fmt::print(
        "log entries {} to {}: possibly uncommitted; all are kept, so writes that returned UNKNOWN "
        "may take effect\n",
        found.committed.value() + 1, found.last.value());
  }
  if (found.missing > 0) {
    fmt::print("{} of them never reached this node and are lost\n", found.missing);
  }
  fmt::print("newest write on this node: {}\n",
             found.written.as_milliseconds() == 0 ? "none" : time_of(found.written));
  fmt::print("Writes that other members acknowledged without this node are lost.\n");
  for (const node::KeyspaceSurvey& keyspace : report.keyspaces) {
    print_keyspace(keyspace, /*contributes=*/false);
  }
  if (!report.keyspaces.empty()) {
    fmt::print("A cross-shard transaction may survive on only some of its shards.\n");
  }
}

void print_survivor(const node::SurvivorReport& report) {
  if (report.contributes) {
    return;  // recover() refuses and reports the reason
  }
  fmt::print("node '{}' of cluster {:016x}, replication engine {}\n", report.name,
             report.cluster.value(), report.engine);
  if (report.applied) {
    fmt::print("An earlier recovery was interrupted after it was confirmed: completing it.\n");
    return;
  }
  if (report.begun) {
    fmt::print("An earlier recovery was interrupted: restarting it.\n");
  } else if (!report.disabled_reason.empty()) {
    fmt::print(
        "The data directory is blocked from starting: {}\n"
        "Recovery does not restore the data that it lost.\n",
        report.disabled_reason);
  }
  print_losses(report);
  fmt::print(
      "'{}' becomes the only member of a new cluster. Permanently removed: {}. Removed members "
      "that still have their data can add the shards that this node lacks: run 'ostraka recover "
      "--contribute' on them. Empty the data directories of the others. Then start them all with "
      "--join. If a majority of the old members can still be started, answer no and start them "
      "instead.\n",
      report.name, others_of(report));
}

// Returns the exit code. A deferred entry is not lost, and needs nothing more from this command.
int report_gaps(const store::SalvageGaps& gaps) {
  for (const auto& [shard, reason] : gaps.deferred) {
    fmt::print("shard {} waits for its store: {}\n", shard.value(), reason);
  }
  if (!gaps.deferred.empty()) {
    fmt::print(
        "Their newest writes are kept. The server applies them and serves these shards once it can "
        "read the tables; see 'ostraka status'. Older releases refuse this directory meanwhile.\n");
  }
  for (const auto& [shard, count] : gaps.lost_entries) {
    print_error(
        fmt::format("shard {}: {} log entries needed damaged data on this node and are lost; "
                    "prefer another survivor if there is one",
                    shard.value(), count));
  }
  return gaps.lost_entries.empty() ? kExitOk : kExitFailed;
}

class RecoverCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand(
        "recover", "Create a new cluster from one stopped member after a permanent loss of quorum");
    app->add_option("--data-dir", options_.data_dir, "Data directory of the member")->required();
    app->add_option("--engine", options_.engine,
                    "Reject a data directory that does not use this replication engine: " +
                        protocol::engine_names());
    app->add_option("--encryption-key-file", options_.encryption_key_file,
                    "File with the master keys, if the directory is encrypted");
    app->add_option("--store-key-file", store_key_files_,
                    "File with the master keys of an encrypted store; repeatable")
        ->delimiter(',')
        ->check(CLI::ExistingFile);
    app->add_flag("--contribute", options_.contribute,
                  "Prepare this member to contribute its replicas to a recovered cluster");
    app->add_flag("--yes", yes_, "Skip the confirmation prompt");
    app->footer(
        "Reports what may be lost and asks for confirmation first. If interrupted, run it again.\n"
        "Exit codes: 0 success, 1 rejected, failed, cancelled or damaged data, 2 invalid flags.\n"
        "Example: ostraka recover --data-dir /var/lib/ostraka");
    return app;
  }

  int run() override {
    options_.open_store = store_opener_for_node(store_key_files_);
    const auto done = server::recover(options_, [this](const node::SurvivorReport& report) {
      name_ = report.name;
      options_.contribute ? print_contribution(report) : print_survivor(report);
      return agrees();
    });
    if (!done.has_value()) {
      print_error(done.error().context);
      return kExitFailed;
    }
    if (!*done) {
      print_error("nothing was changed");
      return kExitFailed;
    }
    const int code = report_gaps(**done);
    if (options_.contribute) {
      fmt::print("Done. Start it: ostraka server --name {} --data-dir {} --join HOST:PORT …\n",
                 name_, options_.data_dir);
      return code;
    }
    fmt::print(
        "Done. Start it without --cluster: ostraka server --name {} --data-dir {} …\n"
        "Then start the other nodes with --join.\n",
        name_, options_.data_dir);
    return code;
  }

 private:
  [[nodiscard]] bool agrees() const {
    if (yes_) {
      return true;
    }
    fmt::print("Type 'yes' to continue: ");
    std::fflush(stdout);
    std::array<char, 8> answer{};
    return std::fgets(answer.data(), answer.size(), stdin) != nullptr &&
           std::string_view(answer.data()) == "yes\n";
  }

  server::RecoverOptions options_;
  std::string name_;
  std::vector<std::string> store_key_files_;
  bool yes_ = false;
};

}  // namespace

std::unique_ptr<Command> make_recover_command() { return std::make_unique<RecoverCommand>(); }

}  // namespace ostraka::cli
