// The metadata of the slots, without payloads: sixteen bytes each, from the first slot kept to the
// last slot known.
//
// A slot is empty or holds the value last accepted there, with its ballot. Slots up to base() are
// trimmed or covered by a snapshot. Configurations are stored with their slots. Threads: none.
#pragma once

#include "model/ids.h"
#include "model/membership.h"
#include "protocol/core/message.h"
#include "protocol/core/protocol.h"
#include "protocol/core/ring.h"

#include <cstdint>
#include <memory>
#include <vector>

namespace ostraka::protocol::multi_paxos {

class SlotLog {
 public:
  // Largest payload of one entry: its size shares a word with its kind.
  static constexpr std::uint32_t kPayloadBytesMax = (1U << 30) - 1;

  explicit SlotLog(const Recovered& recovered);

  [[nodiscard]] model::LogIndex base() const { return base_; }
  [[nodiscard]] model::LogIndex first() const { return base_.next(); }
  // The last slot that is not empty, or base().
  [[nodiscard]] model::LogIndex last() const { return base_ + slots_.size(); }
  // No slot up to here is empty.
  [[nodiscard]] model::LogIndex filled() const { return filled_; }
  // 0 if the slot is empty or unknown. The ballot at base() is known.
  [[nodiscard]] model::Term term_at(model::LogIndex index) const;
  // Requires a slot that is not empty.
  [[nodiscard]] EntryMeta meta_at(model::LogIndex index) const;
  [[nodiscard]] std::uint32_t bytes_at(model::LogIndex index) const;

  // Requires a slot after base(). `configuration` is the content of a configuration entry.
  void put(const EntryMeta& entry, std::shared_ptr<const model::Configuration> configuration);
  // Drops the slots up to `index`, which is at most filled().
  void trim(model::LogIndex index);
  // Drops the slots that the snapshot covers and keeps those accepted after it.
  void start_after(const SnapshotMeta& snapshot);

  // In the order of their slots.
  [[nodiscard]] const std::vector<ConfigurationAt>& configurations() const {
    return configurations_;
  }
  // Null if the slot holds no configuration.
  [[nodiscard]] std::shared_ptr<const model::Configuration> configuration_at(
      model::LogIndex index) const;

 private:
  struct Slot {
    model::Term term;  // 0 = empty
    std::uint32_t word = 0;
  };
  [[nodiscard]] const Slot& slot(model::LogIndex index) const { return slots_[index - base_ - 1]; }
  void drop(model::LogIndex index, model::Term term);
  void fill();

  model::LogIndex base_;
  model::Term base_term_;
  model::LogIndex filled_;
  Ring<Slot> slots_;  // kind in the two high bits of the word, payload bytes in the others
  std::vector<ConfigurationAt> configurations_;
};

}  // namespace ostraka::protocol::multi_paxos
