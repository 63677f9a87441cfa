// Lists in the records and messages of standby replication: a varint count, and the items.
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::standby {

inline void write_item(const std::string& text, base::Writer& out) { out.bytes(text); }
inline void read_item(base::Reader& in, std::string& text) { text = in.bytes(); }
inline void write_item(model::KeyspaceId id, base::Writer& out) { out.u32(id.value()); }
inline void read_item(base::Reader& in, model::KeyspaceId& id) { id = model::KeyspaceId(in.u32()); }

inline void write_item(std::uint64_t digest, base::Writer& out) { out.u64(digest); }
inline void read_item(base::Reader& in, std::uint64_t& digest) { digest = in.u64(); }

template <typename Item>
void write_items(const std::vector<Item>& items, base::Writer& out) {
  out.varint(items.size());
  for (const Item& item : items) {
    write_item(item, out);
  }
}

// Allocates only for the items that the input holds.
template <typename Item>
[[nodiscard]] std::vector<Item> read_items(base::Reader& in) {
  std::vector<Item> items;
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    read_item(in, items.emplace_back());
  }
  return items;
}

}  // namespace ostraka::standby
