#include "storage/kv/apply/cluster_records.h"

#include "storage/kv/apply/operations.h"

#include <utility>

namespace ostraka::kv {

bool reads_cluster_records(base::ByteView command) {
  codec::CommandReader reader(command);
  for (codec::Operation operation; reader.next(operation).value_or(false);) {
    if (operation.keyspace < model::kPartitionedEnd ||
        (operation.code != codec::OpCode::get && operation.code != codec::OpCode::scan &&
         operation.code != codec::OpCode::key_version)) {
      return false;
    }
  }
  return true;
}

// Leaves the caches, the meter and the scratch space of the suspended work alone.
base::Status read_beside_work(ShardState& state, base::ByteView command, std::string& results) {
  OSTRAKA_TRY(state.buffer.check_epoch());
  Pending tentative;
  if (state.is_dry_run()) {
    std::swap(tentative, state.buffer.pending);
  }
  const CommandMeter meter = state.meter;
  const bool was_released = std::exchange(state.is_memory_released, true);
  Operations own(state);
  codec::CommandReader reader(command);
  codec::ResultWriter out(results);
  base::Status status;
  for (codec::Operation next; status.has_value() && reader.next(next).value_or(false);) {
    status = own.read(next, out);
  }
  state.is_memory_released = was_released;
  state.meter = meter;
  if (state.is_dry_run()) {
    std::swap(tentative, state.buffer.pending);
  }
  return status;
}

}  // namespace ostraka::kv
