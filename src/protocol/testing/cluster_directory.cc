// The simulated directory for primary-backup engines: one register that is updated by
// compare-and-swap on the serial, and whose updates reach the nodes late.
#include "model/replication_descriptor.h"
#include "model/wanted_rules.h"
#include "protocol/testing/cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace ostraka::protocol::testing {
namespace {

// Lost updates are resent, which models a meta shard replica catching up.
constexpr std::int64_t kUpdateResendNs = 100'000'000;
constexpr std::int64_t kUpdateDelayMaxUs = 100'000;

}  // namespace

void Cluster::found_directory() {
  if (!model::descriptor_of(engine().rules).has_external_configuration) {
    return;
  }
  primary_configs_.push_back(
      std::make_shared<const model::PrimaryConfig>(model::initial_primary_config(
          engine().rules, nodes_.front().disk.snapshot.configuration->voters)));
  invariants_->observe_primary_config(primary_config());
}

void Cluster::want_rules(std::uint32_t node, const model::Replication& rules) {
  wanted_rules_ = rules;
  say(fmt::format("{}: is offered mode {} with {} backups", node, std::to_underlying(rules.mode),
                  rules.synchronous));
  step(node_of(node),
       PrimaryConfigKnown{std::make_shared<const model::PrimaryConfig>(model::offer_of(rules))});
}

bool Cluster::reaches_directory(model::NodeId node) const {
  return directory_answers_ && (size() <= 2 || std::ranges::any_of(nodes_, [&](const Node& other) {
                                  return other.id != node &&
                                         !partitions_.contains({node.value(), other.id.value()});
                                }));
}

void Cluster::ask_directory(const Node& node) {
  if (node.effects.primary_config == nullptr || prng_.chance(options_.loss_per_mille, 1000)) {
    return;
  }
  const bool is_late = prng_.chance(options_.loss_per_mille, 1000);
  directory_packets_.push_back(
      {.node = node.id,
       .primary_config = node.effects.primary_config,
       .is_request = true,
       .at = time_ns_ + delay(options_.delay_min_us, is_late ? 900'000 : options_.delay_max_us)});
}

void Cluster::send_primary_config(const Node& node, std::size_t place, std::int64_t delay_max_us) {
  directory_packets_.push_back({.node = node.id,
                                .primary_config = primary_configs_[place],
                                .at = time_ns_ + delay(options_.delay_min_us, delay_max_us)});
}

// False when nothing is due.
bool Cluster::run_directory() {
  const auto due = std::ranges::find_if(
      directory_packets_, [this](const DirectoryPacket& packet) { return packet.at <= time_ns_; });
  if (due == directory_packets_.end()) {
    return false;
  }
  DirectoryPacket packet = std::move(*due);
  directory_packets_.erase(due);
  Node& node = node_of(packet.node.value());
  if (!reaches_directory(packet.node)) {
    if (!packet.is_request) {
      packet.at = time_ns_ + kUpdateResendNs;
      directory_packets_.push_back(std::move(packet));
    }
    return true;
  }
  if (!packet.is_request) {
    step(node, PrimaryConfigKnown{packet.primary_config});
    return true;
  }
  if (packet.primary_config->serial == primary_config().serial + 1) {
    primary_configs_.push_back(std::make_shared<const model::PrimaryConfig>(
        model::config_to_record(primary_config(), *packet.primary_config, wanted_rules_)));
    invariants_->observe_primary_config(primary_config());
    std::string text =
        fmt::format("appointment {}: epoch {}, {}", primary_config().serial,
                    primary_config().epoch.value(), primary_config().primary.value());
    for (const model::NodeId backup : primary_config().backups) {
      text += fmt::format(" {}", backup.value());
    }
    say(std::move(text));
    for (const Node& each : nodes_) {
      send_primary_config(each, primary_configs_.size() - 1, kUpdateDelayMaxUs);
    }
  }
  if (!prng_.chance(options_.loss_per_mille, 500)) {
    send_primary_config(node, primary_configs_.size() - 1, options_.delay_max_us);
  }
  return true;
}

// Replaces a replica that holds lost writes, as a real node does.
void Cluster::replace_diverged() {
  for (Node& node : nodes_) {
    if (primary_configs_.empty() || node.protocol == nullptr ||
        !node.protocol->status().diverged_after.has_value()) {
      continue;
    }
    ++counters_.diverged;
    say(fmt::format("{}: has parted, and is wiped", node.id.value()));
    crash(node.id.value());
    invariants_->observe_wiped(node.id);
    node.disk = {};
    node.disk.snapshot.configuration = std::make_shared<const model::Configuration>();
    node.disk.checkpoint_configuration = node.disk.snapshot.configuration;
    boot(node);
  }
}

}  // namespace ostraka::protocol::testing
