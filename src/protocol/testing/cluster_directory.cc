// The directory of an engine whose leaders are appointed: one register that is changed only over
// the serial before, and whose news come late.
#include "model/replication_descriptor.h"
#include "protocol/testing/cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

namespace ostraka::protocol::testing {
namespace {

// News that did not get through are tried again, as a replica of the home shard catches up.
constexpr std::int64_t kNewsAgainNs = 100'000'000;
constexpr std::int64_t kNewsDelayMaxUs = 100'000;

}  // namespace

void Cluster::found_directory() {
  if (!model::descriptor_of(engine().rules).has_external_configuration) {
    return;
  }
  appointments_.push_back(std::make_shared<const model::Appointment>(model::first_appointment(
      engine().rules, nodes_.front().disk.snapshot.configuration->voters)));
  invariants_->observe_appointment(appointment());
}

bool Cluster::reaches_directory(model::NodeId node) const {
  return directory_answers_ && (size() <= 2 || std::ranges::any_of(nodes_, [&](const Node& other) {
                                  return other.id != node &&
                                         !cuts_.contains({node.value(), other.id.value()});
                                }));
}

void Cluster::ask_directory(const Node& node) {
  if (node.effects.appointment == nullptr || prng_.chance(options_.loss_per_mille, 1000)) {
    return;
  }
  const bool is_late = prng_.chance(options_.loss_per_mille, 1000);
  directory_packets_.push_back(
      {.node = node.id,
       .appointment = node.effects.appointment,
       .is_request = true,
       .at = time_ns_ + delay(options_.delay_min_us, is_late ? 900'000 : options_.delay_max_us)});
}

void Cluster::tell_appointment(const Node& node, std::size_t place, std::int64_t delay_max_us) {
  directory_packets_.push_back({.node = node.id,
                                .appointment = appointments_[place],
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
      packet.at = time_ns_ + kNewsAgainNs;
      directory_packets_.push_back(std::move(packet));
    }
    return true;
  }
  if (!packet.is_request) {
    step(node, AppointmentKnown{packet.appointment});
    return true;
  }
  if (packet.appointment->serial == appointment().serial + 1) {
    appointments_.push_back(packet.appointment);
    invariants_->observe_appointment(appointment());
    std::string text = fmt::format("appointment {}: epoch {}, {}", appointment().serial,
                                   appointment().epoch.value(), appointment().primary.value());
    for (const model::NodeId backup : appointment().backups) {
      text += fmt::format(" {}", backup.value());
    }
    say(std::move(text));
    for (const Node& each : nodes_) {
      tell_appointment(each, appointments_.size() - 1, kNewsDelayMaxUs);
    }
  }
  if (!prng_.chance(options_.loss_per_mille, 500)) {
    tell_appointment(node, appointments_.size() - 1, options_.delay_max_us);
  }
  return true;
}

// As a node does with a copy that holds lost writes.
void Cluster::replace_parted() {
  for (Node& node : nodes_) {
    if (appointments_.empty() || node.protocol == nullptr ||
        !node.protocol->status().parted_behind.has_value()) {
      continue;
    }
    ++counters_.parted;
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
