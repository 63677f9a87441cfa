// The subcommand `store`: checks an object store, and manages those that a cluster's keyspaces use.
#include "cli/admin/admin_client.h"
#include "cli/admin/recovery_steps.h"
#include "cli/commands.h"
#include "cli/store/store_attach.h"
#include "cli/store/store_url.h"
#include "codec/time_text.h"
#include "platform/object_store/probe.h"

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
    attach_.declare(*app);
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
    if (attach_.parsed()) {
      return attach_.run();
    }
    if (add_->parsed() || alter_->parsed() || remove_->parsed() || list_->parsed()) {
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
    alter_ = app.add_subcommand("alter", "Change a store's URL or settings");
    list_ = app.add_subcommand("list", "List the cluster's stores and their keyspaces");
    remove_ = app.add_subcommand("remove", "Forget a store that no keyspace uses");
    for (CLI::App* each : {add_, alter_, remove_}) {
      each->add_option("name", name_, "Name of the store")->required();
    }
    add_->add_option("url", url_, "URL of the store, as every node reaches it")->required();
    alter_->add_option("url,--url", url_, "New URL, which must have the cluster's tables");
    alter_->add_flag("--force", is_forced_,
                     "Accept a URL that lacks tables; they are copied while the old URL works");
    alter_->add_flag(
        "--take-over", takes_over_,
        "Give up the other history or cluster that the store shows, and delete its tables");
    for (CLI::App* each : {add_, alter_}) {
      each->add_option("--keep-unused", keep_unused_,
                       "Grace period before an unused table is deleted (initially 24h)")
          ->check([](const std::string& text) {
            return codec::parse_span(text).has_value() ? "" : "must be a duration, such as 6h";
          });
      each->add_flag("--allow-plaintext", allows_plaintext_,
                     "Confirm that tables are uploaded unencrypted, although the nodes' disks or "
                     "the store's old URL are encrypted");
    }
    remove_->add_flag("--force", is_forced_, "Leave the tables of dropped keyspaces in the store");
    for (CLI::App* each : {add_, alter_, list_, remove_}) {
      endpoint_.declare(*each);
    }
    add_->footer(fmt::format(
        "{}The nodes take the credentials from their own environment, and each checks the store.\n"
        "For an encrypted store, begin the URL with 'encrypted+'; see 'ostraka key init --help'.\n"
        "Exit codes: 0 success, 1 rejected, 3 no server or leader, 4 outcome unknown.\n"
        "Example:\n"
        "  ostraka store add cold s3://data/ostraka\n"
        "  ostraka keyspace create archive --storage shared --store cold",
        kStoreUrlHelp));
    alter_->footer("Example: ostraka store alter cold s3://new-bucket/ostraka");
    list_->footer("Example: ostraka store list");
    remove_->footer("Example: ostraka store remove cold");
  }

  [[nodiscard]] std::string definition() const {
    nlohmann::ordered_json body{{"name", name_}, {"allow_plaintext", allows_plaintext_}};
    if (add_->parsed() || alter_->count("url") > 0) {
      body["url"] = url_;
    }
    if (const auto keep = codec::parse_span(keep_unused_)) {
      body["keep_unused_ms"] = keep->as_milliseconds();
    }
    if (alter_->parsed()) {
      body["force"] = is_forced_;
      body["take_over"] = takes_over_;
    }
    return to_body(body);
  }

  [[nodiscard]] int ask_cluster() const {
    client::HttpCall call{.path = "/admin/stores"};
    if (add_->parsed() || alter_->parsed()) {
      call = {.method = "POST",
              .path = add_->parsed() ? "/admin/store/add" : "/admin/store/alter",
              .body = definition()};
    } else if (remove_->parsed()) {
      call = {.method = "POST",
              .path = "/admin/store/remove",
              .body = to_body({{"name", name_}, {"force", is_forced_}})};
    }
    auto [code, answer, error] = request_until_done(endpoint_, call);
    if (code != kExitOk) {
      print_error(error);
    } else if (endpoint_.json) {
      fmt::print("{}\n", answer.dump());
    } else if (answer["stores"].empty()) {
      fmt::print("the cluster has no stores\n");
    } else {
      for (auto& store : answer["stores"]) {
        store["keep_unused"] = store.contains("read_only")
                                   ? "read-only"
                                   : codec::span_text(base::Duration::milliseconds(
                                         store.value("keep_unused_ms", std::int64_t{0})));
      }
      print_table(flat(answer["stores"]), {"name", "url", "folder", "keyspaces", "deleting",
                                           "keep_unused", "copying_from"});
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
  StoreAttach attach_;
  CLI::App* add_ = nullptr;
  CLI::App* alter_ = nullptr;
  CLI::App* list_ = nullptr;
  CLI::App* remove_ = nullptr;
  std::string name_;
  bool allows_plaintext_ = false;
  bool is_forced_ = false;
  bool takes_over_ = false;
  std::string keep_unused_;
  std::string url_;
  std::size_t objects_ = 10;
};

}  // namespace

std::unique_ptr<Command> make_store_command() { return std::make_unique<StoreCommand>(); }

}  // namespace ostraka::cli
