// What every member tells every other one ten times a second: that it is there, and of each
// keyspace its epoch and how far it is with it.
//
// Threads: one reactor.
#pragma once

#include "leaderless/internal/context.h"
#include "leaderless/internal/sync_watch.h"
#include "leaderless/messages.h"
#include "model/ids.h"

#include <map>

namespace ostraka::leaderless {

class Beats {
 public:
  explicit Beats(Context& context) : context_(context) {}

  void send();
  // Whoever has not reported this epoch gets the definition, in front of any request of it.
  void teach(model::NodeId node, const Keyspace& keyspace);
  void on_beat(model::NodeId from, const Message& beat);
  void on_report(model::NodeId from, const Message& report);

 private:
  [[nodiscard]] bool has_been_filled(const Keyspace& keyspace) const;

  Context& context_;
  SyncWatch syncs_;
  std::map<model::NodeId, bool> has_far_clock_;
};

}  // namespace ostraka::leaderless
