// The receiving side of a snapshot transfer.
//
// Chunks are written to a staging folder, in order, by blocking jobs on one lane. Once the folder
// is complete and synced, the snapshot is offered to the protocol, and is then installed by one
// atomic ingest or discarded. The ingest is durable before the replica resets its log, so the log
// never starts after the stored state (docs/design/0002, docs/design/0003).
//
// Failures:
// - A bad checksum or a broken connection ends the transfer. Nothing is resumed; the leader sends a
//   new snapshot. A transfer from a later leader replaces a transfer that is still streaming.
// - After a crash before the ingest, Store::start removes the staged files. After a crash between
//   the ingest and the log reset, recover() resets the log.
// - The protocol cannot revoke its decision to install, so a failed ingest is retried: as long as
//   the disk is full, and for ten seconds after an I/O error. Then the replica fails.
//
// Bounds: one transfer per shard, and a limited number in total. Threads: one reactor.
#pragma once

#include "model/ids.h"
#include "port/executor.h"
#include "port/task/callback_guard.h"
#include "protocol/core/message.h"
#include "replication/replica_store/internal/context.h"
#include "replication/replica_store/snapshot/snapshot_frame.h"
#include "replication/replica_store/snapshot/staged_snapshot.h"

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

namespace ostraka::store {

class SnapshotReceiver {
 public:
  explicit SnapshotReceiver(Context& context);
  ~SnapshotReceiver();

  void on_chunk(model::NodeId from, model::ShardId shard, const SnapshotChunk& chunk);
  void on_disconnected(model::NodeId peer);
  // The shard was closed. An ingest that has already begun still completes.
  void forget(model::ShardId shard);
  [[nodiscard]] bool is_installing(model::ShardId shard) const;
  // Whether any snapshot is being installed into the current engine.
  [[nodiscard]] bool is_ingesting() const;
  // A snapshot that is being installed brings the keys of this shard, whose replica is closed.
  [[nodiscard]] bool absorbs(model::ShardId shard) const;
  [[nodiscard]] bool is_receiving(model::ShardId shard) const { return incoming_.contains(shard); }
  // The protocol's decision about the staged snapshot.
  void install(model::ShardId shard, const protocol::SnapshotMeta& meta);
  void discard(model::ShardId shard);
  [[nodiscard]] std::uint32_t active() const {
    return static_cast<std::uint32_t>(incoming_.size());
  }
  [[nodiscard]] std::uint64_t installed() const { return installed_; }

 private:
  struct Incoming;

  void begin(model::NodeId from, model::ShardId shard, const SnapshotChunk& chunk);
  void write_chunk(Incoming& incoming, const SnapshotChunk& chunk);
  void end(Incoming& incoming, const SnapshotChunk& chunk);
  void on_written(model::ShardId shard, std::uint64_t transfer, std::uint64_t sequence);
  void on_sealed(model::ShardId shard, std::uint64_t transfer);
  void on_staged(model::ShardId shard, std::uint64_t transfer);
  // Installed through the protocol, or without its knowledge (repair).
  enum class Purpose : std::uint8_t { install, repair };
  void prepare(Incoming& incoming);
  void try_to_install(Incoming& incoming);
  void ingest(Incoming& incoming);
  void repair_with(Incoming& incoming);
  [[nodiscard]] bool may_install(const Incoming& incoming) const;
  void on_replaced(model::ShardId shard);
  void on_ingested(model::ShardId shard);
  // False when the error is final.
  [[nodiscard]] bool is_retried(Incoming& incoming, const base::Error& error);
  void retry_later(Incoming& incoming);
  void try_again();
  void acknowledge(const Incoming& incoming);
  void complete(const Incoming& incoming);
  void refuse(model::ShardId shard, base::ErrorCode code);
  void drop(model::ShardId shard);
  void reply(model::NodeId to, model::ShardId shard, const SnapshotReply& reply);
  [[nodiscard]] Incoming* find(model::ShardId shard, std::uint64_t transfer);

  Context& context_;
  std::map<model::ShardId, std::unique_ptr<Incoming>> incoming_;
  std::uint64_t last_folder_ = 0;
  std::uint64_t installed_ = 0;
  std::unique_ptr<port::Timer> again_;
  port::CallbackGuard guard_;
};

}  // namespace ostraka::store
