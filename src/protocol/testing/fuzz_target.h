// Hosts one engine instance for the tests with authenticated but faulty peers. The host follows the
// driver's contract exactly, whatever the peers send.
//
// It also enforces the engine's side of the contract, and aborts where the driver would: applied
// entries are never truncated or rewritten, every entry has a payload source, only a slot log has
// gaps, and the term and applied index never decrease. Threads: none.
#pragma once

#include "model/primary_config.h"
#include "protocol/core/invariants/engine_probe.h"
#include "protocol/core/protocol.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace ostraka::protocol::testing {

class FuzzTarget {
 public:
  static constexpr model::NodeId kSelf{1};

  // `engine` must outlive the target.
  FuzzTarget(const EngineProbe& engine, std::uint32_t voters);

  void receive(const Message& message);
  // Does nothing while an earlier snapshot is staged.
  void receive_snapshot(const SnapshotReceived& event);
  void request(const EventBody& body) { step(body); }
  void propose(std::uint32_t bytes);
  // Advances time to the earliest timer and fires it.
  void fire_timer();
  void pass(std::int64_t microseconds);
  void finish_write();
  // Completes the requested snapshot installation; the log then starts after the snapshot.
  void finish_install();
  // Compacts as far as the driver may, but keeps the last `keep` applied entries.
  void compact(std::uint64_t keep);
  // Only the first `survive` writes in flight reach the disk.
  void restart(std::size_t survive);
  // Primary-backup only: records the configuration in the directory and notifies the engine.
  void set_primary_config(model::PrimaryConfig next);
  // Records the engine's last request likewise, if it still follows the recorded serial.
  void grant_config_request();

  [[nodiscard]] const EngineProbe& engine() const { return engine_; }
  [[nodiscard]] const Protocol& protocol() const { return *protocol_; }
  [[nodiscard]] base::Instant now() const { return now_; }
  [[nodiscard]] model::LogIndex applied() const { return applied_; }
  // Null for other engines.
  [[nodiscard]] const model::PrimaryConfig* primary_config() const { return primary_config_.get(); }
  // The last few messages sent, newest last.
  [[nodiscard]] const std::deque<Message>& sent() const { return sent_; }

  struct Counters {
    std::uint64_t steps = 0;
    std::uint64_t refused = 0;    // messages that no correct peer sends
    std::uint64_t elections = 0;  // won
    std::uint64_t entries = 0;    // written for other leaders
    std::uint64_t applied = 0;
    std::uint64_t replaced = 0;  // truncated suffixes and overwritten slots
    std::uint64_t installs = 0;
    std::uint64_t restarts = 0;

    Counters& operator+=(const Counters& other);
  };
  [[nodiscard]] const Counters& counters() const { return counters_; }

 private:
  struct Disk {
    HardState hard_state;
    SnapshotMeta base;
    std::map<model::LogIndex, EntryMeta> entries;  // after base; with gaps for a slot engine
    std::map<model::LogIndex, std::shared_ptr<const model::Configuration>> configurations;
  };

  void boot();
  void step(const EventBody& body);
  void take_append();
  void take_snapshots();
  void note_sent(const Message& message);
  [[nodiscard]] bool has_payload(const EntryMeta& entry) const;
  void write(const Append& append);
  void drop_upto(model::LogIndex index);

  const EngineProbe& engine_;
  base::Instant now_ = base::Instant::from_nanoseconds(1'000'000'000);
  Disk disk_;
  std::unique_ptr<Protocol> protocol_;
  Effects out_;
  std::deque<Append> writes_;       // in flight
  std::set<model::LogIndex> held_;  // entries that are durable or being written
  std::map<TimerId, base::Instant> timers_;
  std::deque<Message> sent_;
  const Message* received_ = nullptr;  // during a step
  bool proposing_ = false;
  bool snapshot_offered_ = false;
  std::optional<SnapshotMeta> installing_;
  std::shared_ptr<const model::PrimaryConfig> primary_config_;  // as recorded
  std::shared_ptr<const model::PrimaryConfig> requested_config_;
  model::Term term_;
  model::LogIndex applied_;
  Counters counters_;
};

}  // namespace ostraka::protocol::testing
