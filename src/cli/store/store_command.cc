// The subcommand `store`: checks an object store, and manages those that a cluster's keyspaces use.
#include "cli/admin/admin_client.h"
#include "cli/commands.h"
#include "cli/store/store_url.h"
#include "object_store/probe.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <chrono>
#include <cstdio>
#include <random>
#include <string>
#include <utility>

namespace ostraka::cli {
namespace {

// Above the size from which S3 uploads use several parts.
constexpr std::size_t kCheckedObjectBytes = std::size_t{17} << 20;

class StoreCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("store", "Work with object stores such as S3");
    app->require_subcommand(1);
    declare_cluster_commands(*app);
    CLI::App* check = app->add_subcommand(
        "check", "Write, read, list and delete test objects to verify a store and its credentials");
    check->add_option("url", url_, "URL of the store")->required();
    check->add_option("--objects", objects_, "Number of small objects to list (default: 10)")
        ->check(CLI::Range(1, 100'000));
    const std::string footer = fmt::format(
        "{}Exit codes: 0 success, 1 failed or rejected, 2 invalid URL or settings, 3 store "
        "unreachable.\nExample: ostraka store check s3://backups/shop",
        kStoreUrlHelp);
    check->footer(footer);
    app->footer(footer);
    return app;
  }

  int run() override {
    if (add_->parsed() || remove_->parsed() || list_->parsed()) {
      return ask_cluster();
    }
    const auto store = open_store(url_);
    const base::Status status = store.has_value() ? check(**store) : std::unexpected(store.error());
    if (status.has_value()) {
      fmt::print("{} works\n", (*store)->url());
      return kExitOk;
    }
    print_error(status.error().context);
    return status.error().code == base::ErrorCode::invalid_argument    ? kExitUsage
           : status.error().code == base::ErrorCode::deadline_exceeded ? kExitUnreachable
                                                                       : kExitFailed;
  }

 private:
  void declare_cluster_commands(CLI::App& app) {
    add_ = app.add_subcommand("add", "Add a store for keyspaces with shared storage");
    list_ = app.add_subcommand("list", "List the cluster's stores and their keyspaces");
    remove_ = app.add_subcommand("remove", "Forget a store that no keyspace uses");
    for (CLI::App* each : {add_, remove_}) {
      each->add_option("name", name_, "Name of the store")->required();
    }
    add_->add_option("url", url_, "URL of the store, as every node reaches it")->required();
    add_->add_flag("--allow-plaintext", allows_plaintext_,
                   "Confirm that tables are uploaded unencrypted, although the nodes encrypt their "
                   "disks");
    remove_->add_flag("--force", is_forced_, "Leave the tables of dropped keyspaces in the store");
    for (CLI::App* each : {add_, list_, remove_}) {
      endpoint_.declare(*each);
    }
    add_->footer(fmt::format(
        "{}The nodes take the credentials from their own environment, and each checks the store.\n"
        "Exit codes: 0 success, 1 rejected, 3 no server or leader, 4 outcome unknown.\n"
        "Example:\n"
        "  ostraka store add cold s3://data/ostraka\n"
        "  ostraka keyspace create archive --storage shared --store cold",
        kStoreUrlHelp));
    list_->footer("Example: ostraka store list");
    remove_->footer("Example: ostraka store remove cold");
  }

  [[nodiscard]] int ask_cluster() const {
    client::HttpCall call{.path = "/admin/stores"};
    if (add_->parsed()) {
      call = {.method = "POST",
              .path = "/admin/store/add",
              .body = to_body(
                  {{"name", name_}, {"url", url_}, {"allow_plaintext", allows_plaintext_}})};
    } else if (remove_->parsed()) {
      call = {.method = "POST",
              .path = "/admin/store/remove",
              .body = to_body({{"name", name_}, {"force", is_forced_}})};
    }
    nlohmann::ordered_json answer;
    const int code = ask(endpoint_, call, answer);
    if (code == kExitOk && endpoint_.json) {
      fmt::print("{}\n", answer.dump());
    } else if (code == kExitOk && answer["stores"].empty()) {
      fmt::print("the cluster has no stores\n");
    } else if (code == kExitOk) {
      print_table(flat(answer["stores"]), {"name", "url", "folder", "keyspaces", "deleting"});
    }
    return code;
  }

  [[nodiscard]] base::Status check(port::ObjectStore& store) const {
    std::random_device random;
    auto began = std::chrono::steady_clock::now();
    const auto report = [&began](std::string_view step) {
      const auto now = std::chrono::steady_clock::now();
      const std::chrono::duration<double> took = now - std::exchange(began, now);
      fmt::print("{}: ok in {:.2f} s\n", step, took.count());
      std::fflush(stdout);
    };
    return object_store::probe(store,
                               {.prefix = fmt::format("check-{:08x}{:08x}/", random(), random()),
                                .large_bytes = kCheckedObjectBytes,
                                .listed_objects = objects_,
                                .on_passed = report});
  }

  AdminEndpoint endpoint_;
  CLI::App* add_ = nullptr;
  CLI::App* list_ = nullptr;
  CLI::App* remove_ = nullptr;
  std::string name_;
  bool allows_plaintext_ = false;
  bool is_forced_ = false;
  std::string url_;
  std::size_t objects_ = 10;
};

}  // namespace

std::unique_ptr<Command> make_store_command() { return std::make_unique<StoreCommand>(); }

}  // namespace ostraka::cli
