#include "cli/demo/demo_shards.h"

#include "cli/client/http_client.h"
#include "cli/client/redis_client.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <stop_token>
#include <string_view>
#include <thread>

namespace ostraka::cli {

namespace {

using Json = nlohmann::ordered_json;
using Clock = std::chrono::steady_clock;
using Say = std::function<void(const std::string&)>;

constexpr std::uint32_t kRecords = 3'000;
constexpr const char* kDatabase = "16";
const base::Duration kRequestLimit = base::Duration::seconds(10);

Json ask(const DemoNode& node, const client::HttpCall& call) {
  const auto answer = client::http_call(node.http, call, kRequestLimit);
  return Json::parse(answer.has_value() && answer->status == 200 ? answer->body : "", nullptr,
                     /*allow_exceptions=*/false);
}

Json rows(const DemoNode& node, const std::string& what) {
  const Json answer = ask(node, {.path = "/admin/" + what});
  return answer.is_object() ? answer.value(what, Json::array()) : Json::array();
}

void show(const DemoNode& node, const Say& say) {
  for (const Json& row : rows(node, "nodes")) {
    const auto replicas = row.value("copies", std::size_t{0});
    const auto leads = std::min(row.value("leads", std::size_t{0}), replicas);
    say(fmt::format("  {:<4} {}{:<{}} leader of {}, follower of {}", row.value("name", ""),
                    std::string(leads, '#'), std::string(replicas - leads, '-'), 14 - leads, leads,
                    replicas - leads));
  }
}

// Polls, because the cluster does not push state changes.
bool wait_for(const std::function<bool()>& condition) {
  const auto end = Clock::now() + std::chrono::seconds(60);
  while (Clock::now() < end) {
    if (condition()) {
      return true;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  return false;
}

// Writes or reads the records, and returns the number of correct replies.
std::uint32_t run_records(const DemoNode& node, std::string_view command) {
  auto client = client::RedisClient::connect(node.redis, {}, kRequestLimit);
  if (!client.has_value() || !client->call({"SELECT", kDatabase}).has_value()) {
    return 0;
  }
  std::uint32_t right = 0;
  for (std::uint32_t i = 0; i < kRecords; ++i) {
    const std::string key = fmt::format("user:{}", i);
    const std::string value = fmt::format("name of {}", i);
    const base::Result<client::Reply> reply =
        command == "SET" ? client->call({command, key, value}) : client->call({command, key});
    if (!reply.has_value()) {
      return right;
    }
    right += reply->is_ok() || (command == "GET" && reply->text == value) ? 1U : 0U;
  }
  return right;
}

bool is_even(const DemoNode& node, std::size_t nodes) {
  const Json list = rows(node, "nodes");
  return list.size() == nodes && std::ranges::all_of(list, [](const Json& row) {
           return row.value("copies", 0) >= 8 && row.value("leads", 0) >= 2;
         });
}

bool is_healthy_without(const DemoNode& node, const std::string& lost) {
  const Json list = rows(node, "shards");
  return !list.empty() && std::ranges::all_of(list, [&lost](const Json& row) {
    const Json replicas = row.value("copies", Json::array());
    return replicas.size() == 3 && std::ranges::find(replicas, Json(lost)) == replicas.end();
  });
}

// A client increments a counter until the new shards serve. Each reply shows that no earlier
// increment was lost.
bool convert_under_load(const DemoNode& node, const Say& say) {
  auto client = client::RedisClient::connect(node.redis, {}, kRequestLimit);
  if (!client.has_value() || !client->call({"SELECT", kDatabase}).has_value()) {
    say("  the client could not connect");
    return false;
  }
  const auto request = [&node](const char* what, const char* fields) {
    return ask(node, {.method = "POST",
                      .path = std::string("/admin/keyspace/") + what,
                      .body = fmt::format(R"({{"name":"users"{}}})", fields)});
  };
  std::int64_t increments = 0;
  bool is_correct = true;
  Clock::duration longest{};
  std::jthread load([&](const std::stop_token& stop) {
    while (is_correct && (!stop.stop_requested() || increments == 0)) {
      const Clock::time_point sent = Clock::now();
      const base::Result<client::Reply> reply = client->call({"INCR", "visits"});
      longest = std::max(longest, Clock::now() - sent);
      is_correct = reply.has_value() && reply->integer == ++increments;
    }
  });
  const bool is_converted =
      request("alter", R"(,"replication":"chain","shards":4,"confirm":true)").is_object() &&
      wait_for([&] {
        const Json shown = request("show", "");
        return shown.is_object() && shown.value("replication", "") == "chain";
      });
  load.request_stop();
  load.join();
  say(is_converted && is_correct
          ? fmt::format(
                "  {} increments on one connection, none lost or refused; the slowest took {} ms",
                increments, std::chrono::duration_cast<std::chrono::milliseconds>(longest).count())
          : "  the keyspace was not converted, or an increment failed");
  return is_converted && is_correct;
}

}  // namespace

bool run_shard_demo(DemoCluster& cluster, const Say& say) {
  const DemoNode first = cluster.nodes().front();
  say("6. Creating a keyspace with 12 shards and 3 replicas each (# leader, - follower)");
  const Json created = ask(first, {.method = "POST",
                                   .path = "/admin/keyspace/create",
                                   .body = R"({"name":"users","database":16,"partition":"slots",)"
                                           R"("shards":12})"});
  const std::uint32_t written = run_records(first, "SET");
  if (!created.is_object() || written == 0) {
    say("  the keyspace could not be created or written");
    return false;
  }
  show(first, say);

  say("7. Adding a node and rebalancing the shards");
  if (const base::Status joined = cluster.join(); !joined.has_value()) {
    say("  " + joined.error().context);
    return false;
  }
  if (!wait_for([&] { return is_even(first, cluster.nodes().size()); })) {
    say("  the shards were not rebalanced within a minute");
    return false;
  }
  show(first, say);

  const std::size_t lost = 1;
  const std::string name = cluster.nodes()[lost].name;
  say(fmt::format("8. kill -9 {} permanently: after three seconds its shards are re-replicated",
                  name));
  cluster.kill(lost);
  if (!wait_for([&] { return is_healthy_without(first, name); })) {
    say("  the shards were not re-replicated within a minute");
    return false;
  }
  show(first, say);

  say("9. Changing the keyspace to chain replication with 4 shards, while a client writes");
  if (!convert_under_load(first, say)) {
    return false;
  }
  const std::uint32_t found = run_records(cluster.nodes().back(), "GET");
  say(fmt::format("  {} of {} records of the keyspace found, read through {}", found, written,
                  cluster.nodes().back().name));
  return found == written;
}

}  // namespace ostraka::cli
