// Runs SWIM gossip on this node while it has a leaderless keyspace. The node's gossiped value is
// its reports (report.h), and each ack is followed by its stability reports. Design:
// docs/design/0024.
//
// Threads: one reactor.
#pragma once

#include "model/ids.h"
#include "port/executor.h"
#include "protocol/swim/swim.h"
#include "routing/leaderless/internal/context.h"
#include "routing/leaderless/membership/report.h"
#include "routing/leaderless/messages.h"
#include "routing/leaderless/repair/stable_period.h"
#include "routing/leaderless/storage/sync_stall_detector.h"

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::leaderless {

class Gossip {
 public:
  explicit Gossip(Context& context);

  // Call twenty times a second.
  void tick();
  void on_packet(model::NodeId from, const Message& message);
  void on_stability_report(model::NodeId from, const Message& message);
  void on_connection(model::NodeId node, bool is_up);
  // The keyspace is new, or has a new epoch.
  void on_defined(const Keyspace& keyspace);
  void stop();

  // The member's report, possibly second-hand; nullopt unless gossip considers the member alive.
  [[nodiscard]] std::optional<Report> report_of(model::NodeId node, const Keyspace& keyspace) const;
  // Null while gossip is not running.
  [[nodiscard]] const protocol::swim::Swim* swim() const { return swim_.get(); }

 private:
  void check_self();
  [[nodiscard]] bool has_been_filled(const Keyspace& keyspace) const;
  [[nodiscard]] StabilityReport own_stability_report(const Keyspace& keyspace) const;
  void follow_members();
  void ping_those_off_rings();
  void carry_out();
  void send(const protocol::swim::Send& send);
  void read_reports(model::NodeId node);
  // Sends the definition to a node that has not reported this epoch, before any request of the
  // epoch.
  void send_definition(model::NodeId node, const Keyspace& keyspace);
  void send_definition(model::NodeId node);

  Context& context_;
  std::unique_ptr<protocol::swim::Swim> swim_;
  protocol::swim::Effects effects_;
  std::vector<model::NodeId> members_;  // as known to `swim_`
  SyncStallDetector syncs_;
  StabilityMonitor stability_;
  unsigned checks_ = 0;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::leaderless
