// One member of a group that watches itself. Each period it pings the next of the others; when the
// answer is overdue it asks some to try as well, and only then suspects. All that is learned
// travels on these packets. docs/design/0024-membership.md has the reasons.
//
// Packets may be lost, late, doubled and out of order. Nothing is stored. Threads: a value.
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
  // Best above those of earlier lives. Else the member is taken for its former self until somebody
  // tells it of that.
  std::uint64_t incarnation = 1;
  std::uint64_t seed = 0;
  base::Instant now;
};

class Swim {
 public:
  Swim(const Start& start, const Options& options);

  // Who belongs to the group is not decided here: all about others is ignored. Each at most once.
  void set_members(std::span<const model::NodeId> members);
  // What everybody is to know of this member; at most kValueBytesMax.
  void set_value(std::string value) { view_.set_value(std::move(value)); }

  // When tick() is due. Any call may change it.
  [[nodiscard]] base::Instant deadline() const;
  void tick(base::Instant now, Effects& effects);
  void receive(base::Instant now, model::NodeId from, const Packet& packet, Effects& effects);
  // Out of turn. Nothing follows when it is not answered.
  void ping(base::Instant now, model::NodeId member, Effects& effects);

  [[nodiscard]] const View& view() const { return view_; }
  // Lifeguard's local health multiplier: periods and time-outs are 1 + this times as long.
  [[nodiscard]] unsigned slowdown() const { return slowdown_; }

 private:
  struct Probe {
    model::NodeId target;
    std::int64_t stamp = 0;
    base::Instant overdue_at;  // never: helpers have been asked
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
  // Takes one out of `members`, of which there is at least one.
  [[nodiscard]] model::NodeId draw(std::vector<model::NodeId>& members);

  model::ClusterId cluster_;
  Options options_;
  double deviations_;  // that make Options::phi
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
