#include "codec/cluster/store_state.h"

#include "base/assert.h"
#include "base/wire.h"
#include "codec/cluster/lineage.h"

#include <utility>

namespace ostraka::codec {
namespace {

void optional_bool_layout(wire::Io& io, std::optional<bool>& m) {
  unsigned stored = !m.has_value() ? 0 : *m ? 2 : 1;
  io.choice(stored, 2U);
  if (io.is_decoding() && stored != 0) {
    m = stored == 2;
  }
}

void store_source_layout(wire::Io& io, StoreState::Source& m) {
  io.bytes(m.url);
  io.bytes(m.folder);
}

void store_state_layout(wire::Io& io, StoreState& m) {
  std::int64_t keep_ms = m.keep_unused.as_milliseconds();
  io.varint(keep_ms);
  io.check(keep_ms >= 0 && keep_ms <= StoreState::kKeepUnusedMax.as_milliseconds());
  if (io.is_decoding() && io.ok()) {
    m.keep_unused = base::Duration::milliseconds(keep_ms);
  }
  optional_bool_layout(io, m.allows_plaintext);
  optional_bool_layout(io, m.is_own_keyspace);
  io.u64(m.fork);
  io.list(m.sources, store_source_layout);
  lineage_layout(io, m.lineage);
  if (io.has_more(m.is_read_only)) {
    io.u8(m.is_read_only);
    io.check(m.is_read_only);
  }
}

}  // namespace

std::string encode_store_state(const StoreState& state) {
  return wire::encode(state, store_state_layout);
}

std::optional<StoreState> decode_store_state(base::ByteView encoded) {
  if (encoded.empty()) {
    return StoreState();
  }
  base::Reader in(encoded);
  StoreState state = wire::read(in, store_state_layout);
  return in.finished() ? std::optional(std::move(state)) : std::nullopt;
}

StoreState state_of(const model::ObjectStoreRecord& store) {
  std::optional<StoreState> state = decode_store_state(store.state);
  OSTRAKA_ASSERT(state.has_value(), "the record was checked when it was read");
  return *std::move(state);
}

}  // namespace ostraka::codec
