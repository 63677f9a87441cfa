#include "storage/kv/types/string/stored_string.h"

#include "storage/versioned/key.h"

#include <algorithm>

namespace ostraka::kv {
namespace {

base::ByteView bytes_within(base::ByteView bytes, ByteRange range) {
  return range.begin < std::min<std::uint64_t>(range.end, bytes.size())
             ? bytes.substr(range.begin, range.end - range.begin)
             : base::ByteView();
}

}  // namespace

base::Result<StoredString> StoredString::open(ShardState& state, model::KeyspaceId keyspace,
                                              const LiveRecord& live) {
  if (live.type != kChunkedStringType) {
    return StoredString(live.value);
  }
  std::string generation;
  versioned::append_prefix(generation, state.prefix(keyspace));
  OSTRAKA_ASSIGN(ChunkedString chunked, ChunkedString::open(state, generation, live.value));
  return StoredString(std::move(chunked));
}

base::Result<StoredString> StoredString::open(ShardState& state, const Slot& slot) {
  if (slot.type != kChunkedStringType) {
    return StoredString(slot.value);
  }
  OSTRAKA_ASSIGN(ChunkedString chunked, ChunkedString::open(state, slot.key, slot.value));
  return StoredString(std::move(chunked));
}

base::Status StoredString::visit(ByteRange range, const StringVisitor& visitor) const {
  if (is_chunked()) {
    return chunked_->visit(range, visitor);
  }
  if (const base::ByteView bytes = bytes_within(plain_, range); !bytes.empty()) {
    visitor(range.begin, bytes);
  }
  return {};
}

base::Result<base::ByteView> StoredString::read(ByteRange range, std::string& storage) const {
  return is_chunked() ? read_chunks(*chunked_, range, storage) : bytes_within(plain_, range);
}

base::Result<base::ByteView> read_chunks(const ChunkedString& string, ByteRange range,
                                         std::string& storage) {
  range.end = std::max(range.begin, std::min(range.end, string.size()));
  storage.clear();
  storage.reserve(range.end - range.begin);
  OSTRAKA_TRY(string.visit(range, [&](std::uint64_t offset, base::ByteView bytes) {
    storage.resize(offset - range.begin, '\0');
    storage.append(bytes);
    return true;
  }));
  storage.resize(range.end - range.begin, '\0');
  return base::ByteView(storage);
}

base::Result<FoundString> find_string(LiveKeys& keys, model::KeyspaceId keyspace,
                                      base::ByteView key) {
  LiveRecord live;
  OSTRAKA_ASSIGN(const bool present, keys.find(keyspace, key, live));
  if (!present || !is_string(live.type)) {
    return FoundString{.is_present = present, .has_other_type = present};
  }
  OSTRAKA_ASSIGN(StoredString string, StoredString::open(keys.state(), keyspace, live));
  return FoundString{.is_present = true, .string = std::move(string)};
}

}  // namespace ostraka::kv
