// The subcommand `store`: checks that an object store can hold backups.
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

  std::string url_;
  std::size_t objects_ = 10;
};

}  // namespace

std::unique_ptr<Command> make_store_command() { return std::make_unique<StoreCommand>(); }

}  // namespace ostraka::cli
