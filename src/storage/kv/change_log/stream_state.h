// What a shard knows about its part of one keyspace's change stream, and the stored form of that.
//
// Format: docs/formats/changes.md. Threads: none.
#pragma once

#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"
#include "port/engine.h"

#include <cstdint>
#include <map>
#include <string>

namespace ostraka::kv {

struct ChangeStreamState {
  std::int64_t setting_ms = 0;  // the keyspace's own retention; a standby fence may add more
  codec::Timestamp complete_after = 0;  // as in codec::ChangeLogStatus
  codec::Timestamp oldest_change = 0;   // a lower bound for the rows; 0: there are none
  codec::Timestamp latest_change = 0;
  std::uint64_t rows_written = 0;  // gives each row its sequence number
  // Multi-leader only: when the keyspace was created, or the shard last recovered unsafely.
  codec::Timestamp intact_since = 0;
  bool is_recovered = false;  // by unsafe recovery, and no entry was applied since

  // The log time in ms at which rows are next trimmed; the maximum if there is nothing to trim.
  [[nodiscard]] std::int64_t trim_due_ms(std::int64_t retention_ms) const;
  // Gives up the rows that are older than the retention. They end at the new `complete_after`.
  void trim(codec::Timestamp log_time, std::int64_t retention_ms);
  void note_row(codec::Timestamp timestamp);
  // Unsafe recovery at this clock. The next entry raises `complete_after` further.
  void note_lost_writes(codec::Timestamp now);
  // Adds the stream of an absorbed neighbour.
  void absorb(const ChangeStreamState& other);
};

// A shard with bounds has at most one stream; the meta shard has one per client keyspace.
using ChangeStreamStates = std::map<model::KeyspaceId, ChangeStreamState>;

// Empty if there is no stream.
[[nodiscard]] std::string encode_change_streams(const ChangeStreamStates& streams);
void put_change_streams(port::WriteBatch& batch, model::ShardId shard,
                        const ChangeStreamStates& streams);
// Errors: io_error, corruption, format_unknown.
[[nodiscard]] base::Result<ChangeStreamStates> load_change_streams(port::Engine& engine,
                                                                   model::ShardId shard);

}  // namespace ostraka::kv
