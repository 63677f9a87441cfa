#include "storage/kv/mvcc/mvcc_view.h"

#include "storage/kv/mvcc/version_key.h"

#include <string>

namespace ostraka::kv {

base::Result<Keyspaces> keyspaces_at(port::Engine& engine, const StateMachineOptions& options,
                                     const Keyspaces& present, codec::Timestamp timestamp) {
  if (options.learns_bounds) {
    return present;
  }
  std::string encoded;
  OSTRAKA_ASSIGN(
      const bool has_changed,
      find_old_version(engine, old_keyspaces_prefix(options.keyspace_first), timestamp, encoded));
  return has_changed ? Keyspaces::decode(decode_old_version(encoded).value_or("")) : present;
}

MvccView::MvccView(port::Engine& real, const StateMachineOptions& options, std::size_t skipped_max)
    : real_engine(real),
      engine(real, skipped_max),
      state(model::kMetaShard, engine, {},
            {.keyspace_first = options.keyspace_first,
             .keyspace_last = options.keyspace_last,
             .learns_bounds = options.learns_bounds,
             .cache_bytes = 0,
             .now = options.now}) {}

base::Status MvccView::show(const std::optional<model::ShardBounds>& bounds,
                            const Keyspaces& present, codec::Timestamp timestamp) {
  engine.set_timestamp(timestamp);
  if (!state.buffer.check_epoch().has_value()) {
    OSTRAKA_TRY(state.load());  // loads nothing, but adopts the engine's epoch
  }
  state.is_changed_later = [this, timestamp](base::ByteView key,
                                             std::uint64_t version) -> base::Result<bool> {
    OSTRAKA_ASSIGN(std::uint64_t later,
                   first_version_after(real_engine, old_version_prefix(OldVersionKind::record, key),
                                       timestamp));
    if (later != version && !state.options.learns_bounds) {  // or by a flush or a swap
      OSTRAKA_ASSIGN(
          later, first_version_after(
                     real_engine, old_keyspaces_prefix(state.options.keyspace_first), timestamp));
    }
    return later == version;
  };
  state.is_memory_released = true;
  state.buffer.clear_caches();
  state.meta.extent.set_bounds(bounds);
  OSTRAKA_ASSIGN(state.keyspaces, keyspaces_at(real_engine, state.options, present, timestamp));
  return {};
}

}  // namespace ostraka::kv
