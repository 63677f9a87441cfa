// The checker's model of one node's stable storage. It is rebuilt from the observed durable writes,
// never from the engine's own state.
#pragma once

#include "model/ids.h"
#include "model/membership.h"
#include "protocol/core/effects.h"
#include "protocol/core/invariants/issued_writes.h"
#include "protocol/core/protocol.h"

#include <cstdint>
#include <map>
#include <vector>

namespace ostraka::protocol {

struct ShadowEntry {
  model::Term term;
  // Hash of (term, kind, size) over the log up to this entry: equal chains mean equal prefixes.
  std::uint64_t chain = 0;
};

[[nodiscard]] std::uint64_t extend_chain(std::uint64_t chain, const EntryMeta& entry);

class ShadowLog {
 public:
  [[nodiscard]] model::LogIndex base() const { return base_; }
  [[nodiscard]] model::LogIndex last() const { return base_ + entries_.size(); }
  [[nodiscard]] model::Term last_term() const { return at(last()).term; }
  // True for base() too.
  [[nodiscard]] bool has(model::LogIndex index) const { return index >= base_ && index <= last(); }
  [[nodiscard]] const ShadowEntry& at(model::LogIndex index) const;
  [[nodiscard]] model::Term term_at(model::LogIndex index) const {
    return has(index) ? at(index).term : model::Term{};
  }
  [[nodiscard]] const HardState& hard_state() const { return hard_state_; }
  // The newest configuration before `index`, with its log index.
  [[nodiscard]] const ConfigurationAt* configuration_before(model::LogIndex index) const;

  // Starts from a disk's contents; `base_chain` belongs to recovered.snapshot.index.
  void adopt(const Recovered& recovered, std::uint64_t base_chain);
  void apply(const IssuedWrite& write);
  // True if the shared entries, the last index and the hard state are equal.
  [[nodiscard]] bool equals(const Recovered& recovered) const;

 private:
  void append(const EntryMeta& entry);

  model::LogIndex base_;
  ShadowEntry base_entry_;
  std::vector<ShadowEntry> entries_;
  std::vector<ConfigurationAt> configurations_;
  HardState hard_state_;
};

// True if a leader with the disk `own` may record `match` for another node's `log`: all entries up
// to `match` are there, and equal wherever both disks still hold them.
[[nodiscard]] bool may_match(const ShadowLog& own, const ShadowLog& log, model::LogIndex match);

// The last entry of each of `members` according to `held` (0 = none), as input for protocol/quorum.
[[nodiscard]] std::vector<std::uint64_t> held_by(
    const std::vector<model::Member>& members,
    const std::map<model::NodeId, model::LogIndex>& held);

}  // namespace ostraka::protocol
