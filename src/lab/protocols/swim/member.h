// Runs protocol::swim::Swim as a laboratory process. It only carries packets and describes the
// state machine's actions.
//
// Outputs: "suspect", "dead" or "alive" (member), whenever its view of a member changes.
#pragma once

#include "base/time.h"
#include "lab/core/parameters.h"
#include "lab/core/process.h"
#include "protocol/swim/swim.h"

#include <string>
#include <utility>
#include <vector>

namespace ostraka::lab::swim_roles {

// The member that may become slow (n1), and the time at which it does.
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
