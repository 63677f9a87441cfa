#include "codec/cluster/store_state.h"

#include "base/assert.h"
#include "codec/cluster/lineage.h"

#include <utility>

namespace ostraka::codec {
namespace {

void write_optional_bool(base::Writer& out, std::optional<bool> value) {
  out.u8(!value.has_value() ? 0 : *value ? 2 : 1);
}

std::optional<bool> read_optional_bool(base::Reader& in) {
  const std::uint8_t stored = in.u8();
  if (stored > 2) {
    in.mark_bad();
  }
  return stored == 0 ? std::nullopt : std::optional(stored == 2);
}

}  // namespace

std::string encode_store_state(const StoreState& state) {
  std::string encoded;
  base::Writer out(encoded);
  out.varint(static_cast<std::uint64_t>(state.keep_unused.as_milliseconds()));
  write_optional_bool(out, state.allows_plaintext);
  write_optional_bool(out, state.is_own_keyspace);
  out.u64(state.fork);
  out.varint(state.sources.size());
  for (const StoreState::Source& source : state.sources) {
    out.bytes(source.url);
    out.bytes(source.folder);
  }
  write_lineage(out, state.lineage);
  return encoded;
}

std::optional<StoreState> decode_store_state(base::ByteView encoded) {
  if (encoded.empty()) {
    return StoreState();
  }
  base::Reader in(encoded);
  const std::uint64_t keep_ms = in.varint();
  StoreState state{.allows_plaintext = read_optional_bool(in),
                   .is_own_keyspace = read_optional_bool(in),
                   .fork = in.u64()};
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    state.sources.push_back({.url = std::string(in.bytes()), .folder = std::string(in.bytes())});
  }
  std::optional<model::Lineage> lineage = read_lineage(in);
  if (!lineage.has_value() || !in.finished() ||
      std::cmp_greater(keep_ms, StoreState::kKeepUnusedMax.as_milliseconds())) {
    return std::nullopt;
  }
  state.keep_unused = base::Duration::milliseconds(static_cast<std::int64_t>(keep_ms));
  state.lineage = *std::move(lineage);
  return state;
}

StoreState state_of(const model::ObjectStoreRecord& store) {
  std::optional<StoreState> state = decode_store_state(store.state);
  OSTRAKA_ASSERT(state.has_value(), "the record was checked when it was read");
  return *std::move(state);
}

}  // namespace ostraka::codec
