#include "routing/router/sharded/scatter.h"

#include "codec/command/operation.h"
#include "routing/router/sharded/flush_scatter.h"
#include "routing/router/sharded/read_scatter.h"

#include <algorithm>
#include <utility>

namespace ostraka::router {

base::Result<std::unique_ptr<Scatter>> make_scatter(base::ByteView command, bool read_only) {
  std::vector<codec::Operation> operations;
  codec::CommandReader reader(command);
  codec::Operation operation;
  for (;;) {
    OSTRAKA_ASSIGN(const bool more, reader.next(operation));
    if (!more) {
      break;
    }
    operations.push_back(operation);
  }
  if (read_only) {
    return std::make_unique<ReadScatter>(std::move(operations));
  }
  const auto flushes = [](const codec::Operation& each) {
    return each.code == codec::OpCode::flush_keyspace && model::is_partitioned(each.keyspace);
  };
  if (std::ranges::all_of(operations, flushes)) {
    return std::make_unique<FlushScatter>(operations);
  }
  const bool has_flush = std::ranges::any_of(operations, flushes);
  return base::fail(base::ErrorCode::invalid_argument,
                    has_flush
                        ? "a database that is cut into shards is emptied by a command of its "
                          "own, not within a transaction"
                        : "the keys to write are in several shards, and the cluster's version "
                          "has no transactions over shards yet");
}

}  // namespace ostraka::router
