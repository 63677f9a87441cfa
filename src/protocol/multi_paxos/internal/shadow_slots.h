// The checker's model of one acceptor's stable storage. It is rebuilt from the observed durable
// writes, never from the engine's own state.
#pragma once

#include "model/ids.h"
#include "protocol/core/invariants/issued_writes.h"
#include "protocol/core/protocol.h"

#include <map>

namespace ostraka::protocol::multi_paxos {

class ShadowSlots {
 public:
  [[nodiscard]] const HardState& hard_state() const { return hard_state_; }
  // 0 if the slot is empty or trimmed.
  [[nodiscard]] model::Term term_at(model::LogIndex slot) const;
  // True if the slot holds a value, or was chosen and trimmed.
  [[nodiscard]] bool holds(model::LogIndex slot) const {
    return slot <= base_ || slots_.contains(slot);
  }

  void adopt(const Recovered& recovered);
  void apply(const IssuedWrite& write);
  // True if the slots after the recovered log's start, and the promise, are equal.
  [[nodiscard]] bool equals(const Recovered& recovered) const;

 private:
  model::LogIndex base_;  // of the newest snapshot
  std::map<model::LogIndex, model::Term> slots_;
  HardState hard_state_;
};

}  // namespace ostraka::protocol::multi_paxos
