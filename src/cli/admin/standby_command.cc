// The subcommand `standby`, which uses the HTTP API of any node (docs/guides/standby.md).
#include "cli/admin/admin_client.h"
#include "cli/admin/standby_report.h"
#include "cli/commands.h"
#include "cli/terminal/printable.h"
#include "cli/terminal/progress.h"
#include "codec/time_text.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <iostream>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr auto kStandbyPollInterval = std::chrono::milliseconds(100);
// How long polling goes on without an answer, or with an error in the status.
constexpr auto kStandbyPatience = std::chrono::seconds(60);
constexpr const char* kStandbyExitCodes =
    "Exit codes: 0 success, 1 rejected, 3 no server or leader, 4 outcome unknown or not "
    "finished.\n";

// Validates a duration, and converts it to a number of `unit`.
CLI::Validator whole_units_of(base::Duration unit, const char* examples) {
  const auto convert = [unit_ms = unit.as_milliseconds(), examples](std::string& text) {
    const std::int64_t ms = codec::parse_span(text).value_or(base::Duration()).as_milliseconds();
    if (ms == 0 || ms % unit_ms != 0) {
      return fmt::format("{} is invalid: expected a duration such as {}", text, examples);
    }
    text = std::to_string(ms / unit_ms);
    return std::string();
  };
  return {convert, ""};
}

// An error's general text, such as "a bounded queue is full", would mislead here.
std::string specific_message(const Answer& answer) {
  const std::string& text = answer.error_message;
  for (const base::ErrorCode code :
       {base::ErrorCode::invalid_argument, base::ErrorCode::already_exists, base::ErrorCode::busy,
        base::ErrorCode::transfer_failed, base::ErrorCode::unknown_outcome}) {
    if (const std::string general = fmt::format("{}: ", base::text_of(code));
        text.starts_with(general)) {
      return console::printable(text.substr(general.size()));
    }
  }
  return console::printable(text);
}

class StandbyCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app =
        root.add_subcommand("standby", "Keep a copy in another cluster, and fail over to it");
    app->require_subcommand(1);
    declare_follow(*app);
    status_ = app->add_subcommand("status", "Show the role, the lag and any error");
    status_->footer("Example: ostraka standby status --endpoint b1:8379 --json");
    declare_role_changes(*app);
    declare_mode(*app);
    declare_exclusions(*app);
    for (CLI::App* each :
         {follow_, status_, switchover_, promote_, detach_, mode_, exclude_, include_}) {
      endpoint_.declare(*each);
    }
    app->footer(std::string(kStandbyExitCodes) +
                "Examples:\n"
                "  ostraka standby follow --of a1:6379,a2:6379 --endpoint b1:8379\n"
                "  ostraka standby status --endpoint b1:8379\n"
                "  ostraka standby switchover --endpoint b1:8379");
    return app;
  }

  int run() override {
    if (follow_->parsed()) {
      return follow();
    }
    if (switchover_->parsed()) {
      return switch_over();
    }
    if (promote_->parsed()) {
      return promote();
    }
    if (exclude_->parsed() || include_->parsed()) {
      return print_status(order(exclude_->parsed() ? "exclude" : "include", {{"name", keyspace_}}));
    }
    if (mode_->parsed()) {
      return set_mode();
    }
    return print_status(detach_->parsed() ? order("detach", {{"force", is_forced_}}) : status());
  }

 private:
  void declare_follow(CLI::App& app) {
    follow_ = app.add_subcommand("follow", "Make this cluster the standby of another");
    follow_->add_option("--of", primary_, "Redis addresses of the primary's nodes")
        ->type_name("HOST:PORT,...")
        ->delimiter(',')
        ->required();
    follow_
        ->add_option("--advertise", advertise_,
                     "Redis addresses at which the primary reaches this cluster (default: those of "
                     "its nodes)")
        ->type_name("HOST:PORT,...")
        ->delimiter(',');
    follow_
        ->add_option("--retention", retention_ms_,
                     "How long the primary keeps changes for the standby, from 10s to 30d "
                     "(default: 6h)")
        ->type_name("TIME")
        ->transform(whole_units_of(base::Duration::milliseconds(1), "30m, 6h or 2d"));
    follow_->add_flag("--discard", discards_,
                      "Erase this cluster's data and keyspaces if it needs a new copy");
    follow_->add_flag("--skip-unsupported", skips_unsupported_,
                      "Follow without leaderless, multi-leader and performance-mode keyspaces");
    follow_->add_flag("--no-wait", returns_early_, "Return without waiting for the copy");
    follow_->footer(
        "Run it on the future standby. Nothing is erased before the primary has accepted.\n"
        "Repeating the command is safe, and updates the addresses and the retention.\n"
        "Example: ostraka standby follow --of a1:6379,a2:6379,a3:6379 --endpoint b1:8379");
  }

  void declare_role_changes(CLI::App& app) {
    switchover_ = app.add_subcommand("switchover", "Exchange the roles, without losing a write");
    switchover_->footer(
        "Run it on the standby. Writes pause briefly; then point the clients at this cluster.\n"
        "Example: ostraka standby switchover --endpoint b1:8379");
    promote_ = app.add_subcommand("promote", "Take over from a lost primary (may lose data)");
    promote_->add_flag("--yes", is_confirmed_, "Skip the confirmation prompt");
    promote_->add_flag("--force", is_forced_,
                       "Proceed even if the primary is reachable or the copy is damaged");
    promote_->footer(
        "Run it on the standby. An unreachable primary may still accept writes: stop it, or cut\n"
        "off its clients. It is fenced when it returns, and saves the writes that only it has.\n"
        "Example: ostraka standby promote --endpoint b1:8379");
    detach_ = app.add_subcommand("detach", "End the pairing, on the primary");
    detach_->add_flag("--force", is_forced_,
                      "Let a demoting or fenced cluster accept writes, even if the other does too");
    detach_->footer(
        "The standby keeps its copy, and serves reads until it is promoted or follows again.\n"
        "Example: ostraka standby detach --endpoint a1:8379");
  }

  void declare_exclusions(CLI::App& app) {
    exclude_ = app.add_subcommand("exclude", "Follow without a keyspace, and drop its copy");
    exclude_->footer(
        "Run it on the standby, in asynchronous mode. On a promoting or fenced cluster, it gives\n"
        "up a keyspace that has lost a shard.\n"
        "Example: ostraka standby exclude archive --endpoint b1:8379");
    include_ = app.add_subcommand("include", "Copy and follow an excluded keyspace again");
    include_->footer("Example: ostraka standby include archive --endpoint b1:8379");
    for (CLI::App* each : {exclude_, include_}) {
      each->add_option("name", keyspace_, "A keyspace of the primary")->required();
    }
  }

  void declare_mode(CLI::App& app) {
    mode_ = app.add_subcommand("mode", "Choose synchronous or asynchronous replication");
    mode_->add_option("mode", mode_name_, "sync: a write waits for the standby. async: it does not")
        ->check(CLI::IsMember({"sync", "async"}))
        ->required();
    CLI::Option* const lock =
        mode_
            ->add_option("--lock", lock_urls_,
                         "etcd endpoints in a third cluster, for automatic failover with sync")
            ->type_name("URL,...")
            ->delimiter(',');
    mode_
        ->add_option("--lock-ttl", lock_ttl_seconds_,
                     "Lifetime of the lock, from 5s to 5m (default: 10s)")
        ->type_name("TIME")
        ->transform(whole_units_of(base::Duration::seconds(1), "10s or 1m"))
        ->needs(lock);
    mode_->add_flag("--force", is_forced_,
                    "Give up a lock that is unreachable; safe only if the standby is stopped");
    mode_->footer(
        "Run it on the primary.\n"
        "Example: ostraka standby mode sync --lock http://c1:2379,http://c2:2379");
  }

  [[nodiscard]] Answer status() const {
    return request_quietly(endpoint_, {.path = "/admin/standby"});
  }
  [[nodiscard]] Answer order(const std::string& name, const Json& body) const {
    return request_quietly(
        endpoint_, {.method = "POST", .path = "/admin/standby/" + name, .body = to_body(body)});
  }

  [[nodiscard]] int print(const Answer& answer,
                          const std::function<std::string(const Json&)>& as_text) const {
    if (answer.code == kExitOk) {
      fmt::print("{}", endpoint_.json ? answer.json.dump() + "\n" : as_text(answer.json));
    } else {
      print_error(specific_message(answer));
    }
    return answer.code;
  }
  [[nodiscard]] int print_status(const Answer& answer) const {
    return print(answer, standby_report);
  }

  // Polls the status while `is_pending` holds. `what` names the work, which goes on without us.
  [[nodiscard]] Answer wait_while(Answer answer, const std::function<bool(const Json&)>& is_pending,
                                  const char* what) const {
    console::Progress progress;
    auto healthy_at = std::chrono::steady_clock::now();
    while (answer.code != kExitOk || is_pending(answer.json)) {
      const std::string error =
          answer.code == kExitOk ? cell(answer.json, "error") : answer.error_message;
      const auto now = std::chrono::steady_clock::now();
      healthy_at = error == "-" ? now : healthy_at;
      if (now - healthy_at > kStandbyPatience) {
        return {.code = kExitUnknown,
                .error_message = fmt::format(
                    "{} has not finished: {}. It continues; see 'ostraka standby status'", what,
                    error)};
      }
      if (progress.is_due()) {
        const std::string copied = answer.code == kExitOk ? copy_progress_text(answer.json) : "";
        progress.show(console::printable(
            fmt::format("waiting for {}{}{}{}{}", what, copied.empty() ? "" : " of ", copied,
                        error == "-" ? "" : ": ", error == "-" ? "" : error)));
      }
      std::this_thread::sleep_for(kStandbyPollInterval);
      answer = status();
    }
    progress.end();
    return answer;
  }

  [[nodiscard]] int follow() const {
    Json body{{"of", primary_},
              {"advertise", advertise_},
              {"discard", discards_},
              {"skip_unsupported", skips_unsupported_}};
    if (retention_ms_.has_value()) {
      body["retention_ms"] = *retention_ms_;
    }
    Answer answer = order("follow", body);
    if (answer.code != kExitOk || returns_early_) {
      return print_status(answer);
    }
    answer = wait_while(
        std::move(answer), [](const Json& now) { return cell(now, "state") == "copying"; },
        "the copy");
    const int code = print_status(answer);
    const std::string state = code == kExitOk ? cell(answer.json, "state") : "";
    return state == "stopped" || state == "stalled" ? kExitFailed : code;
  }

  [[nodiscard]] int switch_over() const {
    return print(order("switchover", Json::object()), [](const Json& result) {
      const std::string unfollowed = console::printable(list_cell(result, "unfollowed"));
      return fmt::format(
          "this cluster is the primary, in term {}; writes paused for {} ms\n{}",
          cell(result, "term"), cell(result, "pause_ms"),
          unfollowed.empty() ? "" : "warning: only the old primary has " + unfollowed + "\n");
    });
  }

  [[nodiscard]] bool is_promotion_confirmed(const Json& now) const {
    if (is_confirmed_ || cell(now, "role") != "standby") {
      return true;  // the server explains why another role cannot be promoted
    }
    fmt::print(
        stderr,
        "{}Later writes of the primary will be lost. An unreachable primary may still accept "
        "writes.\nThis cannot be undone. Type 'yes' to continue: ",
        standby_report(now));
    std::string typed;
    return std::getline(std::cin, typed) && typed == "yes";
  }

  [[nodiscard]] int promote() const {
    const Answer before = status();
    if (before.code != kExitOk) {
      return print_status(before);
    }
    if (!is_promotion_confirmed(before.json)) {
      print_error("nothing was changed");
      return kExitFailed;
    }
    Answer answer = order("promote", {{"force", is_forced_}});
    if (answer.code == kExitUnknown) {
      const Answer after = wait_while(
          status(), [](const Json& now) { return cell(now, "role") == "promoting"; },
          "the promotion");
      if (after.code == kExitOk && after.json.value("promotion", Json()).is_object()) {
        answer = {.code = kExitOk, .json = {{"term", after.json["term"]}}};
        answer.json.update(after.json["promotion"]);
      }
    }
    if (answer.code == kExitOk && cell(answer.json, "old_primary_fenced") != "yes") {
      print_error(
          "warning: the old primary is not fenced, and may still accept writes. Stop it, or cut "
          "off "
          "its clients");
    }
    return print(answer, [](const Json& result) {
      return fmt::format("this cluster is the primary, in term {}\n{}", cell(result, "term"),
                         promotion_report(result));
    });
  }

  [[nodiscard]] int set_mode() const {
    Json body{{"mode", mode_name_}, {"lock", lock_urls_}, {"force", is_forced_}};
    if (lock_ttl_seconds_.has_value()) {
      body["lock_ttl_seconds"] = *lock_ttl_seconds_;
    }
    const Answer answer = order("mode", body);
    const int code = print_status(answer);
    if (code == kExitOk && cell(answer.json, "mode") != mode_name_) {
      print_error(
          "the mode is not in effect yet. The change continues; see 'ostraka standby status'");
      return kExitUnknown;
    }
    return code;
  }

  AdminEndpoint endpoint_;
  std::vector<std::string> primary_;
  std::vector<std::string> advertise_;
  std::optional<std::uint64_t> retention_ms_;
  bool discards_ = false;
  bool skips_unsupported_ = false;
  bool returns_early_ = false;
  bool is_confirmed_ = false;
  bool is_forced_ = false;
  std::string keyspace_;
  std::string mode_name_;
  std::vector<std::string> lock_urls_;
  std::optional<std::uint64_t> lock_ttl_seconds_;
  CLI::App* follow_ = nullptr;
  CLI::App* status_ = nullptr;
  CLI::App* switchover_ = nullptr;
  CLI::App* promote_ = nullptr;
  CLI::App* detach_ = nullptr;
  CLI::App* mode_ = nullptr;
  CLI::App* exclude_ = nullptr;
  CLI::App* include_ = nullptr;
};

}  // namespace

std::unique_ptr<Command> make_standby_command() { return std::make_unique<StandbyCommand>(); }

}  // namespace ostraka::cli
