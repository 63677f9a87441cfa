#include "cli/migrate/source/redis_cluster.h"

#include "codec/resp/resp_number.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <span>

namespace ostraka::migrate {
namespace {

constexpr std::uint64_t kClusterSlots = 16'384;
const base::Duration kTopologyAnswerMax = base::Duration::seconds(10);

std::vector<std::string_view> split_at(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (const auto part : std::views::split(text, separator)) {
    parts.emplace_back(part.begin(), part.end());
  }
  return parts;
}

std::unexpected<base::Error> unusable_cluster(const std::string& cause) {
  return base::fail(base::ErrorCode::invalid_argument,
                    fmt::format("the source is a Redis Cluster, and {}; --one-node imports only "
                                "the keys of the named server",
                                cause));
}

// "7", "0-5460", or "[7->-ID]" and "[7-<-ID]" during a migration.
bool read_slots(std::span<const std::string_view> words, ClusterMaster& master) {
  for (const std::string_view word : words) {
    if (word.starts_with('[')) {
      master.is_migrating = true;
      continue;
    }
    const std::size_t dash = word.find('-');
    const auto first = codec::parse_resp_unsigned(word.substr(0, dash));
    const auto last =
        dash == std::string_view::npos ? first : codec::parse_resp_unsigned(word.substr(dash + 1));
    if (!first || !last || *first > *last || *last >= kClusterSlots) {
      return false;
    }
    master.slots.emplace_back(*first, *last);
  }
  return true;
}

// "IP:PORT@BUS,HOSTNAME,…", where an IPv6 address has no brackets.
void read_address(std::string_view word, ClusterMaster& master) {
  const std::string_view address = word.substr(0, word.find('@'));
  const std::size_t colon = std::min(address.rfind(':'), address.size());
  const std::string_view host = address.substr(0, colon);
  master.address = host.contains(':') ? fmt::format("[{}]{}", host, address.substr(colon))
                                      : std::string(address);
  const std::vector<std::string_view> extras = split_at(word, ',');
  if (extras.size() > 1 && !extras[1].contains('=')) {
    master.hostname = extras[1];
  }
}

// Returns nullopt if the server is not a node of a Redis Cluster.
base::Result<std::optional<std::vector<ClusterMaster>>> ask_for_masters(
    const client::RedisServer& server) {
  OSTRAKA_ASSIGN(client::RedisClient client, server.connect(kTopologyAnswerMax));
  OSTRAKA_ASSIGN(const client::Reply nodes, client.call({"CLUSTER", "NODES"}));
  if (!nodes.is_error()) {
    return parse_cluster_nodes(nodes.text);
  }
  if (nodes.text.starts_with("NOAUTH")) {
    return base::fail(base::ErrorCode::unauthenticated,
                      nodes.text + " Put the password in the URL or in OSTRAKA_SOURCE_PASSWORD");
  }
  // The command may be denied or renamed. No ACL can deny HELLO, which reports the mode.
  OSTRAKA_ASSIGN(const client::Reply hello, client.call({"HELLO", "2"}));
  const auto mode = std::ranges::find(hello.items, "mode", &client::Reply::text);
  if (hello.items.end() - mode >= 2 && mode[1].text == "cluster") {
    return unusable_cluster(fmt::format("it rejects CLUSTER NODES ({})", nodes.text));
  }
  return std::nullopt;
}

client::RedisServer server_of(const ClusterMaster& master, client::RedisServer seed) {
  if (master.is_asked_node) {
    return seed;  // its announced address may not be reachable from here
  }
  // A certificate is usually issued for the host name.
  seed.address = seed.tls != nullptr && !master.hostname.empty()
                     ? master.hostname + master.address.substr(master.address.rfind(':'))
                     : master.address;
  return seed;
}

base::Status check_master(const ClusterMaster& master, const client::RedisServer& server) {
  if (master.has_failed) {
    return unusable_cluster(fmt::format("its master {} has failed", server.address));
  }
  const auto own_view = ask_for_masters(server);
  if (!own_view.has_value()) {
    return base::fail(own_view.error().code, fmt::format("master {} of the Redis Cluster: {}",
                                                         server.address, own_view.error().context));
  }
  for (const ClusterMaster& own : own_view->value_or(std::vector<ClusterMaster>())) {
    if (own.is_asked_node && own.id == master.id && own.slots == master.slots &&
        !own.is_migrating) {
      return {};
    }
  }
  return unusable_cluster(
      fmt::format("slots of {} are being moved: finish the resharding first", server.address));
}

}  // namespace

base::Result<std::vector<ClusterMaster>> parse_cluster_nodes(std::string_view reply) {
  constexpr std::size_t kFixedFields = 8;
  std::vector<ClusterMaster> masters;
  for (const std::string_view line : split_at(reply, '\n')) {
    const std::vector<std::string_view> words = split_at(line.substr(0, line.find('\r')), ' ');
    if (words.empty()) {
      continue;
    }
    ClusterMaster master;
    if (words.size() < kFixedFields || !words[1].substr(0, words[1].find('@')).contains(':') ||
        !read_slots(std::span(words).subspan(kFixedFields), master)) {
      return base::fail(base::ErrorCode::malformed, "malformed reply to CLUSTER NODES");
    }
    const std::vector<std::string_view> flags = split_at(words[2], ',');
    const auto has = [&flags](std::string_view flag) {
      return std::ranges::count(flags, flag) > 0;
    };
    if (has("master") && words.size() > kFixedFields) {
      master.id = words[0];
      read_address(words[1], master);
      master.is_asked_node = has("myself");
      master.has_failed = has("fail") || has("noaddr");
      masters.push_back(std::move(master));
    }
  }
  std::ranges::sort(masters, {}, &ClusterMaster::id);
  return masters;
}

base::Result<SourceTopology> discover_topology(const client::RedisServer& seed) {
  OSTRAKA_ASSIGN(const auto masters, ask_for_masters(seed));
  if (!masters.has_value()) {
    return SourceTopology{.servers = {seed}, .slot_map = {}};
  }
  SourceTopology topology;
  std::uint64_t covered = 0;
  for (const ClusterMaster& master : *masters) {
    topology.servers.push_back(server_of(master, seed));
    OSTRAKA_TRY(check_master(master, topology.servers.back()));
    for (const auto& [first, last] : master.slots) {
      covered += last - first + 1;
      topology.slot_map += fmt::format("{} {}-{}\n", master.id, first, last);
    }
  }
  if (covered != kClusterSlots) {
    return unusable_cluster(
        fmt::format("only {} of its {} slots have a master", covered, kClusterSlots));
  }
  return topology;
}

base::Status confirm_topology(const client::RedisServer& seed, const SourceTopology& before) {
  if (before.slot_map.empty()) {
    return {};
  }
  OSTRAKA_ASSIGN(const SourceTopology now, discover_topology(seed));
  if (now.slot_map != before.slot_map) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "slots of the Redis Cluster moved during the import (resharding or "
                      "failover), so keys may be missing: import again");
  }
  return {};
}

}  // namespace ostraka::migrate
