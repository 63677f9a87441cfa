#include "storage/tables/garbage.h"

#include "base/hash.h"
#include "base/wire.h"

namespace ostraka::tables {
namespace {

constexpr std::uint8_t kUnusedTimesFormat = 1;

void table_use_layout(wire::Io& io, TableUse& m) {
  io.list(m.replicas, wire::kVarint, [&io](wire::Io&, auto& position) {
    io.varint(position.epoch);
    io.varint(position.sequence);
  });
  io.list(m.tables, table_id_layout);
}

void unused_times_layout(wire::Io& io, UnusedTimes& m) {
  io.format(kUnusedTimesFormat);
  io.list(m, table_id_layout, wire::kVarint);
}

}  // namespace

std::string encode(const TableUse& use) { return wire::encode(use, table_use_layout); }

base::Result<TableUse> decode_table_use(base::ByteView encoded) {
  return wire::decode(encoded, table_use_layout, "a node's list of tables");
}

void remove_needed(const TableUse& use, std::set<TableId>& candidates) {
  std::erase_if(candidates, [&use](const TableId& table) {
    const auto replica = use.replicas.find(table.shard);
    return use.tables.contains(table) ||
           (replica != use.replicas.end() && table.sequence >= replica->second.sequence);
  });
}

std::string encode_unused_times(const UnusedTimes& times) {
  std::string encoded = wire::encode(times, unused_times_layout);
  base::Writer(encoded).u64(base::hash64(encoded));
  return encoded;
}

UnusedTimes decode_unused_times(base::ByteView encoded) {
  base::Reader in(encoded);
  const UnusedTimes times = wire::read(in, unused_times_layout);
  return encode_unused_times(times) == encoded ? times : UnusedTimes();  // verifies the checksum
}

}  // namespace ostraka::tables
