// This node as a member of SWIM, for as long as it has a leaderless keyspace. Its value is its
// reports; with each ack goes its testimony. docs/design/0024-membership.md has the reasons.
//
// Threads: one reactor.
#pragma once

#include "leaderless/internal/context.h"
#include "leaderless/membership/report.h"
#include "leaderless/messages.h"
#include "leaderless/repair/stable_period.h"
#include "leaderless/storage/sync_stall_detector.h"
#include "model/ids.h"
#include "port/executor.h"
#include "protocol/swim/swim.h"

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::leaderless {

class Gossip {
 public:
  explicit Gossip(Context& context);

  // Twenty times a second.
  void tick();
  void on_packet(model::NodeId from, const Message& message);
  void on_stability_report(model::NodeId from, const Message& message);
  void on_connection(model::NodeId node, bool is_up);
  // It is new, or its epoch is.
  void on_defined(const Keyspace& keyspace);
  void stop();

  // Whoever has told it; none unless the member is held alive.
  [[nodiscard]] std::optional<Report> report_of(model::NodeId node, const Keyspace& keyspace) const;
  // Null while it does not run.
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
  // Whoever has not reported this epoch gets the definition, in front of any request of it.
  void send_definition(model::NodeId node, const Keyspace& keyspace);
  void send_definition(model::NodeId node);

  Context& context_;
  std::unique_ptr<protocol::swim::Swim> swim_;
  protocol::swim::Effects effects_;
  std::vector<model::NodeId> members_;  // as `swim_` has them
  SyncStallDetector syncs_;
  StabilityMonitor stability_;
  unsigned checks_ = 0;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::leaderless
