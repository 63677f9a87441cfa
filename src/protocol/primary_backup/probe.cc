#include "protocol/primary_backup/probe.h"

#include "protocol/primary_backup/invariants.h"
#include "protocol/primary_backup/primary_backup.h"

#include <fmt/core.h>

#include <array>
#include <memory>
#include <string>
#include <string_view>

namespace ostraka::protocol::primary_backup {
namespace {

constexpr std::array<std::string_view, 6> kKinds = {"any",       "append",        "append_ack",
                                                    "heartbeat", "heartbeat_ack", "look"};

std::string render(const Message& message) {
  const auto kind = static_cast<MessageKind>(message.kind);
  std::string text =
      fmt::format("{}->{} {} epoch {}", message.from.value(), message.to.value(),
                  message.kind < kKinds.size() ? kKinds[message.kind] : "?", message.term.value());
  if (kind == MessageKind::append) {
    text += fmt::format(" behind {} entries {} stable {}{}", message.index.value(),
                        message.entries.size(), message.commit.value(),
                        (message.flags & kFlagChain) != 0 ? " along the chain" : "");
  } else if (kind == MessageKind::heartbeat) {
    text += fmt::format(" round {}{}", message.context,
                        (message.flags & kFlagGrant) != 0 ? " grants" : "");
  } else if (kind != MessageKind::look) {
    text += fmt::format(" index {}", message.index.value());
  }
  return text + (message.reject ? " REJECT" : "");
}

std::unique_ptr<Protocol> make(const ProtocolParts& parts) {
  return std::make_unique<PrimaryBackup>(parts);
}

std::unique_ptr<ClusterInvariants> make_invariants(const Settings& /*settings*/) {
  return std::make_unique<Invariants>();
}

}  // namespace

EngineProbe probe(const model::Replication& rules) {
  return {.name = "appointed",
          .can = {.lease = true,
                  .transfer = true,
                  .membership = true,
                  .joint = true,
                  .snapshots = true,
                  .disk_space = true},
          .make = make,
          .make_invariants = make_invariants,
          .render = render,
          .kinds = kKinds,
          .bugs = "appointed",
          .election_timer = kWatchTimer,
          .promise_kind = static_cast<std::uint8_t>(MessageKind::heartbeat_ack),
          .rules = rules};
}

}  // namespace ostraka::protocol::primary_backup
