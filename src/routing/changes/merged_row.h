// The rows of the change logs of several keyspaces, and their order. Threads: values.
#pragma once

#include "codec/changes/change_log.h"
#include "model/ids.h"

#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

namespace ostraka::changes {

// The place of a row among the rows of several keyspaces.
struct MergedRowId {
  model::KeyspaceId keyspace = {};
  codec::ChangeRowId row = {};

  // After all rows of this timestamp, and before all later rows.
  [[nodiscard]] static MergedRowId end_of(codec::Timestamp timestamp) {
    return {.keyspace = model::KeyspaceId(0xffff'ffffU),
            .row = codec::ChangeRowId::end_of(timestamp)};
  }
  [[nodiscard]] bool ends_timestamp() const { return *this == end_of(row.timestamp); }
  // The latest timestamp that has no row after this place.
  [[nodiscard]] codec::Timestamp finished_timestamp() const {
    return ends_timestamp() ? row.timestamp : row.timestamp - 1;
  }
  friend bool operator==(const MergedRowId&, const MergedRowId&) = default;
  friend std::strong_ordering operator<=>(const MergedRowId& a, const MergedRowId& b) {
    if (const auto order = a.row.timestamp <=> b.row.timestamp; order != 0) {
      return order;
    }
    return a.keyspace != b.keyspace ? a.keyspace <=> b.keyspace : a.row <=> b.row;
  }
};

struct MergedRow {
  MergedRowId id;
  std::uint32_t count = 0;
  std::shared_ptr<const std::string> changes;  // for codec::ChangeReader
};

// The keyspaces to read, each with the timestamp up to which its changes are not wanted.
using KeyspaceStarts = std::map<model::KeyspaceId, codec::Timestamp>;

}  // namespace ostraka::changes
