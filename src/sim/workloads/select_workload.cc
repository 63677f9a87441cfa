#include "sim/workloads/select_workload.h"

namespace ostraka::sim::internal {

SelectWorkload::SelectWorkload(World& world, std::uint32_t database)
    : ClientWorkload(world, "selected"), database_(database) {
  // A client that waits for one node reaches it in the first milliseconds after a restart.
  for (const std::string& name : world.present()) {
    clients_.push_back(std::make_unique<Client>(world, unique_key(name), prng_.next()));
    clients_.back()->prefer(name);
  }
}

// A new keyspace takes a short time to reach every node; see docs/redis/README.md.
void SelectWorkload::start() {
  constexpr base::Duration kFirstWrite = base::Duration::seconds(2);
  for (const auto& client : clients_) {
    client->executor().run_at(world_.now() + kFirstWrite, [this, &client] { next(*client); });
  }
}

void SelectWorkload::next(Client& client) {
  constexpr std::int64_t kThinkMsMax = 600;
  after_think_time(client, kThinkMsMax, [this, &client] { write(client); });
}

void SelectWorkload::write(Client& client) {
  const auto ignore = [](const Reply&) {};
  const bool in_multi = prng_.chance(1, 2);
  client.reconnect();
  if (in_multi) {
    client.send({"MULTI"}, ignore);
  }
  const auto refusal = std::make_shared<std::string>();
  client.send({"SELECT", std::to_string(database_)}, [refusal](const Reply& reply) {
    *refusal = reply.outcome == Outcome::ok ? std::string() : reply.text;
  });
  const std::vector<std::string> set{"SET", unique_key(""), "1"};
  if (in_multi) {
    client.send(set, ignore);
  }
  ++open_;
  client.send(in_multi ? std::vector<std::string>{"EXEC"} : set,
              [this, &client, refusal](const Reply& reply) {
                --open_;
                if (reply.outcome == Outcome::ok && !refusal->empty()) {
                  world_.fail("a write succeeded behind a SELECT that got: " + *refusal);
                } else if (!reply.parts.empty() && reply.parts.front().outcome != Outcome::ok) {
                  world_.fail("EXEC went on behind a SELECT that got: " + reply.parts.front().text);
                }
                ok_ += reply.outcome == Outcome::ok ? 1 : 0;
                next(client);
              });
}

void SelectWorkload::read_final_state() {
  Client& client = *clients_.front();
  client.reconnect();
  ++open_;
  client.send({"GET", unique_key("")}, [this](const Reply& reply) {
    --open_;
    if (reply.outcome != Outcome::ok) {
      world_.fail("the final read of database 0 got no answer: " + reply.text);
    } else if (reply.type != '_') {
      world_.fail("a write behind SELECT " + std::to_string(database_) + " reached database 0");
    }
  });
}

}  // namespace ostraka::sim::internal
