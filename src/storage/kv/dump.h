// Writes a point-in-time view of a shard's keyspaces incrementally in Redis' RDB format.
//
// RDB stores a collection's length before its elements, so streaming a collection requires a state
// that does not change. The dump therefore reads an engine snapshot: writes continue, and the
// engine keeps the replaced data while this object lives. Errors: io_error (also after the engine
// was reopened), corruption, and the sink's errors. Threads: the shard's reactor. A Dump may
// outlive the state machine, but not the engine.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/rdb/file.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"
#include "model/shard.h"
#include "port/engine.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

class Dump {
 public:
  // Dumps the engine's current content. Call StateMachine::write_out() first.
  [[nodiscard]] static base::Result<std::unique_ptr<Dump>> take(model::ShardId shard,
                                                                port::Engine& engine);
  // Dumps the state at `timestamp` from an engine that holds only the output of mvcc_rows, for all
  // shards of a keyspace or for the meta shard. `timestamp` must lie between the timestamp after
  // which old versions were requested and the timestamp of the rows. `all` is the keyspace's entire
  // range, or none for the meta shard. Expired keys that were not yet removed are included with
  // their expiry.
  [[nodiscard]] static base::Result<std::unique_ptr<Dump>> of_rows(
      port::Engine& engine, const std::optional<model::ShardBounds>& all,
      codec::Timestamp timestamp);
  Dump() = default;
  Dump(const Dump&) = delete;
  Dump& operator=(const Dump&) = delete;
  virtual ~Dump() = default;

  // The last log entry that the dump includes.
  [[nodiscard]] virtual model::LogIndex index() const = 0;
  // The string values of all keys with this prefix, in one call. Use only for small keyspaces.
  [[nodiscard]] virtual base::Result<std::vector<std::string>> strings(model::KeyspaceId keyspace,
                                                                       base::ByteView prefix) = 0;
  // Reads what the next write_more() will read, without effect. In memory-only mode
  // (port/cold_read.h) the engine thereby records the data that must be fetched first.
  virtual void read_ahead(model::KeyspaceId keyspace) = 0;
  [[nodiscard]] virtual port::Engine& engine() const = 0;
  // Writes up to 2,000 more keys and elements, or 256 KiB plus one element. Returns false at the
  // end of the keyspace; until then, every call must pass the same keyspace. Not for memory-only
  // mode, because it cannot continue after an error.
  [[nodiscard]] virtual base::Result<bool> write_more(model::KeyspaceId keyspace,
                                                      std::uint64_t database,
                                                      rdb::KeySink& file) = 0;
};

}  // namespace ostraka::kv
