#include "gateway/resp/psync/replicas.h"

#include "gateway/resp/psync/replica_feed.h"
#include "routing/router/shard_client.h"

#include <fmt/format.h>

#include <utility>

namespace ostraka::gateway::resp {

Replicas::Replicas(ServerContext& server) : server_(server), calls_(server.executor) {}

Replicas::~Replicas() = default;

// A replica may reconnect before this node has noticed that the old connection is dead.
const ReplicaHistory* Replicas::history(base::ByteView id) const {
  for (const auto& [client, feed] : feeds_) {
    if (feed->history()->id() == id) {
      return feed->history().get();
    }
  }
  for (const std::shared_ptr<ReplicaHistory>& each : ended_) {
    if (each->id() == id) {
      return each.get();
    }
  }
  return nullptr;
}

void Replicas::add(ClientState& client, ReplicaStart start) {
  client.is_replica = true;
  feeds_.emplace(client.id, std::make_shared<ReplicaFeed>(server_, client, std::move(start)));
}

void Replicas::remove(const ClientState& client) {
  auto removed = feeds_.extract(client.id);
  if (removed.empty()) {
    return;
  }
  removed.mapped()->stop();
  if (!removed.mapped()->history()->is_empty()) {
    ended_.push_back(removed.mapped()->history());
  }
  if (ended_.size() > kMax) {
    ended_.pop_front();
  }
  server_.executor.post([feed = std::move(removed.mapped())] {});
}

void Replicas::on_request(const ClientState& client, Arguments args) {
  feeds_.at(client.id)->on_request(args);
}

std::size_t Replicas::held_bytes(const ClientState& client) const {
  const auto found = feeds_.find(client.id);
  return found == feeds_.end() ? 0 : found->second->held_bytes();
}

void Replicas::submit(codec::CommandBuilder command) {
  const base::Instant deadline = server_.executor.now() + server_.options.call_deadline;
  calls_.spawn(router::ShardClient(server_.router).call(std::move(command), deadline),
               [](const auto&) {});
}

std::string Replicas::describe() const {
  std::string lines = fmt::format("ostraka_redis_replicas:{}\r\n", feeds_.size());
  for (std::size_t number = 0; const auto& [client, feed] : feeds_) {
    lines += fmt::format("slave{}:{}\r\n", number++, feed->describe());
  }
  if (!last_error_.empty()) {
    lines += fmt::format("ostraka_redis_replica_error:{}\r\n", last_error_);
  }
  return lines;
}

// A client that could guess an EOF mark could store it as a value and so end the file early.
std::string draw_replication_secret(ServerContext& server) {
  constexpr std::size_t kSecretBytes = 40;
  const auto& generate_secret = server.options.generate_secret;
  return auth::password_hash(generate_secret ? generate_secret(kSecretBytes)
                                             : std::to_string(server.prng.next()))
      .substr(0, kSecretBytes);
}

}  // namespace ostraka::gateway::resp
