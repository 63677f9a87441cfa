// The subcommand `site`: manages the other sites of multi-leader keyspaces through the HTTP API of
// any node.
#include "cli/admin/admin_client.h"
#include "cli/admin/site_report.h"
#include "cli/commands.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <string>
#include <vector>

namespace ostraka::cli {
namespace {

class SiteCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("site", "Manage the other sites of multi-leader keyspaces");
    app->require_subcommand(1);
    add_ = app->add_subcommand("add", "Add another cluster as a site, or change its addresses");
    remove_ = app->add_subcommand("remove", "Forget a site that no keyspace uses");
    CLI::App* status =
        app->add_subcommand("status", "Show the sites, and each keyspace's lag and conflicts");
    for (CLI::App* each : {add_, remove_}) {
      each->add_option("name", name_, "Name of the site, up to 15 characters")->required();
    }
    add_->add_option("addresses", addresses_, "Redis addresses of the site's nodes, as HOST:PORT")
        ->delimiter(',')
        ->required();
    for (CLI::App* each : {add_, remove_, status}) {
      endpoint_.declare(*each);
    }
    add_->footer(
        "Nodes log in to other sites with --standby-user, --standby-password-file and\n"
        "--standby-ca-cert-file of 'ostraka server'.\n"
        "Example: ostraka site add eu eu1:6379,eu2:6379,eu3:6379");
    remove_->footer("Example: ostraka site remove eu");
    status->footer("Example: ostraka site status");
    app->footer(
        "At each site, add the other sites and create the keyspace with the same flags.\n"
        "Exit codes: 0 success, 1 rejected, 3 no server or leader, 4 outcome unknown.\n"
        "Examples:\n"
        "  ostraka site add eu eu1:6379\n"
        "  ostraka keyspace create carts --db 20 --replication multi-leader --sites eu,us\n"
        "  ostraka site status");
    return app;
  }

  int run() override {
    client::HttpCall call{.path = "/admin/sites"};
    if (add_->parsed()) {
      call = {.method = "POST",
              .path = "/admin/site/add",
              .body = to_body({{"name", name_}, {"addresses", addresses_}})};
    } else if (remove_->parsed()) {
      call = {.method = "POST", .path = "/admin/site/remove", .body = to_body({{"name", name_}})};
    }
    nlohmann::ordered_json answer;
    const int code = ask(endpoint_, call, answer);
    if (code == kExitOk && endpoint_.json) {
      fmt::print("{}\n", answer.dump());
    } else if (code == kExitOk) {
      print_sites(answer);
    }
    return code;
  }

 private:
  AdminEndpoint endpoint_;
  std::string name_;
  std::vector<std::string> addresses_;
  CLI::App* add_ = nullptr;
  CLI::App* remove_ = nullptr;
};

}  // namespace

std::unique_ptr<Command> make_site_command() { return std::make_unique<SiteCommand>(); }

}  // namespace ostraka::cli
