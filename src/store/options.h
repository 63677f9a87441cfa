// The settings of a Store, with the trade-off behind each default.
#pragma once

#include "base/time.h"
#include "kv/state_machine.h"
#include "model/ids.h"
#include "port/engine.h"
#include "protocol/core/protocol.h"
#include "protocol/engines/engines.h"
#include "replica/options.h"
#include "store/shared_bytes.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::store {

using protocol::ProtocolParts;
using ProtocolFactory = std::move_only_function<std::unique_ptr<protocol::Protocol>(ProtocolParts)>;

struct Options {
  model::NodeId self;
  std::uint64_t seed = 0;  // of the protocols' randomness; drawn per process start
  protocol::Settings protocol;
  replica::Options replica;
  kv::SessionLimits sessions;
  SharedBytes shared;
  std::string protocol_engine{protocol::kDefaultEngine};  // one of protocol::engines()
  // Makes the instances of that engine in its place, when set.
  ProtocolFactory protocol_factory;

  // What somebody else keeps in the log and in the engine: it is no piece, and is taken along when
  // a damaged engine is replaced. If it is unreadable, the repair waits until it may be dropped.
  model::ShardId external_log;
  std::vector<port::FamilyRange> external_rows;
  std::function<bool()> may_drop_external_rows = [] { return false; };

  // A checkpoint is forced when the un-flushed log of a shard exceeds this many bytes, or is older
  // than this. Higher: the engine writes larger pieces, and less often the same key; a restart
  // replays more, and the log takes more of the disk.
  std::uint64_t checkpoint_log_bytes = 48U << 20;
  base::Duration checkpoint_age = base::Duration::seconds(60);
  // Longer: checkpoints and a filling disk are noticed later. Shorter: an idle node works more.
  base::Duration housekeeping_interval = base::Duration::milliseconds(500);
  // Behind the checkpoint this many entries are kept, unless they are larger than the history; as
  // many as were written with the last log_history_bytes, so that a member that was away for some
  // seconds catches up from the log of whoever leads by then, and needs no snapshot; and as many as
  // a live follower still needs. The latter two while the shard's log pins at most log_keep_bytes,
  // and no more than others leave of SharedBytes::kept_log (four times that while a snapshot is
  // sent). The history is at most a `log_history_share`th of what
  // the node could use at its start.
  std::uint64_t log_keep_entries = 1024;
  std::uint64_t log_history_bytes = 128U << 20;
  std::uint64_t log_history_share = 16;
  std::uint64_t log_keep_bytes = 256U << 20;

  // Of the file system, so much is not used by writes: it is for elections, checkpoints and the
  // engine's own work. At most a `disk_reserve_share`th of what the node could use at its start,
  // and in addition what the engine has in memory only.
  std::uint64_t disk_reserve_bytes = 64U << 20;
  std::uint64_t disk_reserve_share = 8;
  // But at least so much: of a node that started on a full disk by giving up the room that it kept.
  std::uint64_t disk_reserve_least = 0;

  // Folder inside the data directory for outgoing and incoming snapshots; emptied at start.
  std::string snapshot_folder = "snapshots";
  // More of these four: copies are made sooner, and entries wait behind more bytes on their way.
  std::uint32_t snapshot_chunk_bytes = 256U << 10;
  std::uint32_t snapshot_window = 8;         // chunks sent and not acknowledged
  std::uint32_t snapshots_outgoing_max = 2;  // at a time, all shards
  std::uint32_t snapshots_incoming_max = 2;
  // Limits the export, and separately the transfer, of snapshots for new shard replicas that no
  // quorum waits for; 0 = no limit. Higher: a lost node's replicas are rebuilt sooner, and clients
  // get less disk and network bandwidth.
  std::uint64_t copy_bytes_per_second = 32U << 20;
  // Without an answer of the receiver, and once more for each 128 MiB. Shorter than a pause of a
  // slow disk: the snapshot begins anew each time.
  base::Duration snapshot_timeout = base::Duration::seconds(10);
  unsigned blocking_lane = 4;  // of Executor::run_blocking, for snapshot files; not the engine's
  unsigned copy_lane = 5;      // for exports at that rate, one after the other

  // All stored data is read and checked once a while, slowly, while little is written; 0 = never.
  // Faster or more often: damage is found before more of the copies have some, and clients share
  // the disk with it.
  std::uint64_t scrub_bytes_per_second = 4U << 20;
  base::Duration scrub_interval = base::Duration::seconds(86'400);  // from begin to begin
  unsigned scrub_lane = 3;

  // A wall clock that differs by more from a majority's is fenced; zero = never. Higher: keys may
  // expire so much too early; lower: clocks without a good time service are fenced all the time.
  base::Duration clock_offset_max = base::Duration::milliseconds(500);
};

}  // namespace ostraka::store
