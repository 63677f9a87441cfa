#include "storage/tables/garbage.h"

#include "base/hash.h"

namespace ostraka::tables {

std::string encode(const TableUse& use) {
  std::string encoded;
  base::Writer out(encoded);
  out.varint(use.replicas.size());
  for (const auto& [shard, position] : use.replicas) {
    out.varint(shard.value());
    out.varint(position.epoch.value());
    out.varint(position.sequence);
  }
  out.varint(use.tables.size());
  for (const TableId& table : use.tables) {
    out.varint(table.shard.value());
    out.varint(table.sequence);
    out.u64(table.random);
  }
  return encoded;
}

base::Result<TableUse> decode_table_use(base::ByteView encoded) {
  base::Reader in(encoded);
  TableUse use;
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const model::ShardId shard(in.varint());
    use.replicas[shard] = {.epoch = model::Epoch(in.varint()), .sequence = in.varint()};
  }
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    use.tables.insert(
        {.shard = model::ShardId(in.varint()), .sequence = in.varint(), .random = in.u64()});
  }
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "a node's list of tables");
  }
  return use;
}

void remove_needed(const TableUse& use, std::set<TableId>& candidates) {
  std::erase_if(candidates, [&use](const TableId& table) {
    const auto replica = use.replicas.find(table.shard);
    return use.tables.contains(table) ||
           (replica != use.replicas.end() && table.sequence >= replica->second.sequence);
  });
}

std::string encode_unused_times(const UnusedTimes& times) {
  constexpr std::uint8_t kFormat = 1;
  std::string encoded;
  base::Writer out(encoded);
  out.u8(kFormat);
  out.varint(times.size());
  for (const auto& [table, ms] : times) {
    out.varint(table.shard.value());
    out.varint(table.sequence);
    out.u64(table.random);
    out.varint(ms);
  }
  out.u64(base::hash64(encoded));
  return encoded;
}

UnusedTimes decode_unused_times(base::ByteView encoded) {
  base::Reader in(encoded);
  static_cast<void>(in.u8());
  UnusedTimes times;
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const TableId table{
        .shard = model::ShardId(in.varint()), .sequence = in.varint(), .random = in.u64()};
    times[table] = in.varint();
  }
  return encode_unused_times(times) == encoded ? times : UnusedTimes();  // format and checksum
}

}  // namespace ostraka::tables
