#include "protocol/engines/engines.h"

#include "protocol/multi_paxos/multi_paxos.h"
#include "protocol/primary_backup/primary_backup.h"
#include "protocol/raft/raft.h"
#include "protocol/zab/zab.h"

#include <algorithm>
#include <array>
#include <utility>

namespace ostraka::protocol {
namespace {

std::unique_ptr<Protocol> make_raft(const ProtocolParts& parts) {
  return std::make_unique<raft::Raft>(parts.self, parts.settings, parts.recovered, parts.seed,
                                      parts.now);
}

std::unique_ptr<Protocol> make_multi_paxos(const ProtocolParts& parts) {
  return std::make_unique<multi_paxos::MultiPaxos>(parts.self, parts.settings, parts.recovered,
                                                   parts.seed, parts.now);
}

std::unique_ptr<Protocol> make_zab(const ProtocolParts& parts) {
  return std::make_unique<zab::Zab>(parts.self, parts.settings, parts.recovered, parts.seed,
                                    parts.now);
}

template <typename Kind>
constexpr std::array<std::uint8_t, 2> kinds(Kind first, Kind second) {
  return {static_cast<std::uint8_t>(first), static_cast<std::uint8_t>(second)};
}

constexpr std::array<Engine, 3> kEngines{{
    {"raft", 1, make_raft, false, kinds(raft::MessageKind::pre_vote, raft::MessageKind::vote),
     std::to_underlying(raft::MessageKind::heartbeat)},
    {"multi-paxos", 2, make_multi_paxos, true,
     kinds(multi_paxos::MessageKind::pre_prepare, multi_paxos::MessageKind::prepare),
     std::to_underlying(multi_paxos::MessageKind::heartbeat)},
    {"zab", 3, make_zab, false,
     kinds(zab::MessageKind::notification, zab::MessageKind::notification),
     std::to_underlying(zab::MessageKind::ping)},
}};

}  // namespace

std::span<const Engine> engines() { return kEngines; }

const Engine* find_engine(std::string_view name) {
  const auto* const found = std::ranges::find(kEngines, name, &Engine::name);
  return found == kEngines.end() ? nullptr : found;
}

const Engine* find_engine(std::uint8_t number) {
  const auto* const found = std::ranges::find(kEngines, number, &Engine::number);
  return found == kEngines.end() ? nullptr : found;
}

std::string engine_names() {
  std::string names;
  for (const Engine& engine : kEngines) {
    names += (names.empty() ? "" : ", ") + std::string(engine.name);
  }
  return names;
}

std::unique_ptr<Protocol> make_primary_backup(const ProtocolParts& parts) {
  return std::make_unique<primary_backup::PrimaryBackup>(parts);
}

std::uint8_t primary_backup_heartbeat() {
  return std::to_underlying(primary_backup::MessageKind::heartbeat);
}

}  // namespace ostraka::protocol
