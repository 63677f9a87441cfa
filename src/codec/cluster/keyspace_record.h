// The encoding of a keyspace's directory record, and the fields that it shares with shard records.
// For directory.cc; other code uses directory.h.
//
// Threads: pure functions. Format: docs/formats/directory.md.
#pragma once

#include "base/bytes.h"
#include "model/directory.h"

#include <cstdint>
#include <limits>

namespace ostraka::codec {

inline constexpr std::uint8_t kDirectoryFormat = 1;

[[nodiscard]] bool is_keyspace_format(std::uint8_t version);
// All readers mark `in` as bad if a value is invalid.
void read_keyspace(base::Reader& in, std::uint8_t version, model::KeyspaceRecord& record);
[[nodiscard]] model::Partition to_partition(std::uint8_t partition, base::Reader& in);
void read_replication(base::Reader& in, model::Replication& replication);
void write_replication(const model::Replication& replication, base::Writer& writer);

template <typename Id>
Id read_id(base::Reader& in) {
  const std::uint64_t value = in.varint();
  if (value > std::numeric_limits<typename Id::rep>::max()) {
    in.mark_bad();
    return Id();
  }
  return Id(static_cast<typename Id::rep>(value));
}

template <typename Choice>
Choice read_choice_up_to(base::Reader& in, Choice last) {
  const std::uint8_t number = in.u8();
  if (number > static_cast<std::uint8_t>(last)) {
    in.mark_bad();
    return last;
  }
  return static_cast<Choice>(number);
}

}  // namespace ostraka::codec
