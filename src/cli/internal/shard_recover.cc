#include "cli/internal/shard_recover.h"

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

constexpr auto kLeaderLook = std::chrono::milliseconds(250);
constexpr int kLeaderLooksMax = 120;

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
    const std::string state = node.value("silent_seconds", Json()).is_null()
                                  ? "no longer a member"
                                  : fmt::format("silent for {} s", cell(node, "silent_seconds"));
    text += fmt::format("{}{} ({})", text.empty() ? "" : ", ", cell(node, "node"), state);
  }
  return text;
}

// False: nothing is left of it.
bool print_lost(const Json& shard) {
  fmt::print("shard {} ({} {}): no service without {}\n", cell(shard, "id"),
             cell(shard, "keyspace"), cell(shard, "range"), missing_text(shard));
  const Json copies = shard.value("copies", Json::array());
  if (copies.empty()) {
    fmt::print(
        "  no copy is left: start one of these nodes (after 'ostraka recover': with 'ostraka "
        "recover --contribute' and --join), or drop the keyspace\n");
    return false;
  }
  for (std::size_t i = 0; i < copies.size(); ++i) {
    fmt::print("  {} copy on {}: log up to entry {}, agreed on for certain up to {}; written {}\n",
               i == 0 ? "goes on from the" : "given up: the", cell(copies[i], "node"),
               cell(copies[i], "last"), cell(copies[i], "applied"), time_text(copies[i]));
  }
  fmt::print("  What the missing nodes acknowledged without {} is lost.\n",
             cell(copies.front(), "node"));
  return true;
}

}  // namespace

void ShardRecover::declare(CLI::App& shard) {
  app_ = shard.add_subcommand("recover",
                              "Go on without copies that are gone for good, when most of them are");
  app_->add_option("shards,--shard", shards_,
                   "Their numbers (all that cannot go on by themselves)");
  app_->add_flag("--yes", sure_, "Do not ask");
  app_->add_flag("--dry-run", dry_run_, "Only say what may be lost");
  app_->add_flag("--force", force_, "Though a missing node was there a moment ago");
  endpoint_.declare(*app_);
  app_->footer(
      "For when several nodes died at once, or a primary that was alone, and will not come back:\n"
      "each shard goes on from the most advanced copy that is left, and gets new ones. If the old\n"
      "ones come back they are deleted.\n"
      "Start the missing nodes instead when their disks are whole: nothing is lost then.\n"
      "Exit codes: 0 done, 1 refused or nothing was done, 3 no server or leader, 4 unknown.\n"
      "Examples:\n  ostraka shard recover --dry-run\n  ostraka shard recover 7 12");
}

int ShardRecover::run() {
  Json body{{"shards", shards_}, {"force", force_}};
  const auto ask_about = [this, &body](Json& answer) {
    return ask(endpoint_, {.method = "POST", .path = "/admin/shard/recover", .body = to_body(body)},
               answer);
  };
  Json answer;
  if (const int code = ask_about(answer); code != kExitOk) {
    return code;
  }
  const Json lost = answer.value("lost", Json::array());
  if (endpoint_.json && (dry_run_ || lost.empty())) {
    fmt::print("{}\n", answer.dump());
    return kExitOk;
  }
  if (lost.empty()) {
    fmt::print("every shard has a majority of its copies, or its primary or a backup\n");
    return kExitOk;
  }
  std::size_t possible = 0;
  if (!endpoint_.json || !sure_) {
    for (const Json& shard : lost) {
      possible += print_lost(shard) ? 1 : 0;
    }
  } else {
    possible = lost.size();
  }
  if (dry_run_ || possible == 0) {
    return dry_run_ ? kExitOk : kExitFailed;
  }
  if (!sure_) {
    fmt::print("{} {} will go on from these copies for good. Type 'yes' to do it: ", possible,
               possible == 1 ? "shard" : "shards");
    std::fflush(stdout);
    std::string typed;
    if (!std::getline(std::cin, typed) || typed != "yes") {
      complain("nothing was done");
      return kExitFailed;
    }
  }
  // Those that were shown, not what may have been lost since.
  body["shards"] = Json::array();
  for (const Json& shard : lost) {
    body["shards"].push_back(shard["id"]);
  }
  body["recover"] = true;
  if (const int code = ask_about(answer); code != kExitOk) {
    return code;
  }
  return await_leaders(answer.value("recovering", Json::array()));
}

int ShardRecover::await_leaders(const Json& begun) {
  for (int i = 0; i < kLeaderLooksMax; ++i) {
    const Answer shards = ask_quietly(endpoint_, {.path = "/admin/shards"});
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
        fmt::print("shard {} goes on from {} as shard {}\n", cell(each, "id"), cell(each, "node"),
                   cell(each, "successor"));
      }
      return kExitOk;
    }
    std::this_thread::sleep_for(kLeaderLook);
  }
  complain("not all of them are served yet; 'ostraka shard list' shows them");
  return kExitUnknown;
}

}  // namespace ostraka::cli
