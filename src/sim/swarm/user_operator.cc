#include "sim/swarm/user_operator.h"

#include "sim/client.h"
#include "sim/operator.h"
#include "sim/swarm/member_operator.h"

#include <fmt/format.h>

#include <optional>

namespace ostraka::sim::internal {
namespace {

constexpr int kAgreementAttempts = 20;

std::string users_listed_by(World& world, const std::string& node) {
  Client client(world, "users-" + node, world.prng().next());
  client.prefer(node);
  std::optional<std::string> listed;
  client.send({"ACL", "LIST"}, [&listed](const Reply& reply) {
    listed = fmt::format("{}{}", reply.text, fmt::join(reply.items, "; "));
  });
  while (!listed.has_value() && !world.violation()) {
    world.run_for(base::Duration::milliseconds(10));
  }
  client.stop();
  return listed.value_or("");
}

}  // namespace

void UserOperator::change() {
  const std::string pattern = fmt::format("~change:{}:", ++changes_);
  const std::uint64_t kind = world_.prng().below(4);
  if (kind == 0) {
    send_command(world_, "users", "user/delete", R"({"name":"temporary"})");
  } else if (kind == 1) {
    send_command(world_, "users", "user/set", R"({"name":"temporary","rules":["on",">pw"]})");
  } else {
    send_command(world_, "users", "user/set",
                 fmt::format(R"({{"name":"lasting","rules":["{}"]}})", pattern),
                 [this, pattern](const Operator::Answer& answer) {
                   if (answer.status == 200) {
                     acknowledged_.push_back(pattern);
                   }
                 });
  }
}

std::string UserOperator::disagreement() {
  std::optional<std::string> first;
  for (const std::string& node : world_.present()) {
    const std::string listed = users_listed_by(world_, node);
    for (const std::string& pattern : acknowledged_) {
      if (!listed.contains(pattern)) {
        return fmt::format("{} lacks the acknowledged rule {}: {}", node, pattern, listed);
      }
    }
    if (listed != first.value_or(listed)) {
      return fmt::format("{} lists '{}', another node '{}'", node, listed, *first);
    }
    first = listed;
  }
  return {};
}

void UserOperator::await_agreement() {
  for (int attempt = 1; changes_ != 0 && !world_.violation(); ++attempt) {
    const std::string found = disagreement();
    if (found.empty()) {
      return;
    }
    if (attempt == kAgreementAttempts) {
      world_.fail("I-U1: the users have not converged: " + found);
    }
    world_.run_for(base::Duration::milliseconds(500));
  }
}

}  // namespace ostraka::sim::internal
