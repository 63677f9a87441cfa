// protocol::swim::Swim as a process of the laboratory. It decides nothing: it carries packets, and
// puts into words what the state machine does.
//
// Outputs: "suspect", "dead", "alive" (member), whenever its belief changes.
#pragma once

#include "base/time.h"
#include "lab/core/parameters.h"
#include "lab/core/process.h"
#include "protocol/swim/swim.h"

#include <string>
#include <utility>
#include <vector>

namespace ostraka::lab::swim_roles {

// n1 is the one that may be slow, from then on.
inline constexpr ProcessId kSlowMember{1};
inline constexpr base::Instant kSlowFrom = base::Instant() + base::Duration::milliseconds(200);

class Member final : public Process {
 public:
  Member(const Birth& birth, const Parameters& parameters);
  void step(const Event& event, Effects& effects) override;

 private:
  void read(base::Instant now, ProcessId from, const std::string& bytes, Effects& effects);
  void carry_out(Effects& effects);
  void show_beliefs(Effects& effects) const;

  protocol::swim::Swim swim_;
  protocol::swim::Effects wanted_;
  base::Instant slow_until_;
  std::vector<std::pair<ProcessId, std::string>> unread_;
};

}  // namespace ostraka::lab::swim_roles
