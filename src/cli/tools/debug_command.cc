// The subcommand `debug bundle`: saves the state of all nodes in one archive, for a bug report.
#include "cli/admin/admin_client.h"
#include "cli/commands.h"
#include "cli/terminal/printable.h"
#include "cli/tools/bundle_collector.h"
#include "cli/tools/exclusive_file.h"
#include "cli/tools/tar_archive.h"

#include <CLI/CLI.hpp>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ctime>
#include <filesystem>
#include <string>
#include <system_error>

namespace ostraka::cli {
namespace {

constexpr const char* kBundleHelp =
    "The archive holds no passwords, keys, values or logs. It does hold addresses, paths and the\n"
    "names of nodes and keyspaces. No quorum is needed.\n"
    "Exit codes: 0 complete, 1 incomplete or not written, 2 invalid flags, 3 no node answered.\n"
    "Example: ostraka debug bundle --endpoint 10.0.0.1:8379,10.0.0.2:8379 --output bundle.tar";

class DebugCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("debug", "Collect information for a bug report");
    app->require_subcommand(1);
    CLI::App* bundle = app->add_subcommand(
        "bundle", "Save the status, metrics and settings of all nodes in a tar archive");
    bundle->add_option("--output", output_,
                       "The archive, which must not exist (default: ostraka-debug-TIME.tar)");
    endpoint_.declare(*bundle);
    bundle->footer(kBundleHelp);
    app->footer(kBundleHelp);
    return app;
  }

  int run() override {
    const auto listed =
        client::parse_endpoints(endpoint_.address, client::PortKind::http, "--endpoint");
    if (!listed.has_value()) {
      print_error(listed.error().context);
      return kExitUsage;
    }
    const std::time_t now = std::time(nullptr);
    const std::string time = fmt::format("{:%Y%m%dT%H%M%S}Z", fmt::gmtime(now));
    const std::string path = output_.empty() ? "ostraka-debug-" + time + ".tar" : output_;
    if (std::error_code unknown; std::filesystem::exists(path, unknown)) {
      print_error(path + " already exists; choose another --output");
      return kExitFailed;
    }
    TarArchive archive(now);
    BundleCollector collector(endpoint_, archive);
    collector.collect(*listed);
    for (const std::string& problem : collector.problems()) {
      print_error(console::printable(problem));
    }
    if (collector.answered().empty()) {
      return kExitUnreachable;
    }
    nlohmann::ordered_json summary{{"time", time},
                                   {"version", version()},
                                   {"nodes", collector.answered()},
                                   {"problems", collector.problems()}};
    archive.add("ostraka-debug", "summary.json", to_body(summary) + "\n");
    if (const base::Status saved = write_new_file(path, archive.finish(), 0600);
        !saved.has_value()) {
      print_error(saved.error().context);
      return kExitFailed;
    }
    const bool is_complete = collector.problems().empty();
    if (endpoint_.json) {
      summary["file"] = path;
      fmt::print("{}\n", to_body(summary));
    } else {
      fmt::print("wrote {}{} with the nodes {}\n", path, is_complete ? "" : " (incomplete)",
                 fmt::join(collector.answered(), ", "));
    }
    return is_complete ? kExitOk : kExitFailed;
  }

 private:
  AdminEndpoint endpoint_;
  std::string output_;
};

}  // namespace

std::unique_ptr<Command> make_debug_command() { return std::make_unique<DebugCommand>(); }

}  // namespace ostraka::cli
