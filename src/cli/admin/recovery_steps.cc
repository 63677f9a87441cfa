#include "cli/admin/recovery_steps.h"

#include "cli/commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <iostream>
#include <set>
#include <thread>

namespace ostraka::cli {
namespace {

constexpr auto kRecoveryPollInterval = std::chrono::milliseconds(250);
constexpr int kLeaderPollsMax = 120;
constexpr auto kBusyStoreLimit = std::chrono::minutes(10);

}  // namespace

std::string time_text(const nlohmann::ordered_json& row, const char* key) {
  const std::time_t seconds = row.value(key, std::int64_t{0}) / 1000;
  std::tm parts{};
  std::array<char, 32> text{};
  const std::size_t length = seconds == 0 || ::gmtime_r(&seconds, &parts) == nullptr
                                 ? 0
                                 : std::strftime(text.data(), text.size(), "%F %T UTC", &parts);
  return length == 0 ? "never" : std::string(text.data(), length);
}

std::string loss_text(const nlohmann::ordered_json& row) {
  return row.value("lost_after_ms", std::int64_t{0}) == 0
             ? "any key may be lost, because the checkpoint was taken during a copy into new shards"
             : "writes after " + time_text(row, "lost_after_ms") + " may be lost";
}

bool is_confirmed_by_operator(const std::string& effect) {
  fmt::print("{}. Type 'yes' to continue: ", effect);
  std::fflush(stdout);
  if (std::string typed; !std::getline(std::cin, typed) || typed != "yes") {
    print_error("nothing was changed");
    return false;
  }
  return true;
}

Answer request_until_done(const AdminEndpoint& endpoint, const client::HttpCall& call) {
  for (const auto end = std::chrono::steady_clock::now() + kBusyStoreLimit;;) {
    Answer answer = request_quietly(endpoint, call);
    if (cell(answer.json, "error") != "busy" || std::chrono::steady_clock::now() >= end) {
      return answer;
    }
    std::this_thread::sleep_for(kRecoveryPollInterval);
  }
}

bool await_leaders(const AdminEndpoint& endpoint, const nlohmann::ordered_json& ids) {
  using Json = nlohmann::ordered_json;
  std::set<Json> waiting(ids.begin(), ids.end());
  for (int i = 0; i < kLeaderPollsMax; ++i) {
    const Answer shards = request_quietly(endpoint, {.path = "/admin/shards"});
    for (const Json& row : shards.json.is_object() ? shards.json.value("shards", Json()) : Json()) {
      if (cell(row, "leader") != "-") {
        waiting.erase(row.value("id", Json()));
      }
    }
    if (waiting.empty()) {
      return true;
    }
    std::this_thread::sleep_for(kRecoveryPollInterval);
  }
  print_error(
      "some recovered shards are not available yet; see 'ostraka shard list' and 'ostraka status'");
  return false;
}

}  // namespace ostraka::cli
