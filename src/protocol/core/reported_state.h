// The state that an engine last reported to its driver, so that a step reports only changes.
//
// A value type; no threads.
#pragma once

#include "model/ids.h"
#include "protocol/core/effects.h"

namespace ostraka::protocol {

struct ReportedState {
  RoleChange role;
  model::LogIndex apply_upto;  // never decreases

  // Entries up to `ready` are committed and locally durable.
  void report_apply(model::LogIndex ready, Effects& out) {
    if (ready > apply_upto) {
      apply_upto = ready;
      out.apply_upto = ready;
    }
  }
  // True if it differs from the last report.
  bool report_role(const RoleChange& now, Effects& out) {
    if (role.role == now.role && role.term == now.term && role.leader == now.leader) {
      return false;
    }
    role = now;
    out.role_change = now;
    return true;
  }
};

}  // namespace ostraka::protocol
