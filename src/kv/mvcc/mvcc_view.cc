#include "kv/mvcc/mvcc_view.h"

#include "kv/mvcc/old_version_key.h"

#include <string>

namespace ostraka::kv {

base::Result<Keyspaces> keyspaces_at(port::Engine& engine, const StateMachineOptions& options,
                                     const Keyspaces& present, codec::Moment moment) {
  if (options.learns_bounds) {
    return present;
  }
  std::string encoded;
  OSTRAKA_ASSIGN(
      const bool has_changed,
      find_former(engine, formers_of_keyspaces(options.keyspace_first), moment, encoded));
  return has_changed ? Keyspaces::decode(decode_former(encoded).value_or("")) : present;
}

PastView::PastView(port::Engine& real, const StateMachineOptions& options, std::size_t passed_max)
    : real_engine(real),
      engine(real, passed_max),
      state(model::kHomeShard, engine, {},
            {.keyspace_first = options.keyspace_first,
             .keyspace_last = options.keyspace_last,
             .learns_bounds = options.learns_bounds,
             .cache_bytes = 0,
             .now = options.now}) {}

base::Status PastView::show(const std::optional<model::ShardBounds>& bounds,
                            const Keyspaces& present, codec::Moment moment) {
  engine.set_moment(moment);
  if (!state.buffer.check_epoch().has_value()) {
    OSTRAKA_TRY(state.load());  // of nothing: it takes up the engine's epoch
  }
  state.is_changed_later = [this, moment](base::ByteView key,
                                          std::uint64_t version) -> base::Result<bool> {
    OSTRAKA_ASSIGN(std::uint64_t later,
                   version_behind(real_engine, formers_of(Former::record, key), moment));
    if (later != version && !state.options.learns_bounds) {  // or by a flush or a swap
      OSTRAKA_ASSIGN(
          later,
          version_behind(real_engine, formers_of_keyspaces(state.options.keyspace_first), moment));
    }
    return later == version;
  };
  state.rests = true;
  state.buffer.clear_caches();
  state.meta.extent.set_bounds(bounds);
  OSTRAKA_ASSIGN(state.keyspaces, keyspaces_at(real_engine, state.options, present, moment));
  return {};
}

}  // namespace ostraka::kv
