#include "cli/demo/demo_etcd.h"

#include "cli/client/http_client.h"
#include "cli/client/socket.h"
#include "codec/http/request_writer.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <thread>
#include <vector>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;
using Revisions = std::vector<std::int64_t>;

// The JSON gateway takes keys in base64: "config" and "lock".
constexpr const char* kPutBody = R"({"key":"Y29uZmln"})";
constexpr std::string_view kWatchBody = R"({"create_request":{"key":"Y29uZmln"}})";
constexpr const char* kLockName = "bG9jaw==";
constexpr int kPutsPerLeader = 3;
constexpr base::Duration kEtcdLimit = base::Duration::seconds(10);

// Repeats the request for up to a minute. Returns an empty object if it never succeeds.
Json call_until_ok(const std::string& address, const client::HttpCall& call) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (std::chrono::steady_clock::now() < end) {
    const auto answer = client::http_call(address, call, kEtcdLimit);
    if (answer.has_value() && answer->status == 200) {
      Json body = Json::parse(answer->body, nullptr, /*allow_exceptions=*/false);
      return body.is_object() ? body : Json::object();
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  return Json::object();
}

Json post_to_etcd(const DemoNode& node, const std::string& path, const std::string& body) {
  return call_until_ok(node.etcd, {.method = "POST", .path = "/v3/" + path, .body = body});
}

// The values of a 64-bit field, which the gateway writes as strings, wherever it occurs in `text`.
Revisions numbers_named(std::string_view text, std::string_view field) {
  const std::string start = fmt::format(R"("{}":")", field);
  Revisions numbers;
  for (std::size_t at = text.find(start); at != std::string_view::npos; at = text.find(start)) {
    text.remove_prefix(at + start.size());
    if (text.contains('"')) {  // otherwise more digits may follow
      std::from_chars(text.begin(), text.end(), numbers.emplace_back());
    }
  }
  return numbers;
}

// 0 if the field is absent.
std::int64_t number_named(const Json& answer, std::string_view field) {
  const Revisions numbers = numbers_named(answer.dump(), field);
  return numbers.empty() ? 0 : numbers.front();
}

std::optional<std::size_t> find_etcd_leader(const DemoCluster& cluster) {
  const Json status = post_to_etcd(cluster.nodes().front(), "maintenance/status", "{}");
  const Json list = post_to_etcd(cluster.nodes().front(), "cluster/member/list", "{}");
  for (const Json& member : list.value("members", Json::array())) {
    const auto node = std::ranges::find(cluster.nodes(), member.value("name", ""), &DemoNode::name);
    if (member.value("ID", "") == status.value("leader", "") && node != cluster.nodes().end()) {
      return static_cast<std::size_t>(node - cluster.nodes().begin());
    }
  }
  return std::nullopt;
}

class DemoWatch {
 public:
  // Returns when the server has created the watch.
  [[nodiscard]] base::Status open(const DemoNode& node) {
    OSTRAKA_ASSIGN(socket_, client::Socket::connect(node.etcd, kEtcdLimit));
    OSTRAKA_TRY(socket_.write(codec::write_http_request(
        {.method = "POST", .path = "/v3/watch", .host = "demo", .body = kWatchBody})));
    while (!received_.contains(R"("created":true)")) {
      OSTRAKA_TRY(socket_.read_some(received_));
    }
    return {};
  }
  // The revisions of the events so far. Waits for the event of `last`, unless the stream fails.
  [[nodiscard]] Revisions read_through(std::int64_t last) {
    for (;;) {
      Revisions seen = numbers_named(received_, "mod_revision");
      if ((!seen.empty() && seen.back() >= last) || !socket_.read_some(received_).has_value()) {
        return seen;
      }
    }
  }

 private:
  client::Socket socket_;
  std::string received_;
};

// Returns the last revision.
std::int64_t put_some(const DemoNode& node) {
  std::int64_t revision = 0;
  for (int i = 0; i < kPutsPerLeader; ++i) {
    revision = number_named(post_to_etcd(node, "kv/put", kPutBody), "revision");
  }
  return revision;
}

// A put that was repeated after a timeout may count twice, so the last revision is not fixed.
bool has_every_revision(const Revisions& seen, std::int64_t first, std::int64_t last) {
  const auto has_gap = [](std::int64_t a, std::int64_t b) { return b != a + 1; };
  return !seen.empty() && seen.front() == first && seen.back() == last &&
         std::ranges::adjacent_find(seen, has_gap) == seen.end();
}

}  // namespace

bool run_etcd_demo(DemoCluster& cluster, const std::function<void(const std::string&)>& say) {
  say("5. Holding a lock and watching a key through the etcd API, while its leader is killed");
  const std::int64_t lease =
      number_named(post_to_etcd(cluster.nodes().front(), "lease/grant", R"({"TTL":120})"), "ID");
  const std::optional<std::size_t> leader = find_etcd_leader(cluster);
  if (lease == 0 || !leader.has_value()) {
    say("  the etcd keyspace has no leader");
    return false;
  }
  const DemoNode node = cluster.nodes()[*leader == 0 ? 1 : 0];
  const Json lock = post_to_etcd(node, "lock/lock",
                                 fmt::format(R"({{"name":"{}","lease":{}}})", kLockName, lease));
  const std::string lock_key = Json{{"key", lock.value("key", kLockName)}}.dump();
  const std::int64_t token =
      number_named(post_to_etcd(node, "kv/range", lock_key), "create_revision");
  DemoWatch watch;
  if (token == 0 || !watch.open(node).has_value()) {
    say("  the lock or the watch could not be created");
    return false;
  }
  say(fmt::format("  through {}: lock acquired with fencing token {}, watch open", node.name,
                  token));
  put_some(node);
  say(fmt::format("  kill -9 {} (the leader of the etcd keyspace)", cluster.nodes()[*leader].name));
  cluster.kill(*leader);
  const std::int64_t last = put_some(node);

  const Revisions seen = watch.read_through(last);
  const bool is_complete = has_every_revision(seen, token + 1, last);
  say(fmt::format("  the watch received revisions {}: {}", fmt::join(seen, " "),
                  is_complete ? "each write once, in order" : "WRITES ARE MISSING OR REPEATED"));
  const bool is_held =
      number_named(post_to_etcd(node, "kv/range", lock_key), "create_revision") == token;
  say(is_held ? "  the lock is still held, with the same fencing token" : "  THE LOCK WAS LOST");
  if (!cluster.start(*leader).has_value() || !cluster.wait_until_healthy(60, say)) {
    say("  the killed node did not restart and catch up within 60 s");
    return false;
  }
  return is_complete && is_held;
}

}  // namespace ostraka::cli
