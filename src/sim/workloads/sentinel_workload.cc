#include "sim/workloads/sentinel_workload.h"

#include <algorithm>
#include <cstdint>

namespace ostraka::sim::internal {
namespace {

constexpr std::int64_t kSentinelThinkMsMax = 400;
// The leader may change without a fault, and its followers learn that a little later.
constexpr base::Duration kAgreementTime = base::Duration::seconds(5);
constexpr base::Duration kAgreementPoll = base::Duration::milliseconds(200);

std::vector<std::string> master_request(const World& world) {
  return {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", world.options().sentinel_name};
}

}  // namespace

SentinelWorkload::SentinelWorkload(World& world)
    : ClientWorkload(world, "sentinel"), client_(world, unique_key(".c"), prng_.next()) {}

std::string SentinelWorkload::master_in(const Reply& reply) {
  if (reply.outcome != Outcome::ok || reply.type == '_') {
    return {};
  }
  if (reply.items.size() != 2 || reply.items[1] != "6379" ||
      std::ranges::count(world_.names(), reply.items[0]) == 0) {
    world_.fail("a sentinel names an address that no node of its cluster has");
    return {};
  }
  return reply.items[0];
}

void SentinelWorkload::next() {
  after_think_time(client_, kSentinelThinkMsMax, [this] {
    client_.prefer({});
    client_.reconnect();
    ++open_;
    client_.send(master_request(world_), [this](const Reply& reply) {
      --open_;
      const std::string master = master_in(reply);
      master.empty() ? next() : after_think_time(client_, 0, [this, master] { write_to(master); });
    });
  });
}

void SentinelWorkload::write_to(const std::string& master) {
  client_.prefer(master);
  client_.reconnect();
  ++open_;
  client_.send({"SET", unique_key(""), master}, [this, master](const Reply& reply) {
    --open_;
    if (reply.outcome == Outcome::ok) {
      ++ok_;
      if (!master_.empty() && master_ != master) {
        world_.mark("master_switched");
      }
      master_ = master;
    }
    next();
  });
}

void SentinelWorkload::read_final_state() {
  for (const std::string& node : world_.present()) {
    final_clients_.push_back(std::make_unique<Client>(world_, unique_key(node), prng_.next()));
    final_clients_.back()->prefer(node);
    ++open_;
    expect_leader(*final_clients_.back(), node, world_.now() + kAgreementTime);
  }
}

// A cluster that has ended as a standby names no master, and CKQUORUM gives that reason.
void SentinelWorkload::expect_leader(Client& client, const std::string& node,
                                     base::Instant deadline) {
  const auto quorum = std::make_shared<std::string>();
  client.send({"SENTINEL", "CKQUORUM", world_.options().sentinel_name},
              [quorum](const Reply& reply) { *quorum = reply.text; });
  client.send(master_request(world_), [this, &client, node, deadline, quorum](const Reply& reply) {
    const std::string master = master_in(reply);
    const bool is_standby = world_.clusters().size() > 1 && quorum->contains("not the primary");
    if (master.empty() ? is_standby : master == world_.leader()) {
      --open_;
    } else if (world_.now() > deadline) {
      world_.fail("at the quiet end the leader is " + world_.leader() + ", but the sentinel " +
                  node + " names '" + master + "': " + *quorum);
    } else {
      client.executor().run_at(world_.now() + kAgreementPoll, [this, &client, node, deadline] {
        expect_leader(client, node, deadline);
      });
    }
  });
}

}  // namespace ostraka::sim::internal
