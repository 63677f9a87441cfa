// A shard with whole keyspaces as it was at one moment, written bit by bit in Redis' file format.
//
// That format has the length of a collection in front of its elements. Only a state that does not
// change can be written so without holding a collection in memory, hence a snapshot of the engine:
// writes go on, and the engine keeps what they replace for as long as this object lives.
// Errors: io_error (also when the engine was opened anew), corruption, those of the file.
// Threads: the shard's reactor. Goes before the engine, and does not need the state machine.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"
#include "model/shard.h"
#include "port/engine.h"
#include "rdb/file.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

class Dump {
 public:
  // Of what the engine has now: StateMachine::write_out() comes first.
  [[nodiscard]] static base::Result<std::unique_ptr<Dump>> take(model::ShardId shard,
                                                                port::Engine& engine);
  // Of an engine that holds nothing but what mvcc_rows gave, of all shards of a keyspace or of the
  // home shard: as it was at `moment`, which is not later than that of the rows, and not earlier
  // than the one behind which the former ones were asked for. `all`: the keyspace without bounds;
  // none for the home shard. What has expired and was not removed is in it, with its deadline.
  [[nodiscard]] static base::Result<std::unique_ptr<Dump>> of_rows(
      port::Engine& engine, const std::optional<model::ShardBounds>& all,
      codec::Timestamp timestamp);
  Dump() = default;
  Dump(const Dump&) = delete;
  Dump& operator=(const Dump&) = delete;
  virtual ~Dump() = default;

  // The last entry that is in it.
  [[nodiscard]] virtual model::LogIndex index() const = 0;
  // The strings under all keys that begin so, at once: for a keyspace whose size is bounded.
  [[nodiscard]] virtual base::Result<std::vector<std::string>> strings(model::KeyspaceId keyspace,
                                                                       base::ByteView prefix) = 0;
  // The next 2,000 keys and elements, or 256 KB and one element. False: the keyspace has no more;
  // until then it has to be the same one.
  [[nodiscard]] virtual base::Result<bool> write_more(model::KeyspaceId keyspace,
                                                      std::uint64_t database,
                                                      rdb::KeySink& file) = 0;
};

}  // namespace ostraka::kv
