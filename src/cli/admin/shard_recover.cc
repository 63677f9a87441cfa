#include "cli/admin/shard_recover.h"

#include "cli/commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <iostream>
#include <string>
#include <thread>
#include <utility>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr auto kLeaderPollInterval = std::chrono::milliseconds(250);
constexpr int kLeaderPollsMax = 120;

std::string time_text(const Json& copy) {
  const std::time_t seconds = copy.value("written_ms", std::int64_t{0}) / 1000;
  std::tm parts{};
  std::array<char, 32> text{};
  const std::size_t length = seconds == 0 || ::gmtime_r(&seconds, &parts) == nullptr
                                 ? 0
                                 : std::strftime(text.data(), text.size(), "%F %T UTC", &parts);
  return length == 0 ? "never" : std::string(text.data(), length);
}

std::string missing_text(const Json& shard) {
  std::string text;
  for (const Json& node : shard.value("missing", Json::array())) {
    const std::string state =
        node.value("silent_seconds", Json()).is_null()
            ? "no longer a member"
            : fmt::format("unreachable for {} s", cell(node, "silent_seconds"));
    text += fmt::format("{}{} ({})", text.empty() ? "" : ", ", cell(node, "node"), state);
  }
  return text;
}

// Returns false if no replica of the shard survives.
bool print_lost(const Json& shard) {
  fmt::print("shard {} ({} {}): unavailable without {}\n", cell(shard, "id"),
             cell(shard, "keyspace"), cell(shard, "range"), missing_text(shard));
  const Json replicas = shard.value("copies", Json::array());
  if (replicas.empty()) {
    fmt::print(
        "  no replica is left: start one of these nodes (after 'ostraka recover': with 'ostraka "
        "recover --contribute' and --join), or drop the keyspace\n");
    return false;
  }
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    fmt::print("  {} replica on {}: last log index {}, known committed index {}; last write {}\n",
               i == 0 ? "recover from the" : "discard the", cell(replicas[i], "node"),
               cell(replicas[i], "last"), cell(replicas[i], "applied"), time_text(replicas[i]));
  }
  const Json logs = shard.value("log_only", Json::array());
  for (const Json& log : logs) {
    fmt::print("  add what continues it in the log on {}: last log index {}; last write {}\n",
               cell(log, "node"), cell(log, "last"), time_text(log));
  }
  fmt::print("  Writes that the missing nodes acknowledged without {} {} be lost.\n",
             cell(replicas.front(), "node"), logs.empty() ? "will" : "may");
  return true;
}

}  // namespace

void ShardRecover::declare(CLI::App& shard) {
  app_ = shard.add_subcommand(
      "recover", "Recover shards that have permanently lost their quorum (may lose data)");
  app_->add_option("shards,--shard", shards_, "Shard IDs (default: all shards without a quorum)");
  app_->add_flag("--yes", confirmed_, "Skip the confirmation prompt");
  app_->add_flag("--dry-run", dry_run_, "Only report what may be lost");
  app_->add_flag("--force", force_, "Proceed even if a missing node was seen recently");
  app_->add_flag("--skip-unreadable", skips_unreadable_,
                 "Let recoveries that wait for a lost table discard the writes that need it");
  endpoint_.declare(*app_);
  app_->footer(
      "Use this command after the permanent loss of several nodes, or of a primary without "
      "in-sync\n"
      "backups. Each shard restarts from its most up-to-date surviving replica and is "
      "re-replicated.\n"
      "Old replicas that return are deleted.\n"
      "If the disks of the missing nodes are intact, start those nodes instead: no data is lost.\n"
      "Exit codes: 0 success, 1 rejected or cancelled, 3 no server or leader, 4 outcome unknown.\n"
      "Examples:\n"
      "  ostraka shard recover --dry-run\n"
      "  ostraka shard recover 7 12");
}

int ShardRecover::request(const Json& body, Json& answer) const {
  return ask(endpoint_, {.method = "POST", .path = "/admin/shard/recover", .body = to_body(body)},
             answer);
}

bool ShardRecover::confirm(const std::string& effect) const {
  if (confirmed_) {
    return true;
  }
  fmt::print("{}. This cannot be undone. Type 'yes' to continue: ", effect);
  std::fflush(stdout);
  if (std::string typed; !std::getline(std::cin, typed) || typed != "yes") {
    print_error("nothing was changed");
    return false;
  }
  return true;
}

int ShardRecover::run() {
  Json answer;
  if (const int code = request({{"shards", shards_}, {"force", force_}}, answer); code != kExitOk) {
    return code;
  }
  const Json lost = answer.value("lost", Json::array());
  Json waiting = Json::array();
  for (const Json& shard : answer.value("waiting", Json::array())) {
    if (shards_.empty() || std::ranges::count(shards_, shard.value("id", std::uint64_t{0})) != 0) {
      waiting.push_back(shard);
      print_error(fmt::format("the recovery of shard {} on {} waits: {}", cell(shard, "id"),
                              cell(shard, "node"), cell(shard, "problem")));
    }
  }
  if (skips_unreadable_ && !dry_run_) {
    return skip_unreadable(waiting);
  }
  int code = kExitOk;
  if (endpoint_.json && (dry_run_ || lost.empty())) {
    fmt::print("{}\n", answer.dump());
  } else if (!lost.empty()) {
    code = recover(lost);
  } else if (waiting.empty()) {
    fmt::print("every shard has a quorum of its replicas, or its primary or a backup\n");
  }
  return code == kExitOk && !dry_run_ && !waiting.empty() ? kExitFailed : code;
}

int ShardRecover::skip_unreadable(const Json& waiting) {
  Json body{{"skip_unreadable", Json::array()}};
  for (const Json& shard : waiting) {
    if (shard.value("lacks_table", false)) {
      body["skip_unreadable"].push_back(shard["id"]);
    }
  }
  if (body["skip_unreadable"].empty()) {
    print_error("no recovery waits for a missing or damaged table");
    return kExitFailed;
  }
  if (!confirm("The writes that need these tables will be lost, even if the tables return")) {
    return kExitFailed;
  }
  Json answer;
  const int code = request(body, answer);
  if (code == kExitOk) {
    fmt::print("{}\n",
               endpoint_.json ? body.dump() : "the recovery continues; see 'ostraka shard list'");
  }
  return code;
}

int ShardRecover::recover(const Json& lost) {
  std::size_t possible = 0;
  if (!endpoint_.json || !confirmed_) {
    for (const Json& shard : lost) {
      possible += print_lost(shard) ? 1 : 0;
    }
  } else {
    possible = lost.size();
  }
  if (dry_run_ || possible == 0) {
    return dry_run_ ? kExitOk : kExitFailed;
  }
  if (!confirm(fmt::format("{} {} will be recovered from these replicas", possible,
                           possible == 1 ? "shard" : "shards"))) {
    return kExitFailed;
  }
  // Recover only the shards that were shown, not shards that lost their quorum since then.
  Json body{{"shards", Json::array()}, {"force", force_}, {"recover", true}};
  for (const Json& shard : lost) {
    body["shards"].push_back(shard["id"]);
  }
  Json answer;
  if (const int code = request(body, answer); code != kExitOk) {
    return code;
  }
  return await_leaders(answer.value("recovering", Json::array()));
}

int ShardRecover::await_leaders(const Json& begun) {
  for (int i = 0; i < kLeaderPollsMax; ++i) {
    const Answer shards = request_quietly(endpoint_, {.path = "/admin/shards"});
    const Json rows = shards.json.is_object() ? shards.json.value("shards", Json::array()) : Json();
    const bool served = std::ranges::all_of(begun, [&rows](const Json& each) {
      return std::ranges::any_of(rows, [&each](const Json& row) {
        return cell(row, "id") == cell(each, "successor") && cell(row, "leader") != "-";
      });
    });
    if (served) {
      if (endpoint_.json) {
        fmt::print("{}\n", Json{{"recovered", begun}}.dump());
        return kExitOk;
      }
      for (const Json& each : begun) {
        fmt::print("shard {} was recovered from {} as shard {}\n", cell(each, "id"),
                   cell(each, "node"), cell(each, "successor"));
      }
      return kExitOk;
    }
    std::this_thread::sleep_for(kLeaderPollInterval);
  }
  print_error(
      "some recovered shards are not available yet; see 'ostraka shard list' and 'ostraka status'");
  return kExitUnknown;
}

}  // namespace ostraka::cli
