// Runs one of the product's engines as a laboratory process. This is the driver around
// protocol::Protocol: stable storage, payloads, the applied values, and replies to clients.
//
// Every write, message and applied entry is reported to the engine's ClusterInvariants, which all
// nodes of a run share. A violation becomes an "invariant" output. Threads: none.
#pragma once

#include "lab/core/process.h"
#include "lab/protocols/engine/primary_backup_role.h"
#include "lab/protocols/engine/spec.h"
#include "lab/protocols/engine/wire.h"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace ostraka::lab::engine {

inline constexpr const char* kSnapshotTimer = "snapshot";  // in addition to the engine's timers
[[nodiscard]] std::string key_of(model::LogIndex index);   // an entry's key in Storage

// The invariant checker of a run. It never affects the nodes.
struct Watch {
  std::unique_ptr<protocol::ClusterInvariants> invariants;
  std::map<model::NodeId, const protocol::Protocol*> up;
  bool is_reported = false;  // one violation is enough
};

class NodeProcess final : public Process {
 public:
  struct Options {
    const Spec* spec = nullptr;
    protocol::Settings settings;
    std::shared_ptr<const model::Configuration> configuration;
    std::uint64_t keep = 0;  // entries kept before a snapshot; 0 = unlimited
    base::PlantedBug bug = base::PlantedBug::none;
    std::shared_ptr<Watch> watch;  // shared by all nodes of the run
    PrimaryBackupRole::Options primary_backup = {};
  };

  NodeProcess(const Birth& birth, Options options);
  ~NodeProcess() override;
  void step(const Event& event, Effects& effects) override;
  // Returns true if the replica had diverged after a failover and was erased. It takes no further
  // step.
  [[nodiscard]] bool discard_if_diverged(Effects& out);

 private:
  struct PendingWrite {
    WriteToken lab;
    protocol::AppendToken token;
    model::Term term;
    model::LogIndex index;
  };
  struct Request {
    ProcessId client;
    std::int64_t number = 0;
    model::Term term;
  };

  struct Read {
    ProcessId client;
    std::int64_t number = 0;
    model::LogIndex index;  // the read can be served once this is applied
  };

  struct SnapshotWrite {
    WriteToken lab;
    protocol::SnapshotMeta meta;
  };

  [[nodiscard]] protocol::Recovered recover(const Storage& storage);
  void on(const Started&, base::Instant now, Effects& out);
  void on(const TimerFired& fired, base::Instant now, Effects& out);
  void on(const Received& received, base::Instant now, Effects& out);
  void on(const Input& input, base::Instant now, Effects& out);
  void on(const Durable& durable, base::Instant now, Effects& out);
  void on_request(ProcessId client, const Fields& fields, base::Instant now, Effects& out);
  void on_read(ProcessId client, const Fields& fields, base::Instant now, Effects& out);
  void on_change(const Fields& fields, base::Instant now, Effects& out);
  void take_reads();
  void take_changes(Effects& out);
  void answer_reads(Effects& out);
  void drive(protocol::EventBody body, base::Instant now, Effects& out);
  void settle(base::Instant now, Effects& out);
  [[nodiscard]] std::string payload_for(const protocol::EntryMeta& entry) const;
  void take_append(Effects& out);
  void take_messages(Effects& out);
  void take_rest(Effects& out);
  void report_role(const protocol::RoleChange& change, Effects& out);
  void apply(base::Instant now, Effects& out);
  void apply_one(model::LogIndex index, Effects& out);
  void send(const protocol::Message& message, const Payloads& payloads, Effects& out);
  void answer_write(ProcessId client, std::int64_t number, Effects& out);
  void reconfigure(std::shared_ptr<const model::PrimaryConfig> config, base::Instant now,
                   Effects& out);
  // node_snapshot.cc
  void recover_snapshot(const Storage& storage, protocol::Recovered& recovered);
  void compact(Effects& out);
  void take_snapshots(base::Instant now, Effects& out);
  void on_snapshot(ProcessId from, const Message& message, base::Instant now, Effects& out);
  void finish_snapshots(WriteToken token, base::Instant now, Effects& out);
  void give_up_snapshots(base::Instant now, Effects& out);
  void forget(model::LogIndex upto);
  void adopt(const Fields& fields);
  [[nodiscard]] Fields snapshot() const;

  void watch(base::Instant now, Effects& out);
  void show(Effects& out);

  ProcessId self_;
  model::NodeId node_;
  Options options_;
  std::unique_ptr<protocol::Protocol> engine_;
  protocol::Effects effects_;
  Payloads payloads_;
  Payloads incoming_;      // from the current message
  std::string proposing_;  // from the current request
  std::map<model::LogIndex, protocol::EntryMeta> log_;
  model::LogIndex truncated_from_;  // by the current step
  std::deque<PendingWrite> writes_;
  protocol::AppendToken durable_;
  std::deque<std::pair<protocol::AppendToken, protocol::Message>> waiting_;
  std::map<model::LogIndex, Request> requests_;  // proposed here, not applied yet
  std::map<protocol::RequestId, Read> asked_;    // reads that await their read index
  std::deque<Read> ready_;
  std::uint64_t last_request_ = 0;
  model::LogIndex applied_;
  std::set<std::string> done_;  // applied requests, for deduplication
  List state_;
  std::shared_ptr<const model::Configuration> configuration_;  // the last applied configuration
  model::LogIndex compacted_;                                  // the log starts after this index
  std::set<protocol::RequestId> changes_;                      // pending
  ProcessId staged_from_;
  Fields staged_;                            // a received snapshot, until it is durable
  std::optional<SnapshotWrite> installing_;  // a received snapshot
  std::optional<SnapshotWrite> compacting_;  // a local snapshot
  std::map<model::NodeId, model::LogIndex> sending_;
  std::optional<PrimaryBackupRole> primary_backup_;  // absent if the engine holds elections
};

}  // namespace ostraka::lab::engine
