// SWIM failure detection and gossip with the Lifeguard extensions, as the state machine of one
// member. Design: docs/design/0024.
//
// Each period the member pings one other member. If the ack is overdue it asks helpers to ping the
// target (an indirect probe), and suspects the target only if that fails too. Membership updates
// are piggybacked on these packets.
//
// Invariant: only a member itself raises its incarnation, and a member is declared dead only after
// a local suspicion timeout. A wrongly suspected member refutes with a higher incarnation. Dead
// members are still probed, so a partition heals. Packets may be lost, delayed, duplicated and
// reordered. Nothing is persisted. Threads: none; a value type.
#pragma once

#include "base/prng.h"
#include "base/time.h"
#include "model/ids.h"
#include "protocol/swim/phi_accrual.h"
#include "protocol/swim/types.h"
#include "protocol/swim/view.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::protocol::swim {

struct Start {
  model::ClusterId cluster;
  model::NodeId self;
  // Should exceed the incarnations used before a restart. Otherwise the other members keep its old
  // state until the member hears of that state and refutes it.
  std::uint64_t incarnation = 1;
  std::uint64_t seed = 0;
  base::Instant now;
};

class Swim {
 public:
  Swim(const Start& start, const Options& options);

  // The caller decides membership; rumours about non-members are ignored. No duplicates.
  void set_members(std::span<const model::NodeId> members);
  // The value that is gossiped for this member; at most kValueBytesMax.
  void set_value(std::string value) { view_.set_value(std::move(value)); }

  // When tick() is due. Any call may change it.
  [[nodiscard]] base::Instant deadline() const;
  void tick(base::Instant now, Effects& effects);
  void receive(base::Instant now, model::NodeId from, const Packet& packet, Effects& effects);
  // An extra ping outside the probe cycle. A missing ack has no consequences.
  void ping(base::Instant now, model::NodeId member, Effects& effects);

  [[nodiscard]] const View& view() const { return view_; }
  // Lifeguard's local health multiplier: periods and timeouts are scaled by 1 + this value.
  [[nodiscard]] unsigned slowdown() const { return slowdown_; }

 private:
  struct Probe {
    model::NodeId target;
    std::int64_t stamp = 0;
    base::Instant overdue_at;  // never = helpers have been asked
    bool has_helpers = false;
    std::vector<model::NodeId> silent_helpers = {};
  };
  // A ping on behalf of another member.
  struct IndirectProbe {
    model::NodeId asker;
    std::int64_t requester_stamp = 0;
    model::NodeId target;
    std::int64_t stamp = 0;
    base::Instant nack_at;
  };

  void begin_period(base::Instant now, Effects& effects);
  [[nodiscard]] model::NodeId next_probe_target();
  void send_ping_requests(base::Instant now, Probe& probe, Effects& effects);
  void give_up(base::Instant now, const Probe& probe, Effects& effects);
  void on_ack(base::Instant now, model::NodeId from, const Packet& ack, Effects& effects);
  void on_ping_request(base::Instant now, model::NodeId from, const Packet& request,
                       Effects& effects);
  void send(model::NodeId to, Packet packet, Effects& effects);
  void slow_down(std::size_t steps);
  [[nodiscard]] base::Duration timeout_for(model::NodeId member) const;
  // Removes and returns a random element of `members`, which must not be empty.
  [[nodiscard]] model::NodeId draw(std::vector<model::NodeId>& members);

  model::ClusterId cluster_;
  Options options_;
  double deviations_;  // standard deviations that correspond to Options::phi
  base::Prng prng_;
  View view_;
  std::map<model::NodeId, PhiAccrual> round_trips_;  // of each other member
  std::vector<model::NodeId> unprobed_;              // in this round
  std::optional<Probe> probe_;                       // not answered yet
  std::vector<IndirectProbe> indirect_probes_;
  base::Instant period_ends_;
  std::uint64_t periods_to_exchange_ = 0;
  unsigned slowdown_ = 0;
};

}  // namespace ostraka::protocol::swim
